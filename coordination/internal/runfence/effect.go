package runfence

import (
	"regexp"
	"strings"
	"unicode"
)

// effect is what a statement may do to the database.
type effect int

const (
	reads effect = iota
	writes
	commits
)

const (
	// openingWords begin the statements that need not write.
	openingWords = " select with values table show set reset begin start rollback savepoint release listen unlisten "
	writingWords = " insert update delete merge into "
	// harmlessCalls are the keywords and the common functions that may precede a parenthesis.
	harmlessCalls = " select from where join on using and or not in any all some exists as by over filter values lateral union distinct" +
		" when then else limit offset array row cast count sum min max avg coalesce nullif greatest least lower upper length now" +
		" extract unnest array_agg string_agg json_agg jsonb_agg pg_sleep "
)

// evidentWrite matches the statements whose text shows that they write.
var evidentWrite = regexp.MustCompile(`(?is)\b((insert|merge)\s+into|delete\s+from|update(\s+[^\s;,]+){1,4}\s+set)\b|` +
	`(^|;)(\s|--[^\n]*\n|/\*.*?\*/)*(truncate|copy|call|do|notify|create|alter|drop|refresh)\b`)

// refusesBarred reports whether Fence.Bar forbids the calling goroutine a statement. f may be nil.
func (f *Fence) refusesBarred(sql string) bool {
	strict := f.bar()
	return strict != nil && effectOf(sql) == writes && (isClosed(strict) || evidentWrite.MatchString(sql))
}

// effectOf judges a statement of the application by its text, because the server does not say whether a SELECT has
// written. It errs towards writes: the call of any function that it does not know counts as one, even inside a string.
func effectOf(sql string) effect {
	for sql = strings.TrimSpace(sql); strings.HasPrefix(sql, "--"); sql = strings.TrimSpace(sql) {
		_, sql, _ = strings.Cut(sql, "\n")
	}
	word, rest := nextWord(sql)
	switch {
	case strings.Contains(strings.TrimRight(sql, ";"), ";"), strings.HasPrefix(sql, "/*"):
		return writes
	case word == "commit" && !strings.Contains(rest, "'") || word == "end": // COMMIT PREPARED names another transaction
		return commits
	case word != "" && !isAmong(openingWords, word):
		return writes
	}
	for ; word != ""; word, rest = nextWord(rest) {
		if isAmong(writingWords, word) || strings.HasPrefix(strings.TrimLeft(rest, "\" \t\r\n"), "(") && !isAmong(harmlessCalls, word) {
			return writes
		}
	}
	return reads
}

func isAmong(words, word string) bool { return strings.Contains(words, " "+word+" ") }

// nextWord returns the first word of text in lower case, or "" if it has none.
func nextWord(text string) (word, rest string) {
	between := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	text = strings.TrimLeftFunc(text, between)
	end := strings.IndexFunc(text, between)
	if end < 0 {
		end = len(text)
	}
	return strings.ToLower(text[:end]), text[end:]
}
