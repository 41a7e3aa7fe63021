package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/reviewed"
)

type workflowsFailuresCommand struct {
	DatabaseFlags
	Within time.Duration `placeholder:"DURATION" help:"Only those that failed at most this long ago. Default: 24h."`
	Queue  nonEmpty      `placeholder:"NAME" help:"Only those of this queue."`
	Name   nonEmpty      `placeholder:"NAME" help:"Only those with this name."`
	Limit  atMost        `default:"50" help:"The largest number of reasons of one database."`
}

// failureList is what failures prints.
type failureList struct {
	Reasons []placedReason `json:"reasons"`
	// More: there are others, beyond the limit.
	More bool `json:"more"`

	program string
}

// placedReason is a reason, and the database in which it was found if its service has several.
type placedReason struct {
	journal.Reason
	Database int `json:"database,omitempty"`
}

// Run implements kong's command.
func (c workflowsFailuresCommand) Run(ctx context.Context, s *Session) error {
	if c.Within < 0 {
		return Refused(errors.New("--within must be positive"))
	}
	places, err := c.places(s)
	if err != nil {
		return err
	}
	list := &failureList{Reasons: []placedReason{}, program: s.Name()}
	return s.Collect(ctx, places, list, func(p Place, pool *pgxpool.Pool) error {
		all, partial, err := c.read(ctx, pool)
		if partial {
			s.warn(fmt.Sprintf("only the latest %d failed workflows were examined", journal.ExaminedFailures))
		}
		some, more := cut(all, c.Limit)
		for _, reason := range some {
			reason.Fault = s.rename(reason.Fault)
			list.Reasons = append(list.Reasons, placedReason{reason, p.Number})
		}
		list.More = list.More || more
		slices.SortStableFunc(list.Reasons, func(a, b placedReason) int { return cmp.Compare(b.Workflows, a.Workflows) })
		return err
	})
}

func (c workflowsFailuresCommand) read(ctx context.Context, pool *pgxpool.Pool) (reasons []journal.Reason, partial bool, err error) {
	err = journal.Look(ctx, pool, func(tx pgx.Tx) error {
		if err := journal.CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		if partial, err = journal.HasUnexaminedFailures(ctx, tx); err != nil {
			return err
		}
		reasons, err = journal.Reasons(ctx, tx, cmp.Or(c.Within, timing.RecentFailure), string(c.Name), string(c.Queue))
		return err
	})
	return reasons, partial, err
}

func (l *failureList) WriteText(out io.Writer) {
	if len(l.Reasons) == 0 {
		_, _ = fmt.Fprintln(out, "no workflow has failed in this time, except those that were retried or forked")
		return
	}
	_, _ = fmt.Fprintln(out, "WORKFLOWS\tFIRST\tLAST\tNAME\tSTEP\tEXAMPLE\tFAULT")
	for _, r := range l.Reasons {
		_, _ = fmt.Fprintf(out, "%d\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Workflows, r.FirstAt.UTC().Format(time.RFC3339), r.LastAt.UTC().Format(time.RFC3339),
			Printable(r.Name), Printable(cmp.Or(r.Step, "-")), Printable(named(r.First)), Printable(cmp.Or(r.Fault, "-")))
	}
	tellMore(out, l.More)
	_, _ = fmt.Fprintf(out, "\neach line is one reason: %[1]s workflows show EXAMPLE prints its error, and %[1]s workflows --like EXAMPLE lists its workflows\n", l.program)
}
