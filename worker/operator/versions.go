package operator

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

type versionsCommand struct{ DatabaseFlags }

// versionList is what the command prints.
type versionList struct {
	Versions []versionInUse `json:"versions"`
}

// versionState says what a version is needed for.
type versionState string

const (
	versionCurrent  versionState = "current"  // it gets the new work
	versionDraining versionState = "draining" // its workers are needed for its unfinished work
	versionDrained  versionState = "drained"  // its workers can go
	versionStranded versionState = "stranded" // it has unfinished work and no worker
)

type versionInUse struct {
	journal.VersionUse
	Database     string       `json:"database"`
	Unfinished   int64        `json:"unfinished"`
	State        versionState `json:"state"`
	WorkersCanGo bool         `json:"workers_can_go"`
	Advice       string       `json:"advice"`
}

// Run implements kong's command.
func (c versionsCommand) Run(ctx context.Context, s *Session) error {
	places, err := c.places(s)
	if err != nil {
		return err
	}
	found := &versionList{Versions: []versionInUse{}}
	return s.Collect(ctx, places, found, func(_ Place, pool *pgxpool.Pool) error {
		uses, err := journal.VersionUses(ctx, pool)
		for _, use := range uses {
			found.Versions = append(found.Versions, judgeVersion(pool.Config().ConnConfig.Database, use))
		}
		return err
	})
}

func judgeVersion(database string, use journal.VersionUse) versionInUse {
	v := versionInUse{VersionUse: use, Database: database, Unfinished: use.Claimed + use.Queued + use.Waiting + use.SetAside}
	switch {
	case v.Version == "":
		v.State, v.Advice = versionCurrent, "no worker has started yet; the first one will run this work"
	case v.Current && v.Workers == v.Kept:
		v.State, v.Advice = versionCurrent, "new work is submitted for it; start its workers"
	case v.Current:
		v.State, v.Advice = versionCurrent, "new work is submitted for it; keep its workers"
	case v.Workers == 0:
		v.State, v.Advice = versionStranded, "start its workers, or move its work by running the current binary with "+variables.ReplayMode+"=move"
	case v.Unfinished == 0:
		v.State, v.Advice, v.WorkersCanGo = versionDrained, "its workers can go", true
	default:
		v.State, v.Advice = versionDraining, fmt.Sprintf("keep its workers; unfinished workflows: %d", v.Unfinished)
	}
	if !v.Current && v.SetAside > 0 {
		v.Advice += "; kesita quarantine list shows those that are set aside"
	}
	if v.Late > 0 {
		v.Advice += fmt.Sprintf("; but first stop whatever still submits for this version (%d in the last hour)", v.Late)
	}
	return v
}

// WriteText implements Result.
func (l versionList) WriteText(out io.Writer) {
	if len(l.Versions) == 0 {
		_, _ = fmt.Fprintln(out, "no worker has started yet, and there is no work")
		return
	}
	severalDatabases := slices.ContainsFunc(l.Versions, func(v versionInUse) bool { return v.Database != l.Versions[0].Database })
	name := func(v versionInUse) string {
		if severalDatabases {
			return Printable(cmp.Or(v.Version, "(none)") + " in " + v.Database)
		}
		return Printable(cmp.Or(v.Version, "(none)"))
	}
	_, _ = fmt.Fprintln(out, "APPLICATION\tVERSION\tSTATE\tWORKERS\tCLAIMED\tQUEUED\tWAITING\tSET ASIDE")
	for _, v := range l.Versions {
		_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%d\t%d\t%d\t%d\t%d\n", Printable(v.Application), name(v), v.State, v.Workers, v.Claimed, v.Queued, v.Waiting, v.SetAside)
	}
	_, _ = fmt.Fprintln(out)
	for _, v := range l.Versions {
		_, _ = fmt.Fprintf(out, "%s: %s\n", name(v), v.Advice)
	}
}
