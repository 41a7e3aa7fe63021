package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/reviewed"
)

type workflowsShowCommand struct {
	DatabaseURL string   `placeholder:"URL" help:"The database, with a login that may read inputs and results. Default: the service's OPERATOR_DATABASE_URL, else its DATABASE_URL."`
	From        *int32   `placeholder:"STEP" help:"Begin at the step with this number. Default: show the last steps."`
	Limit       atMost   `default:"100" help:"The largest number of steps."`
	Full        bool     `help:"Do not shorten long values. JSON output is never shortened."`
	ID          nonEmpty `arg:"" name:"workflow-id" help:"ID of the workflow."`
}

// shown is what show prints.
type shown struct {
	WorkflowID string          `json:"workflow_id"`
	Name       string          `json:"name"`
	Version    string          `json:"version"`
	State      journal.State   `json:"state"`
	ForkedFrom string          `json:"forked_from,omitempty"`
	Input      json.RawMessage `json:"input"`
	Output     json.RawMessage `json:"output,omitempty"`
	Error      string          `json:"error,omitempty"`
	// Serializer is set if the application's own serializer wrote the values, which are then shown as they are stored.
	Serializer string      `json:"serializer,omitempty"`
	Steps      []shownStep `json:"steps"`
	AllSteps   int64       `json:"all_steps"`

	full bool
}

type shownStep struct {
	Number int             `json:"number"`
	Name   string          `json:"name"`
	Child  string          `json:"child,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	Error  string          `json:"error,omitempty"`
	// FailedHere marks the step at which the workflow failed.
	FailedHere bool `json:"failed_here,omitempty"`
}

// Run implements kong's command.
func (c workflowsShowCommand) Run(ctx context.Context, s *Session) error {
	if err := journal.CheckText("id", string(c.ID)); err != nil {
		return Refused(err)
	}
	sources, err := s.sources(c.DatabaseURL, operatorVariable, databaseVariable)
	if err != nil {
		return err
	}
	places, err := s.placesOfSources(sources)
	if err != nil {
		return err
	}
	var result shown
	known, err := seek(ctx, places, connect, func(pool *pgxpool.Pool) (known bool, err error) {
		result, err = c.read(ctx, pool)
		switch {
		case errors.Is(err, journal.ErrNotFound):
			return false, nil
		case errors.Is(err, journal.ErrValuesHidden):
			err = fault{fmt.Errorf("%w: set %s to the owner's; kesita explain works without it", err, operatorVariable), coordination.ExitPermission}
		}
		return err == nil, err
	})
	switch {
	case err != nil:
		return err
	case !known:
		return Refused(errNoWorkflow)
	}
	return s.Print(result)
}

func (c workflowsShowCommand) read(ctx context.Context, pool *pgxpool.Pool) (w shown, err error) {
	err = journal.Look(ctx, pool, func(tx pgx.Tx) error {
		if err := journal.CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		values, err := journal.ReadValues(ctx, tx, string(c.ID), c.From, int(c.Limit))
		if err != nil {
			return err
		}
		w, err = c.describe(ctx, tx, values)
		return err
	})
	return w, err
}

func (c workflowsShowCommand) describe(ctx context.Context, tx pgx.Tx, v journal.Values) (w shown, err error) {
	w = shown{
		WorkflowID: string(c.ID), Name: v.Name, Version: v.Version, State: v.State, ForkedFrom: v.ForkedFrom, Input: v.Input.JSON,
		Output: v.Output.JSON, Serializer: v.Input.Serializer, Steps: []shownStep{}, AllSteps: v.AllSteps, full: c.Full,
	}
	if v.State != journal.Succeeded {
		if w.Error, err = journal.ErrorText(ctx, tx, v.RecordedError, workflow.ErrorText); err != nil {
			return w, err
		}
	}
	for _, step := range v.Steps {
		text, err := journal.ErrorText(ctx, tx, step.RecordedError, workflow.ErrorText)
		if err != nil {
			return w, err
		}
		w.Steps = append(w.Steps, shownStep{step.Number, step.Name, step.Child, step.Result.JSON, text, step.Fatal})
		if step.Result.Serializer != "" {
			w.Serializer = step.Result.Serializer
		}
	}
	return w, nil
}

func (w shown) WriteText(out io.Writer) {
	line := func(name, text string) {
		if text != "" {
			_, _ = fmt.Fprintf(out, "%s\t%s\n", name, w.shortened(text))
		}
	}
	line("workflow", w.WorkflowID)
	line("name", w.Name)
	line("version", w.Version)
	line("state", string(w.State))
	line("fork of", w.ForkedFrom)
	if w.Serializer != "" {
		line("serializer", w.Serializer+", whose values are shown as they are stored")
	}
	line("input", oneLine(w.Input))
	line("output", oneLine(w.Output))
	line("error", w.Error)
	if len(w.Steps) > 0 {
		_, _ = fmt.Fprintln(out, "\nSTEP\tNAME\tOUTCOME\tVALUE")
	}
	for _, step := range w.Steps {
		outcome, value := step.outcome()
		_, _ = fmt.Fprintf(out, "%d\t%s\t%s\t%s\n", step.Number, Printable(step.Name), outcome, w.shortened(value))
	}
	if int64(len(w.Steps)) < w.AllSteps {
		_, _ = fmt.Fprintf(out, "\nthese are %d of %d steps: --from and --limit choose others\n", len(w.Steps), w.AllSteps)
	}
}

func (s shownStep) outcome() (kind, value string) {
	switch {
	case s.FailedHere:
		return "FAILED", s.Error
	case s.Error != "":
		return "error", s.Error
	case s.Child != "" && s.Result == nil:
		return "started", s.Child
	}
	return "result", oneLine(s.Result)
}

func (w shown) shortened(text string) string {
	const longest = 1000
	if all := []rune(text); !w.full && len(all) > longest {
		text = fmt.Sprintf("%s… (%d bytes; --full prints all)", string(all[:longest]), len(text))
	}
	return Printable(text)
}

func oneLine(value json.RawMessage) string {
	var compact bytes.Buffer
	if json.Compact(&compact, value) != nil { // there is no value
		return ""
	}
	return escapeControls(compact.String())
}
