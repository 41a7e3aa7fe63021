package inspect

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	// plain matches an argument that needs no quotes.
	plain = regexp.MustCompile(`^[-\w./:@%+=,]+$`)
	// special matches a character that could end a quoted string or start a command, or that a
	// terminal might not display literally.
	special = regexp.MustCompile(`[^-\w./:@%+=, ()]`)
)

// fill inserts an untrusted name into a remedy, quoted as each placeholder requires.
func fill(remedy, name string) string {
	literal, prose := "'"+name+"'", name
	if special.MatchString(name) {
		literal, prose = "E'"+escape(name)+"'", quote(name)
	}
	if strings.HasPrefix(name, "-") { // such a name needs "--", so flags must come before it
		remedy = strings.NewReplacer("{argument} --yes", "--yes {argument}", "{argument} --force", "--force {argument}").Replace(remedy)
	}
	return strings.NewReplacer("'{}'", literal, "{argument}", quote(name), "{}", prose).Replace(remedy)
}

// quote quotes an argument so that a shell passes it on literally, and the command does not take it
// for a flag.
func quote(argument string) (word string) {
	if strings.HasPrefix(argument, "-") {
		word = "-- "
	}
	switch {
	case plain.MatchString(argument):
		return word + argument
	case !strings.ContainsFunc(argument, func(r rune) bool { return r < ' ' || r > '~' }):
		return word + "'" + strings.ReplaceAll(argument, "'", `'\''`) + "'"
	}
	return word + "$'" + escape(argument) + "'"
}

// escape writes special characters as hexadecimal bytes, which a shell's $'...' and SQL's E'...'
// both understand.
func escape(text string) string {
	return special.ReplaceAllStringFunc(text, func(c string) string { return strings.ReplaceAll(fmt.Sprintf(" % x", c), " ", `\x`) })
}

// Command returns a command line that consists of words and an untrusted argument, which is quoted
// for a shell.
func Command(words, argument string) string {
	if value, dashed := strings.CutPrefix(quote(argument), "-- "); dashed && strings.HasSuffix(words, " --like") {
		return words + "=" + value // the value of a flag cannot follow "--"
	}
	return words + " " + quote(argument)
}
