package main

import (
	"regexp"
	"strings"
)

var (
	// startsMessage matches the first line of what a test logs, such as "    pods_test.go:12: text".
	startsMessage = regexp.MustCompile(`^ +[\w.]+\.go:\d+: `)
	// The package testing indents the other lines of a message further.
	continuesMessage = regexp.MustCompile(`^ {8}`)
)

// longestReason is the number of lines of one failed assertion that are repeated. The last lines, which name the test, are always kept.
const longestReason = 30

// reasons returns the failed assertions in the verbose output of the suite. The deployments run at the same time and a failure is printed
// when it happens, so it is otherwise buried under minutes of other output.
func reasons(output string) (failed []string) {
	var message []string
	end := func() {
		if len(message) > 1 && strings.Contains(message[1], "Error Trace:") {
			failed = append(failed, shorten(message))
		}
		message = nil
	}
	for line := range strings.Lines(output) {
		if message != nil && continuesMessage.MatchString(line) {
			message = append(message, line)
			continue
		}
		end()
		if startsMessage.MatchString(line) {
			message = []string{line}
		}
	}
	end()
	return failed
}

func shorten(lines []string) string {
	if len(lines) <= longestReason {
		return strings.Join(lines, "")
	}
	return strings.Join(lines[:longestReason/2], "") + "        ...\n" + strings.Join(lines[len(lines)-longestReason/2:], "")
}
