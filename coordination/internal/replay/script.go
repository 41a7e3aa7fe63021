package replay

import (
	"bytes"
	"regexp"
)

// These patterns only decide what is left out. If they misread a script, the server still refuses its writes.
var (
	// quoted matches comments, strings, quoted names, and the opening of a dollar quote.
	quoted    = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?\*/|\b[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|\B\$(?:[\pL_][\pL\d_]*)?\$`)
	statement = regexp.MustCompile(`(?is)(?:\bbegin\s+atomic\b.*?;\s*end\b|[^;])+`)

	schemaChange = regexp.MustCompile(`(?i)^\s*(create|alter|drop|comment|grant|revoke)\b`)
	// A table that is created from a query has rows, and the query may write. With IF NOT EXISTS it is part of a set-up.
	fillsTable   = regexp.MustCompile(`(?i)^\s*create\s+(\w+\s+){0,2}table\s+[^\s(]+\s*(\([^()]*\)\s*)?as\b`)
	block        = regexp.MustCompile(`(?i)^\s*do\b`)
	blockChanges = regexp.MustCompile(`(?i)\b(create|alter|drop|comment\s+on|grant|revoke)\s`)
	blockWrites  = regexp.MustCompile(`(?i)\b(insert\s+into|delete\s+from|merge\s+into|truncate|perform|call|update(\s+[^\s;,]+){1,4}\s+set\s*(\(|\s[^\s=]+\s*=))`)
	// Replicas take turns at a schema change under an advisory lock, which writes nothing.
	blockLocks = regexp.MustCompile(`(?i)\bperform\s+(pg_catalog\.)?pg_(try_)?advisory_\w+`)

	// A lock with SKIP LOCKED claims work, and must fail like the write that would follow it.
	rowLock   = regexp.MustCompile(`(?i)\bfor\s+(?:(?:no\s+key\s+)?update|(?:key\s+)?share)\b(?:\s+of\s+\w+(?:\s*,\s*\w+)*)?(?:\s+nowait\b|(\s+skip\s+locked\b))?`)
	setsMode  = regexp.MustCompile(`(?i)^\s*(begin|start|set)\b`)
	readWrite = regexp.MustCompile(`(?i)\bread\s+(write)\b`)
	readOnly  = regexp.MustCompile(`(?i)^\s*(set\b.*transaction_read_only\s*(=|to)\s*(off|false|no|0|default|_)|(reset|discard)\s+(all|\w*transaction_read_only)\b)`)
)

// withoutSchemaChanges edits a script in place, so that its ordinary start-up statements succeed in a read-only session. It blanks
// out schema changes and the locking clauses of reads, and calls skipped for each. It also keeps transactions read-only.
func withoutSchemaChanges(script []byte, skipped func(what string)) {
	code := masked(script)
	for _, span := range statement.FindAllIndex(code, -1) {
		text, words := script[span[0]:span[1]], code[span[0]:span[1]]
		switch {
		case schemaChange.Match(words) && !fillsTable.Match(words), block.Match(words) && onlyChangesSchema(text):
			fill(text, ' ')
			skipped("a schema change")
		case readOnly.Match(words):
			fill(text, ' ')
			skipped("a change of transaction_read_only")
		case setsMode.Match(words):
			if at := readWrite.FindSubmatchIndex(words); at != nil {
				copy(text[at[2]:], "only ")
			}
		default:
			for _, at := range rowLock.FindAllSubmatchIndex(words, -1) {
				if at[2] < 0 {
					fill(text[at[0]:at[1]], ' ')
					skipped("the row locks of a read")
				}
			}
		}
	}
}

func onlyChangesSchema(body []byte) bool {
	return blockChanges.Match(body) && !blockWrites.Match(blockLocks.ReplaceAll(body, nil))
}

// masked returns a copy of a script that has spaces in place of its comments, and underscores in place of all that is quoted.
func masked(script []byte) []byte {
	code := bytes.Clone(script)
	for rest := code; ; {
		at := quoted.FindIndex(rest)
		if at == nil {
			return code
		}
		token, filler := rest[at[0]:at[1]], byte('_')
		switch token[0] {
		case '$':
			body, _, _ := bytes.Cut(rest[at[1]:], token)
			at[1] = min(at[1]+len(body)+len(token), len(rest))
		case '-', '/':
			filler = ' '
		}
		fill(rest[at[0]:at[1]], filler)
		rest = rest[at[1]:]
	}
}

func fill(text []byte, with byte) { copy(text, bytes.Repeat([]byte{with}, len(text))) }
