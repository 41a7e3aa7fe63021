//go:build integration

package differential_test

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
)

// runaway is more runs of one workflow than any program explains. The play does not wait for such a workflow.
const runaway = 12

// play runs the program, and returns what happened. It gives up when workflows are stuck.
func (w *world) play() *history {
	var started []program.Workflow
	for i, round := range w.program.Rounds {
		started = append(started, round.Workflows...)
		if !w.playRound(i+1, round, started) {
			return w.finish()
		}
	}
	w.await("its result or its stream has not reached a client", func() []string { return w.unread(started) })
	return w.finish()
}

func (w *world) playRound(number int, round program.Round, started []program.Workflow) bool {
	settle := func() bool {
		return w.await("has not reached its stop", func() []string { return w.unsettled(number, started) })
	}
	w.locked(func() { w.add("", fmt.Sprint("round ", number, " begins")) })
	for i, workflow := range round.Workflows {
		w.submit(workflow, w.replicas[i%len(w.replicas)])
	}
	if !settle() {
		return false
	}
	for _, workflow := range round.Workflows {
		w.follow(workflow)
	}
	if w.kesita {
		w.checkReplays()
	}
	open := func() { w.open(number) }
	for _, event := range round.Events {
		switch event.Kind {
		case program.Cut:
			open = func() { w.cutAndOpen(number, event) }
		case program.Lock:
			open = func() { w.lockAndOpen(number, event) }
		case program.Restart, program.Switchover, program.ReadOnly:
			// An outage hits every process, so the workflows that have no stop finish first. Otherwise the clock would decide where it finds them.
			if !w.await("has not finished", func() []string { return w.unfinished(number-1, started) }) {
				return false
			}
			if w.outage(event); !settle() {
				return false
			}
		default:
			if w.fire(event); !settle() {
				return false
			}
		}
	}
	open()
	return w.await("has not finished", func() []string { return w.unfinished(number, started) })
}

func (w *world) submit(workflow program.Workflow, r *replica) {
	if workflow.Queue == "" {
		r.next <- workflow
		return
	}
	options := []dbos.EnqueueOption{
		dbos.WithEnqueueWorkflowID(workflow.ID), dbos.WithEnqueueApplicationVersion(program.Version), dbos.WithEnqueuePriority(workflow.Priority),
	}
	if workflow.Partition != "" {
		options = append(options, dbos.WithEnqueueQueuePartitionKey(workflow.Partition))
	}
	_, err := dbos.Enqueue[string](w.client, workflow.Queue, program.WorkflowName, workflow, options...)
	require.NoError(w.t, err)
	<-time.After(2 * time.Millisecond) // queues order their work by milliseconds
}

// follow starts the clients that wait for a workflow's result, and for the streams of its family that exist by now.
func (w *world) follow(root program.Workflow) {
	handle, err := dbos.RetrieveWorkflow[string](w.client, root.ID)
	require.NoError(w.t, err)
	w.readers.Go(func() {
		result, err := handle.GetResult()
		if err != nil {
			result = "error: " + err.Error()
		}
		w.locked(func() { w.results[root.ID] = result })
	})
	for _, workflow := range root.Family() {
		if len(workflow.Stream()) == 0 || w.statuses[workflow.ID] == "" {
			continue
		}
		w.locked(func() { w.reading[workflow.ID] = true })
		w.readers.Go(func() {
			values, _, err := dbos.ReadStream[string](w.client, workflow.ID, program.Key)
			w.locked(func() {
				if delete(w.reading, workflow.ID); err == nil {
					w.streams[workflow.ID] = values
				}
			})
		})
	}
}

// open lets the stops of a round go on.
func (w *world) open(round int) {
	w.change(func() {
		w.opened = round
		w.add("", fmt.Sprint("round ", round, " opens"))
	})
	for _, id := range slices.Sorted(maps.Keys(w.workflows)) {
		for _, op := range w.workflows[id].Own() {
			// A child does not exist if its parent has failed early.
			if op.Kind == program.Receive && op.Until == round && w.statuses[id] != "" {
				require.NoError(w.t, dbos.Send(w.client, id, op.ID, op.ID))
			}
		}
	}
}

