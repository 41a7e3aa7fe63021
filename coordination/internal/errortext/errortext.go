// Package errortext prepares the error of a failed try for the database, in both workflow APIs.
package errortext

import (
	"fmt"
	"strings"
)

// Withheld stands in for a service's own error wherever user data must not appear. Own is its form
// within an explanation.
const (
	Own      = "an error of the service"
	Withheld = Own + ", which kesita explain shows"
)

// Storable returns the first 2,000 characters of a text, without the bytes that PostgreSQL refuses.
func Storable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(fmt.Sprintf("%.2000s", text), "?"), "\x00", "?")
}
