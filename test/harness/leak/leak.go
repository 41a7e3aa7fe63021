// Package leak searches everything that a worker process wrote. Tests only. It is not meant for services.
//
// Secrets, inputs and documents of the tests hold one word that stands nowhere else, so that one search finds each of
// them, also in part and also encoded; whoever starts a worker process hands its whole output over when it ended. A
// find fails the test, and so does a line that the log catalog does not allow.
package leak

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/event"
)

// Word is in everything that is planted. Its letters need no escaping anywhere.
const Word = "Pl4nted"

// Secret is a new password, token or text that no log may hold.
func Secret() string { return Word + uuid.NewString() }

// Check fails the test when a worker process wrote what it must not. Call it when the process has ended. more are
// secrets that could not be made with Secret.
func Check(t testing.TB, process, stdout, stderr string, more ...string) {
	t.Helper()
	for _, found := range append(Secrets(stdout+stderr, more...), Lines(stdout)...) {
		t.Errorf("%s: %s", process, found)
	}
}

// Secrets names each line that holds a planted word, plain or encoded as our parts and their libraries encode.
func Secrets(text string, more ...string) (found []string) {
	var forms []string
	for _, word := range append(more, Word) {
		forms = append(forms, encodings(word)...)
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		folded := strings.ToLower(line)
		if slices.ContainsFunc(forms, func(form string) bool {
			return strings.Contains(line, form) || strings.Contains(folded, strings.ToLower(form))
		}) {
			found = append(found, fmt.Sprintf("line %d holds a secret, an input or a document: %s", number, line))
		}
	}
	return found
}

// encodings are the word itself, its hexadecimal digits, and what is left of it in the middle of a longer base64 text:
// the letters that do not depend on what stands before and behind it.
func encodings(word string) []string {
	forms := []string{word, hex.EncodeToString([]byte(word))}
	for before := range 3 {
		text := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("x", before) + word))
		text = strings.TrimRight(text, "=")
		text = text[(before*8+5)/6:]
		if (before+len(word))%3 != 0 {
			text = text[:len(text)-1]
		}
		forms = append(forms, text)
	}
	return forms
}

// line is what each line of a log has.
type line struct {
	Level      slog.Level      `json:"level"`
	Operation  event.Operation `json:"operation"`
	Reason     event.Reason    `json:"reason"`
	ExecutorID string          `json:"executor_id"`
	WorkflowID string          `json:"workflow_id"`
}

// Lines names each line of a log that is no JSON object, has no pair of the catalog, has another level than the catalog
// says, or lacks the ID of the executor or workflow that it is about. What a killed process left unfinished at the
// end is no line.
func Lines(log string) (found []string) {
	levels := map[event.Operation]map[event.Reason][]slog.Level{}
	for _, l := range event.Catalog() {
		if levels[l.Operation] == nil {
			levels[l.Operation] = map[event.Reason][]slog.Level{}
		}
		levels[l.Operation][l.Reason] = append(levels[l.Operation][l.Reason], l.Level)
	}
	launched, number := false, 0
	for text := range strings.Lines(log) {
		if number++; !strings.HasSuffix(text, "\n") {
			break
		}
		var l line
		known := func() []slog.Level { return levels[l.Operation][l.Reason] }
		problem := ""
		switch err := json.Unmarshal([]byte(text), &l); {
		case err != nil:
			problem = "is no JSON object"
		case len(known()) == 0:
			problem = "is not in the catalog"
		case l.Reason != event.SDK && !slices.Contains(known(), l.Level):
			problem = "has another level than the catalog says"
		case l.ExecutorID == "" && l.Operation != event.Startup && launched:
			problem = "names no executor"
		case l.WorkflowID == "" && aboutOneWorkflow(l):
			problem = "names no workflow"
		}
		launched = launched || l.Operation == event.Startup && l.Reason == event.Started
		if problem != "" {
			found = append(found, fmt.Sprintf("line %d %s: %s", number, problem, text))
		}
	}
	return found
}

func aboutOneWorkflow(l line) bool {
	switch l.Operation {
	case event.RecoveryExhausted, event.RecoveryWarning, event.Settlement, event.Stray:
		return true
	case event.Workflow:
		return l.Reason == event.Infrastructure || l.Reason == event.StandingStill || l.Reason == event.Failed || l.Reason == event.Panicked
	case event.Recovery:
		return l.Reason == event.SuspectReleased || l.Reason == event.Settled
	case event.Watchdog:
		return l.Reason == event.StepOverBudget || l.Reason == event.Panicked || l.Reason == event.CheckpointFailed
	default:
		return false
	}
}