// within waits for a condition of the history, and reports whether it came true in time. Meanwhile it does the work of a
// supervisor, and watches the statuses as a client.
func (w *world) within(limit time.Duration, condition func() bool) (met bool) {
	for began := time.Now(); ; <-time.After(100 * time.Millisecond) {
		w.supervise()
		listed, err := dbos.ListWorkflows(w.client,
			dbos.WithFilterName(program.WorkflowName), dbos.WithFilterLoadInput(false), dbos.WithFilterLoadOutput(false))
		require.NoError(w.t, err)
		w.locked(func() {
			for _, workflow := range listed {
				w.observe(workflow.ID, workflow.Status)
			}
			met = condition()
		})
		if met || time.Since(began) > limit {
			return met
		}
	}
}

// await waits until late returns no workflow. If that takes too long, each that is left is stuck.
func (w *world) await(complaint string, late func() []string) bool {
	var left []string
	if w.within(5*program.Timing().Lease, func() bool { left = late(); return len(left) == 0 }) {
		return true
	}
	w.locked(func() {
		for _, id := range left {
			w.see(finding{stuck, id, fmt.Sprintf("%s, and is %s", complaint, w.statuses[id])})
		}
	})
	return false
}

// over reports whether nothing more can be expected of a workflow.
func (h *history) over(root program.Workflow) bool {
	return h.finished(root.ID) || slices.ContainsFunc(root.Family(), func(w program.Workflow) bool { return len(h.runsOf(w.ID)) >= runaway })
}

// unsettled returns the workflows that are neither at their stops nor held back by a limit.
func (h *history) unsettled(round int, started []program.Workflow) (late []string) {
	active := slices.DeleteFunc(slices.Clone(started), h.over)
	for _, w := range active {
		if program.QueueOf(w).Capacity() == 0 && !h.atStops(round, w) {
			late = append(late, w.ID)
		}
	}
	for _, batch := range batches(active) {
		away := slices.DeleteFunc(slices.Clone(batch), func(w program.Workflow) bool { return h.atStops(round, w) })
		if len(away) > 0 && len(batch)-len(away) < program.QueueOf(batch[0]).Capacity() {
			late = append(late, away[0].ID)
		}
	}
	return late
}

// atStops reports whether a workflow and its descendants are at their stops. If one of them has failed, the others may never be.
func (h *history) atStops(round int, root program.Workflow) bool {
	failed := func(w program.Workflow) bool {
		return h.finished(w.ID) && h.statuses[w.ID] != dbos.WorkflowStatusSuccess
	}
	if slices.ContainsFunc(root.Family(), failed) {
		return true
	}
	listed := !slices.ContainsFunc(root.Family(), func(w program.Workflow) bool { return h.statuses[w.ID] == "" })
	return listed && !slices.ContainsFunc(root.Stops(round), func(stop program.Op) bool { return h.runAt(stop.ID) == nil })
}

// unfinished returns the workflows that have no stop after this round, and have not finished.
func (h *history) unfinished(round int, started []program.Workflow) (late []string) {
	for _, root := range started {
		if len(root.Stops(round+1)) == 0 && !h.over(root) {
			late = append(late, root.ID)
		}
	}
	return late
}

// unread returns the finished workflows for which a client still waits.
func (w *world) unread(started []program.Workflow) (late []string) {
	for _, root := range started {
		for _, workflow := range root.Family() {
			_, returned := w.results[root.ID]
			if w.finished(root.ID) && w.finished(workflow.ID) && (!returned || w.reading[workflow.ID]) {
				late = append(late, workflow.ID)
			}
		}
	}
	return late
}

// finish stops the application, and returns a history that nothing changes any more.
func (w *world) finish() *history {
	for _, r := range w.replicas {
		w.stop(r)
	}
	conn := w.database.Connect(w.t, w.database.OwnerURL)
	read := func(sql string) []row {
		rows, _ := conn.Query(w.t.Context(), sql) // CollectRows returns the error
		all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row])
		require.NoError(w.t, err)
		return all
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	h := *w.history
	h.effects, h.reservations = read(`select workflow, op, run from effect order by number`), read(`select workflow, op, run from reservation`)
	// The readers that still wait return when the client shuts down.
	h.results, h.streams, h.warnings = maps.Clone(w.results), maps.Clone(w.streams), w.collectWarnings()
	return &h
}
