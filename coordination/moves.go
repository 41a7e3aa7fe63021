package coordination

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
)

// moves is the loop with which a worker of the current version moves the work of abandoned versions.
type moves struct {
	r *Runtime
	// survey has no Checker until there is something to check.
	survey replay.Survey
	// left has the mark of each workflow that does not fit, so that it is checked again only if its history changes.
	left map[string]string
	// resumed has the IDs of the workflows whose replays stood still and have gone on since, as behind a lock that
	// real work held. They are checked again.
	resumed sync.Map
	// listings are how long it took to look for work the last two times.
	listings [2]time.Duration
}

func (r *Runtime) movesWork() bool { return r.settings.Replay.WorkersMove && !r.settings.Earlier }

// newMoves returns the loop, or no service if this worker moves nothing.
func (r *Runtime) newMoves() []loop.Service {
	if !r.movesWork() {
		return nil
	}
	m := &moves{r: r}
	const idleShare = 10 // looking for work reads all unfinished workflows, so a large backlog makes it rarer
	pause := func() time.Duration {
		return min(max(r.config.Timing.Scan, idleShare*min(m.listings[0], m.listings[1])), r.config.Timing.MovePauseCap())
	}
	return []loop.Service{loop.New(pause, loop.Lasting(r.log, "moves", r.config.Timing.Blind(), m.runOnce))}
}

func (m *moves) runOnce(ctx context.Context) error {
	r := m.r
	list, err := m.candidates(ctx)
	if err != nil || len(list) == 0 {
		return err
	}
	if m.survey.Checker == nil {
		survey, err := r.newSurvey(ctx, nil)
		if err != nil {
			return err
		}
		m.survey, m.survey.Move = survey, r.journal.MoveToVersion
		survey.Checker.Resumed = func(workflowID string) { m.resumed.Store(workflowID, true) }
		survey.Checker.Suspended = func(workflowID string) {
			r.log.Warn(context.Background(), event.Recovery, event.ReplayBlocked, slog.String("workflow_id", workflowID), slog.String("fault",
				"its replay ignores its errors and stays blocked, so a lock that it holds stays held until this worker restarts; the command KESITA_REPLAY=move avoids that"))
		}
	}
	findings, err := m.survey.Run(ctx, list)
	left := map[string]string{}
	for _, f := range findings {
		attrs := []slog.Attr{slog.String("workflow_id", f.WorkflowID), slog.String("from_version", f.Version)}
		switch f.Move {
		case journal.MoveHeld, journal.MoveOutdated, journal.MoveGone: // the next round tries again
		case journal.Moved:
			r.log.Info(ctx, event.Recovery, event.WorkflowMoved, attrs...)
		default:
			left[f.WorkflowID] = f.Mark
			r.log.Warn(ctx, event.Recovery, event.WorkflowNotMoved, append(attrs, slog.String("verdict", string(f.Verdict)), slog.String("fault", f.Reason))...)
		}
	}
	if len(left) > 0 {
		if err := r.journal.NoteMoves(ctx, r.settings.Replay.Kept, slices.Collect(maps.Keys(left))); err != nil {
			return err
		}
		maps.Copy(m.left, left)
	}
	return err
}

// candidates returns the next workflows to check. Their number is limited, so that a version whose workers
// come back keeps the rest of its work.
func (m *moves) candidates(ctx context.Context) ([]journal.Versioned, error) {
	r, began := m.r, time.Now()
	defer func() { m.listings = [2]time.Duration{m.listings[1], time.Since(began)} }()
	versions, err := r.journal.AbandonedVersions(ctx, r.config.Application, r.config.Version)
	versions = slices.DeleteFunc(versions, func(v string) bool { return slices.Contains(r.settings.Replay.Kept, v) })
	if err != nil || len(versions) == 0 {
		return nil, err
	}
	list, err := r.journal.UnfinishedOf(ctx, r.config.Application, versions)
	if err != nil {
		return nil, err
	}
	var known []string
	for _, w := range list {
		if _, is := m.left[w.WorkflowID]; is {
			known = append(known, w.WorkflowID)
		}
	}
	marks, err := r.journal.Marks(ctx, known)
	if err != nil {
		return nil, err
	}
	for id, mark := range marks {
		if _, again := m.resumed.LoadAndDelete(id); again || mark != m.left[id] {
			delete(marks, id)
		}
	}
	m.left = marks
	const most = 10_000
	list = slices.DeleteFunc(list, func(w journal.Versioned) bool { return m.left[w.WorkflowID] != "" })
	return list[:min(len(list), most)], nil
}
