package inspect

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/internal/errortext"
	"github.com/kesita/platform/coordination/journal"
)

// running diagnoses a workflow whose owner is alive.
func running(s *journal.Situation) diagnosis {
	if s.Running != nil {
		a := inStep(s.Running, s.Workflow.Now)
		if a.cause == CauseRetrying && s.Retrying != nil {
			a.until = s.Retrying.NextAt
		}
		return a
	}
	if s.SDKWait != nil {
		return inSDKWait(s.SDKWait)
	}
	a := diagnosis{cause: CauseRunning, why: "its owner is alive and has claimed it", remedy: "nothing: if a step takes long, it will be shown here"}
	if s.Workflow.Now.Sub(lastProgress(s)) > s.Owner.Timing().StepExecute {
		a.why += "; it reports no running step, and no step has finished for longer than a step's budget"
		a.remedy = "either its code hangs between two steps, or it is a plain DBOS workflow in a long step, which is not reported; " +
			"a takeover runs it again, and costs every workflow of that worker an attempt:"
		a.command = "kesita executors revoke " + s.Owner.ExecutorID.String() + " --force"
	}
	return a
}

// inSDKWait diagnoses a plain DBOS workflow that is waiting inside its worker, where it keeps its
// slot.
func inSDKWait(wait *journal.SDKWait) diagnosis {
	switch {
	case wait.Child != "":
		return diagnosis{
			cause: CauseWaitingForChild, why: "its owner is alive, and it probably waits for its child " + wait.Child,
			remedy: "it continues when that child ends:", command: "kesita explain " + quote(wait.Child),
		}
	case wait.Receives:
		return diagnosis{
			cause: CauseWaitingForMessage, why: "its owner is alive, and it waits in dbos.Recv or dbos.GetEvent", until: wait.Until,
			remedy: "it continues when that message or event arrives, or at its timeout",
		}
	}
	return diagnosis{cause: CauseSleeping, why: "its owner is alive, and it sleeps in dbos.Sleep", until: wait.Until, remedy: "nothing: it continues when its timer expires"}
}

// inStep diagnoses a workflow that is in a slow step. It never suggests a takeover, because the
// next worker would wait for the same thing, and the workflow would have lost an attempt.
func inStep(step *journal.SlowStep, now time.Time) diagnosis {
	a := diagnosis{
		cause: CauseRunning, why: fmt.Sprintf("step %s has run for %s, try %d", step.Step, now.Sub(step.Since).Round(time.Second), step.Try),
		remedy: "nothing: the step will finish, or fail when its budget is used up",
	}
	if step.Pausing {
		a.why += " failed and the next one is waiting to start"
	}
	if step.Fault != "" {
		a.why += "; last fault: " + lastFault(step)
		a.cause, a.remedy = CauseRetrying, retriedUntil
	}
	if step.CalledAt != nil {
		a.why += fmt.Sprintf("; its call to %s has had no answer for %s", step.Host, now.Sub(*step.CalledAt).Round(time.Second))
		a.remedy = "if that is too long, check " + step.Host + "; a takeover would not help, because another worker would wait for it too"
	}
	if step.Blocker != nil {
		a.why += "; it waits for a lock of " + Sessions([]journal.Locker{*step.Blocker})
		a.cause, a.remedy, a.command = CauseBlocked, endSession, terminate(*step.Blocker)
	}
	return a
}

// lastFault describes a step's last error without referring to the explanation that it is a part of.
func lastFault(step *journal.SlowStep) string {
	return strings.Replace(step.Fault, errortext.Withheld, errortext.Own, 1)
}

const retriedUntil = "fix that fault; the step is retried until its tries or its budget are used up"

const endSession = "if that session was left open by mistake, end it:"

func terminate(l journal.Locker) string {
	return fmt.Sprintf("kesita sessions end %d", l.PID)
}

func failed(s *journal.Situation) diagnosis {
	a := diagnosis{
		cause: CauseFailed, why: "it failed", remedy: "fix the cause, then retry it; steps before the failed one do not run again",
		command: "kesita workflows retry --yes " + quote(s.ID),
	}
	if s.Failure.Step != "" {
		a.why += " in step " + s.Failure.Step
	}
	a.why += ": " + cmp.Or(s.Failure.Fault, errortext.Withheld)
	if fork := s.Workflow.Fork; fork != "" {
		a.remedy, a.command = "it has been forked, so a retry would do its work twice; see the fork:", "kesita explain "+quote(fork)
		return a
	}
	if n := len(s.Checkpoints); n > 0 && s.Failure.Step == "" {
		a.remedy = "no step failed, so a retry repeats none, and helps only once the code has changed; to run a step again, fork at that step, such as the last:"
		a.command = fmt.Sprintf("kesita workflows fork --step %d %s", s.Checkpoints[n-1].Number, quote(s.ID))
		return a
	}
	return withNewDeadline(s, a)
}

// withNewDeadline adds --deadline to the retry that a suggests, if the workflow's deadline has
// passed. Without the flag, the command would refuse to retry it.
func withNewDeadline(s *journal.Situation, a diagnosis) diagnosis {
	if deadline := s.Workflow.Deadline; deadline != nil && !deadline.After(s.Workflow.Now) {
		a.remedy = "its deadline has passed, so a retry must set a new one; " + a.remedy
		a.command = strings.Replace(a.command, " retry ", " retry --deadline 1h ", 1)
	}
	return a
}
