// Package mixed has one test for each way to end.
package mixed

import "testing"

func TestPasses(*testing.T) {}

func TestFails(t *testing.T) {
	t.Run("Inside", func(t *testing.T) {
		t.Log(`a reason`)
		t.Log("and a log:\n" + `{"level":"INFO"}` + "\n" + `{"level":"ERROR","reason":"probe_stalled"}`)
		t.Fail()
	})
}

func TestIsSkipped(t *testing.T) { t.Skip("some other day") }
