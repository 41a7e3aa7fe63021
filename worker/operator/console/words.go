package console

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/google/uuid"
)

// How many characters of somebody else's text are shown. Links and commands have all of it.
const (
	longestName = 44
	longestText = 600
)

var wholeUUID = regexp.MustCompile(`([0-9a-f]{8})(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// clip leaves out the middle of a long text, and marks the characters that hide themselves or turn the writing around.
func clip(s string, longest int) string {
	if all := []rune(s); len(all) > longest {
		s = string(all[:longest/2]) + "…" + string(all[len(all)-longest/2:])
	}
	return strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

func text(s string) string { return clip(s, longestText) }

// oneLine is text for an error, which may have several lines.
func oneLine(s string) string { return text(strings.Join(strings.Fields(s), " ")) }

// short is a name or an ID as it fits into a line.
func short(name string) string {
	return cmp.Or(clip(wholeUUID.ReplaceAllString(name, "$1…"), longestName), "(none)")
}

func executor(id uuid.UUID) string { return id.String()[:8] }

// sentence makes one of what the command line says after a label.
func sentence(s string) string {
	all := []rune(text(s))
	if len(all) == 0 {
		return ""
	}
	if !strings.HasPrefix(s, "kesita ") {
		all[0] = unicode.ToUpper(all[0])
	}
	if !strings.ContainsRune(".:", all[len(all)-1]) {
		all = append(all, '.')
	}
	return string(all)
}

// count writes a number before the one of two phrases that fits it.
func count(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}

// counted is count at the beginning of a sentence.
func counted(n int64, one, many string) string {
	if n == 1 {
		return "One " + one
	}
	return count(n, one, many)
}

// duration has the words of web/console.js.
func duration(d time.Duration) string {
	switch s := max(0, int(d.Round(time.Second).Seconds())); {
	case s < 120:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return fmt.Sprintf("%d min %d s", s/60, s%60)
	case s < 86400:
		return fmt.Sprintf("%d h %d min", s/3600, s%3600/60)
	default:
		return fmt.Sprintf("%d d %d h", s/86400, s%86400/3600)
	}
}

// took is a duration that may be very short.
func took(d time.Duration) string {
	if d.Seconds() < 1 {
		return fmt.Sprintf("%d ms", max(0, d.Milliseconds()))
	}
	return duration(d)
}

// moved says what was done with a workflow, and why.
func moved(action, cause string, lost uuid.UUID) string {
	what := cmp.Or(map[string]string{
		"reenqueued": "put back", "returned": "put back", "held": "held back", "granted": "given all attempts back",
		"acquitted": "given back the attempts that it lost by no fault of its own",
	}[action], action)
	switch {
	case cause == "expired":
		return what + " when the lease of " + executor(lost) + " had expired"
	case cause == "vanished":
		return what + " when " + executor(lost) + " had no connection left or had fallen silent"
	case cause == "revoked":
		return what + " when " + executor(lost) + " was revoked"
	case cause == "released":
		return what + " when " + executor(lost) + " had stopped in order"
	case action == "moved":
		return "moved to another version, whose code it fits"
	case cause == "operator":
		return what + " by an operator"
	case cause == "suspect" && action == "reenqueued":
		return what + " on probation"
	case action == "returned":
		return what + " because " + executor(lost) + " did not run its claim, or the run panicked"
	}
	return what
}
