package plain

import (
	"context"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
)

// declaresSchedule reports whether a statement is one with which the application sets up its schedules at its start. A kept worker
// leaves those out, or each of its restarts would bring the old definitions back.
//
// The start has no end that Kesita could see, because applications go on after dbos.Launch. So the caller decides. A schedule that a
// workflow, a request or a goroutine for messages changes is data, and must not be lost.
func (j Journal) declaresSchedule(ctx context.Context, sql string) bool {
	if !undocumented.WritesSchedule(sql) || j.Runs.InRun(ctx) || undocumented.InStep() || undocumented.ServesRequest() {
		return false
	}
	const mainGoroutine = 1
	caller := goroutine.ID()
	return caller == mainGoroutine || caller == j.Opener || !isClosed(j.Launched) || undocumented.AppliesSchedules()
}
