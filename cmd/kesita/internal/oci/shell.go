package oci

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file reads the shell commands and the scripts that start a program.

var (
	// plainWords matches a shell command that means the same without a shell.
	plainWords = regexp.MustCompile(`^[\w \t./:=,@+-]+$`)
	// forwarding matches the line with which a script becomes a program, and passes its own arguments on.
	forwarding   = regexp.MustCompile(`(?m)^\s*exec\s+"?([\w./-]+)"?\s+"?\$\{?@}?"?\s*$`)
	shellScript  = regexp.MustCompile(`^#!.*sh\b`)
	allArguments = regexp.MustCompile(`\$\{?[@*]`)
	migrates     = regexp.MustCompile(`(?m)^[^#\n]*\b(migrate|goose|dbmate)\b`)
	changesUser  = regexp.MustCompile(`(?m)^[^#\n]*\b(gosu|su-exec)\b`)
)

// shellCommand returns the command that words give to a shell with -c. A Dockerfile's SHELL often adds options, such as -o pipefail.
func shellCommand(words []string) (line string, is bool) {
	if !slices.Contains([]string{"sh", "ash", "bash", "dash", "zsh"}, path.Base(words[0])) {
		return "", false
	}
	for n := 1; n < len(words); n++ {
		switch word := words[n]; {
		case !strings.HasPrefix(word, "-"):
			return word, is
		case !strings.HasPrefix(word, "--"):
			is = is || strings.Contains(word, "c")
			n += strings.Count(strings.ToLower(word), "o") // each takes a value
		}
	}
	return "", false
}

// withoutShell returns the words of a shell command, or none if it needs the shell.
func withoutShell(line string) []string {
	line = strings.TrimPrefix(strings.TrimSpace(line), "exec ")
	if words := strings.Fields(line); plainWords.MatchString(line) && !strings.Contains(words[0], "=") {
		return words
	}
	return nil
}

// dropsArguments says whether a text is a shell script that would start a worker in place of the migration and the console.
func dropsArguments(text string) bool {
	return shellScript.MatchString(text) && !allArguments.MatchString(text)
}

// wrapperWarnings are about what runs before the program. They are no refusals, because a script may do these things under a condition.
func wrapperWarnings(name, script string) (warnings []string) {
	const otherwise = "; to start the program directly, give --command and --arg"
	if migrates.MatchString(script) {
		warnings = append(warnings, name+" seems to migrate the database at every start, which can fail in the console and in a rollback"+otherwise)
	}
	if changesUser.MatchString(name + "\n" + script) {
		warnings = append(warnings, name+" seems to change the user, which fails on Kubernetes because no container runs as root"+otherwise)
	}
	return warnings
}
