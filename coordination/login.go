package coordination

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/pgerr"
)

var errLoginRefused = fmt.Errorf("the worker cannot open new connections: %w", pgerr.ErrSignIn)

// loginWatch deals with a login that is refused, as after a change of its password. The open connections still work,
// so the lease stays valid, and no peer would take the work. While the refusal lasts, the worker is not ready and claims
// nothing, and it aborts each run at its next step. After Timing.Watchdog it exits, to start with new credentials.
type loginWatch struct {
	*loop.Loop
	r *Runtime
	// gate reports the refusals. It lasts only while something refers to it.
	gate *admission.Gate
	// own is the login of Kesita's connections, and pools are those of the application's.
	own, pools lease.Logins
	// needed has the users that were refused to a workflow. The other logins of the pools are left to the application.
	needed sync.Map
	// suspected is set when a connection was refused. since is when a trial first confirmed that, or nil.
	suspected atomic.Bool
	since     atomic.Pointer[time.Time]
}

func newLoginWatch(r *Runtime) *loginWatch {
	w := &loginWatch{r: r, gate: admission.Of(r.identity.ExecutorID)}
	w.Loop = loop.New(loop.Every(r.config.Timing.LeaseCheck), w.runOnce)
	w.gate.OnRefusedLogin(w.suspect)
	return w
}

// suspect asks for a trial of the logins.
func (w *loginWatch) suspect() {
	if !w.refused() && !w.suspected.Swap(true) {
		w.Wake()
	}
}

func (w *loginWatch) refused() bool { return w.since.Load() != nil }

func (w *loginWatch) isUnneeded(failure error) bool {
	_, needed := w.needed.Load(refusedUser(failure))
	return !needed
}

// noteIfRefused recognises a step that was refused on a goroutine of its own, without its context, by pgx's words in its error.
func (w *loginWatch) noteIfRefused(step undocumented.Step, fault error) bool {
	if !signin.Refused(fault) || !step.FailedWith("`user="+refusedUser(fault)+" ") {
		return false
	}
	w.needed.Store(refusedUser(fault), true)
	w.suspect()
	return true
}

// refusedUser returns the user of a failed connection, or "" if the source of its password has failed.
func refusedUser(err error) string {
	if connect, found := errors.AsType[*pgconn.ConnectError](err); found && connect.Config != nil {
		return connect.Config.User
	}
	return ""
}

func (w *loginWatch) runOnce(ctx context.Context) {
	if !w.suspected.Swap(false) && !w.refused() {
		return
	}
	r, failures := w.r, slices.Concat(w.own.Try(ctx), slices.DeleteFunc(w.pools.Try(ctx), w.isUnneeded))
	if len(failures) == 0 {
		w.since.Store(nil)
		return
	}
	i := slices.IndexFunc(failures, signin.IsRefusal)
	if i < 0 { // an outage says nothing about the login
		return
	}
	fault := event.Fault(failures[i])
	r.noteOutage()
	r.watchdog.Progress(partProbe, time.Now()) // both need connections, and the refusal has a limit of its own
	r.watchdog.Progress(partScan, time.Now())
	if w.since.CompareAndSwap(nil, new(time.Now())) {
		r.log.Warn(ctx, event.Coordination, event.Authentication, fault)
	}
	if time.Since(*w.since.Load()) > r.config.Timing.Watchdog {
		r.recordStop()
		r.watchdog.Trip(event.Authentication, fault)
	}
}
