package operator

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/inspect"
)

// Statuses of doctor, beside those of a fault.
const (
	exitWarnings = 1
	exitErrors   = 2
)

type doctorCommand struct {
	DatabaseFlags
	WorkerURL  string        `placeholder:"URL" help:"The same database with a worker's login: the fence is then proven by trying. Default: the service's own variable, such as SHOP_WORKER_DATABASE_URL, else WORKER_DATABASE_URL. An adopted database needs none."`
	StuckAfter time.Duration `placeholder:"DURATION" help:"How long a workflow of a living worker may go without a recorded step. Default: the budget of a step."`
}

// reports are what the command prints.
type reports struct {
	Databases []inspect.Report `json:"databases"`
}

// Run implements kong's command.
func (c doctorCommand) Run(ctx context.Context, s *Session) error {
	places, err := c.places(s)
	if err != nil {
		return err
	}
	found := &reports{Databases: []inspect.Report{}}
	worst := inspect.OK
	err = s.Collect(ctx, places, found, func(p Place, pool *pgxpool.Pool) error {
		report, err := c.examine(ctx, s, p, pool)
		if err != nil {
			return err
		}
		if p.Number > 0 { // on their servers they may all have one name
			report.Database = fmt.Sprintf("%d (%s)", p.Number, report.Database)
		}
		for i, f := range report.Findings {
			report.Findings[i].Detail, report.Findings[i].Remedy = s.rename(f.Detail), s.rename(f.Remedy)
		}
		found.Databases = append(found.Databases, report)
		if w := report.Worst(); w == inspect.Error || worst == inspect.OK {
			worst = w
		}
		return nil
	})
	if err != nil {
		return err
	}
	switch worst {
	case inspect.Error:
		return ExitStatus(exitErrors)
	case inspect.Warning:
		return ExitStatus(exitWarnings)
	case inspect.OK:
	}
	return nil
}

func (c doctorCommand) examine(ctx context.Context, s *Session, p Place, pool *pgxpool.Pool) (inspect.Report, error) {
	worker, err := p.in(s.resolve(c.WorkerURL, p.Service, workerVariable).List)
	if err != nil {
		return inspect.Report{}, err
	}
	bar := s.progress("examining")
	defer bar.finish()
	return inspect.Database(ctx, pool, inspect.Options{WorkerURL: worker, OwnURL: p.URL, Stuck: c.StuckAfter})
}

func (r reports) WriteText(out io.Writer) {
	for i, report := range r.Databases {
		if i > 0 {
			_, _ = fmt.Fprintln(out)
		}
		showReport(out, report)
	}
}

func showReport(out io.Writer, r inspect.Report) {
	counts := map[inspect.Severity]int64{}
	for _, f := range r.Findings {
		counts[f.Severity] += stands(f)
	}
	_, _ = fmt.Fprintf(out, "%s in database %s: errors %d, warnings %d\n", Printable(r.Application), Printable(r.Database), counts[inspect.Error], counts[inspect.Warning])
	switch {
	case r.Proof.Made && r.Proof.Tables == 0:
		_, _ = fmt.Fprintf(out, "the fence was tried as %s: %d sessions refused or ended as they must be\n", Printable(r.Proof.Login), r.Proof.Refusals)
	case r.Proof.Made:
		_, _ = fmt.Fprintf(out, "the fence was tried as %s: %d tables, %d writes refused as they must be\n", Printable(r.Proof.Login), r.Proof.Tables, r.Proof.Refusals)
	default:
		_, _ = fmt.Fprintln(out, "the fence was NOT proven")
	}
	for _, severity := range []inspect.Severity{inspect.Error, inspect.Warning} {
		for _, check := range inspect.Checks() {
			showFindings(out, slices.DeleteFunc(slices.Clone(r.Findings), func(f inspect.Finding) bool { return f.Check != check || f.Severity != severity }))
		}
	}
	if quiet := counts[inspect.OK]; quiet > 0 {
		_, _ = fmt.Fprintf(out, "\nchecks that found nothing: %d\n", quiet)
	}
	if r.Advice != "" {
		_, _ = fmt.Fprintf(out, "\nadvice: %s\n", r.Advice)
	}
}

// shownAlike is how many findings of one kind a person is shown: the next kind must not leave the screen.
const shownAlike = 5

// showFindings shows findings of one check and severity.
func showFindings(out io.Writer, list []inspect.Finding) {
	var more int64
	for i, f := range list {
		if i >= shownAlike || f.Object == inspect.More {
			more += stands(f)
			continue
		}
		since := ""
		if f.AgeMS > 0 {
			since = ", for " + age(time.Duration(f.AgeMS)*time.Millisecond)
		}
		_, _ = fmt.Fprintf(out, "\n%s %s: %s%s\n  %s\n  do: %s\n", f.Severity, f.Check, Printable(named(f.Object)), since, Printable(f.Detail), Printable(f.Remedy))
	}
	if more > 0 {
		_, _ = fmt.Fprintf(out, "\n%s %s: %d more like these\n", list[0].Severity, list[0].Check, more)
	}
}

// stands is how many findings one stands for.
func stands(f inspect.Finding) int64 {
	if f.Object == inspect.More {
		return f.Count
	}
	return 1
}
