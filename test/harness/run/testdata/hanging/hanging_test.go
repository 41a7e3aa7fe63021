// Package hanging has a test that outlasts the timeout.
package hanging

import (
	"testing"
	"time"
)

func TestHangs(t *testing.T) {
	t.Log("its last words")
	time.Sleep(time.Hour)
}
