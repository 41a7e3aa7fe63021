package coordination

import (
	"context"

	"github.com/kesita/platform/internal/tracing"
)

// TraceAttributes returns the workflow attributes that make a plain DBOS workflow continue the trace
// of ctx. Pass them to dbos.WithWorkflowAttributes or dbos.WithEnqueueAttributes. The map is empty if
// ctx has no span, and you may add attributes of your own to it.
//
// workflow.Client needs no such call.
func TraceAttributes(ctx context.Context) map[string]any {
	attributes := map[string]any{}
	for name, value := range tracing.Carrier(ctx) {
		attributes[name] = value
	}
	return attributes
}
