package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/reviewed"
)

type workflowsResultCommand struct {
	clientFlags
	Timeout Duration `placeholder:"DURATION" help:"Wait no longer than this, such as 90s or 10m. The work goes on."`
	// Other commands need this flag to wait, so people will write it here too.
	Wait bool     `hidden:""`
	ID   nonEmpty `arg:"" name:"workflow-id" help:"ID of the workflow."`
}

// outcome is what result prints. Result is there when the workflow succeeded, and Error when it failed.
type outcome struct {
	WorkflowID string          `json:"workflow_id"`
	Name       string          `json:"name"`
	State      workflow.State  `json:"state"`
	Result     json.RawMessage `json:"result,omitempty"`
	Error      string          `json:"error,omitempty"`
}

// Run implements kong's command.
func (c workflowsResultCommand) Run(ctx context.Context, s *Session) error {
	databases, err := c.connect(ctx, s)
	if err != nil {
		return err
	}
	defer databases.close()
	home, client, err := databases.having(reviewed.ForReading(ctx), string(c.ID))
	if err != nil {
		return err
	}
	found := outcome{WorkflowID: string(c.ID)}
	if err := found.follow(ctx, s, WaitFlags{Timeout: c.Timeout}, home, client, "", ""); err != nil {
		return err
	}
	return errors.Join(s.Print(found), found.failure())
}

// follow waits until the workflow has ended or is quarantined, and fills in how. Version and queue may be empty.
func (o *outcome) follow(ctx context.Context, s *Session, w WaitFlags, home endpoint, client *workflow.Client, version, queue string) error {
	return w.Until(ctx, s, home.pool, version, queue, func(ctx context.Context) (Progress, error) {
		status, err := client.Status(ctx, home.pool, o.WorkflowID)
		if err != nil {
			return Progress{}, err
		}
		o.Name, o.State = status.Workflow, status.State
		if o.State == workflow.Succeeded || o.State == workflow.Failed {
			err = client.Result(ctx, home.pool, o.WorkflowID, &o.Result)
		}
		if failure, is := errors.AsType[*workflow.Failure](err); is {
			o.Error, err = failure.Message, nil
		}
		return Progress{Finished: o.State.Terminal(), WaitsFor: s.rename(awaited(status))}, err
	})
}

// awaited says what a workflow waits for, unless that is a worker.
func awaited(status workflow.Status) string {
	switch status.WaitsFor {
	case "message":
		return "a message: " + inspect.Command(inspect.Command("kesita workflows send", status.ID), status.Topic) + " JSON"
	case "event":
		return fmt.Sprintf("the event %q of another workflow", status.Topic)
	case "child":
		return "a child workflow"
	case "time":
		return "its time, " + status.Until.UTC().Format(time.RFC3339)
	}
	return ""
}

// failure is the error of a command that waited for a workflow which did not succeed.
func (o outcome) failure() error {
	switch o.State {
	case workflow.Succeeded:
		return nil
	case workflow.Failed:
		return fault{fmt.Errorf("the workflow failed: %s", Printable(o.Error)), ExitFailedWork}
	case workflow.Quarantined:
		return fault{fmt.Errorf("the workflow was quarantined: see %s and, in case its input does not fit its Go type, code_changed in the workers' log",
			inspect.Command("kesita explain", o.WorkflowID)), ExitFailedWork}
	default:
		return fault{fmt.Errorf("the workflow was %s; this says why: %s", o.State, inspect.Command("kesita explain", o.WorkflowID)), ExitFailedWork}
	}
}

// WriteText writes the result alone, as JSON, so that a pipe can read it.
func (o outcome) WriteText(out io.Writer) {
	var indented bytes.Buffer
	if json.Indent(&indented, o.Result, "", "  ") != nil { // there is no result
		return
	}
	_, _ = fmt.Fprintln(out, escapeControls(indented.String()))
}
