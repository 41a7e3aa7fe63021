package undocumented

import (
	"log/slog"
	"time"
)

// Retry is a failed try of a step that the SDK will run again at Next.
type Retry struct {
	Step, Error string
	Try         int
	Next        time.Time
}

// RetryOf returns the retry that a record of the SDK's logger announces. The record names no
// workflow, but it is logged on the goroutine that looked for the step's checkpoint.
//
// It relies on the text and the attributes of that message. If they changed, such a workflow would
// count as running until it has failed.
func RetryOf(record slog.Record) (retry Retry, found bool) {
	if record.Message != "step failed, retrying" {
		return Retry{}, false
	}
	for a := range record.Attrs {
		switch {
		case a.Key == "step_name":
			retry.Step = a.Value.String()
		case a.Key == "error":
			retry.Error = a.Value.String()
		case a.Key == "retry" && a.Value.Kind() == slog.KindInt64:
			retry.Try = int(a.Value.Int64())
		case a.Key == "delay" && a.Value.Kind() == slog.KindDuration:
			retry.Next = record.Time.Add(a.Value.Duration())
		}
	}
	return retry, true
}
