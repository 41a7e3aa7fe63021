//go:build integration

package data_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/data"
	"github.com/kesita/platform/test/compat/installation"
	"github.com/kesita/platform/test/harness"
)

const (
	depotName   = "depot"
	depotTables = `create table note (workflow text, step text, at timestamptz not null default clock_timestamp())`
)

// build is the application of testdata/adopted and its `go tool kesita`, both built with one release of Kesita.
type build struct{ program, kesita string }

// depot is a plain DBOS application whose database a release has adopted.
type depot struct {
	*installation.Server
	t            *testing.T
	url          string
	old, current build
	// parks says that the release parks a workflow that does not fit the code. It also records which workflows only wait.
	parks bool
}

func newDepot(t *testing.T, r compat.Release, workspace string) depot {
	files := compat.ReadFiles(t, "testdata/adopted")
	with := func(tree compat.Tree) build {
		return build{tree.Workspace(t, workspace+"-"+r.Name(), files).Program(t, depotName), tree.Tool(t)}
	}
	d := depot{t: t, old: with(r.Tree(t)), current: with(compat.Checkout(t)), Server: installation.StartServer(t)}
	d.parks = has(t, r, "coordination/internal/plain/misfits.go")
	d.url = d.CreateApplication(depotName, depotTables)
	d.adopt(d.old)
	return d
}

func (d depot) run(program string, args ...string) installation.Result {
	return installation.Run(d.t, program, []string{"DATABASE_URL=" + d.url}, args...)
}

func (d depot) must(program string, args ...string) string {
	result := d.run(program, args...)
	require.NoError(d.t, result.Err(), program)
	return result.Stdout
}

func (d depot) adopt(b build) { d.must(b.kesita, "adopt", "--application", depotName, "--yes") }

func (d depot) hasGuards() bool {
	return d.Text(depotName, `select count(*)::text from pg_trigger where tgname like 'workflow\_%guard'`) != "0"
}

// removeGuards ends an upgrade, once every process of the old release is gone.
func (d depot) removeGuards() {
	d.Text(depotName, `update workflow_coordination.executor set expires_at = least(expires_at, now()) where not admits_sessions returning ''`)
	harness.Await(d.t, "the triggers are removed", func() bool {
		d.must(d.current.kesita, "adopt", "--application", depotName, "--yes", "--assume-stopped")
		return !d.hasGuards()
	})
}

func (d depot) start(b build, environ ...string) *installation.Process {
	return installation.Start(d.t, b.program, append(environ, "DATABASE_URL="+d.url)).AwaitOutput("the depot is open")
}

// submit always uses the release's binary, which stands for a client that nobody has rebuilt.
func (d depot) submit(workflow, id string) { d.must(d.old.program, "crates", workflow, id, "0s") }

// awaitGate waits until so many runs of a workflow have reached the gate.
func (d depot) awaitGate(id string, runs int) {
	d.Await(fmt.Sprint(runs), depotName, `select count(*)::text from note where workflow = $1 and step = 'gate'`, id)
}

// awaitWait waits until a workflow has recorded when its sleep or its wait for a message ends.
func (d depot) awaitWait(id string) {
	d.Await("DBOS.sleep", depotName, `select function_name from dbos.operation_outputs where workflow_uuid = $1 and function_name = 'DBOS.sleep'`, id)
}

// finish requires that the workflows succeed, and that each of their steps ran once, also in their children.
func (d depot) finish(ids ...string) {
	for _, id := range ids {
		require.NoError(d.t, d.Finish(depotName, id))
		require.Equal(d.t, "first last", d.Text(depotName, `select step from note where workflow = $1 and step <> 'gate' order by at`, id), id)
		require.Contains(d.t, []string{"", "first last"}, d.Text(depotName, `select step from note where workflow = $1 || '/child' order by at`, id), id)
	}
}

// beginMisfit has the running process, whose gate is open, begin the workflow "misfit". Those of hold then park it.
func (d depot) beginMisfit() {
	d.submit("misfit", "misfit")
	d.awaitWait("misfit")
}

// finishMisfit requires that a process whose gate is open finishes the parked workflow.
func (d depot) finishMisfit() {
	d.must(d.old.program, "pay", "misfit")
	d.finish("misfit")
}

// held returns the workflows that the operator's command lists as held. That of 1121f21 misses those that a later schema has held.
func (d depot) held(b build) (ids []string) {
	var list struct {
		Workflows []struct {
			Kind string
			ID   string `json:"workflow_id"`
		}
	}
	require.NoError(d.t, json.Unmarshal([]byte(d.must(b.kesita, "--output", "json", "quarantine", "list")), &list))
	for _, w := range list.Workflows {
		if w.Kind == "held" {
			ids = append(ids, w.ID)
		}
	}
	return ids
}

// hold has the workflow "held" lose two processes. Its queue is paused, because it would otherwise return at once for its trial run.
// hold returns the process that took over from the second, whose gate is shut.
func (d depot) hold(b build) *installation.Process {
	first := d.start(b, "GATE=shut")
	d.must(d.old.program, "glass", "gate", "held", "0s")
	d.awaitGate("held", 1)
	first.Kill()
	second := d.start(b, "GATE=shut")
	d.awaitGate("held", 2)
	d.must(b.kesita, "queues", "pause", "glass")
	second.Kill()
	third := d.start(b, "GATE=shut")
	harness.Await(d.t, "the workflow is held", func() bool { return len(d.held(b)) > 0 })
	if d.parks {
		d.Await("code_changed", depotName, reasonSetAside, "misfit")
	}
	return third
}

// release lets the workflow of hold have its trial run, and requires that it finishes.
func (d depot) release(b build) {
	require.Equal(d.t, []string{"held"}, d.held(d.current))
	d.must(b.kesita, "queues", "resume", "glass")
	harness.Await(d.t, "the workflow is no longer held", func() bool { return len(d.held(d.current)) == 0 })
	d.finish("held")
}

// awaitNoErrors waits until doctor, which also tries the fence, finds at most warnings.
func (d depot) awaitNoErrors() {
	var last installation.Result
	defer func() { d.t.Log(last.Stdout, last.Stderr) }()
	harness.Await(d.t, "doctor finds no error", func() bool {
		last = d.run(d.current.kesita, "doctor")
		return last.Status == 0 || last.Status == 1
	})
}

// needsGuards reports whether a release fences an adopted database with triggers. Later ones fence its sessions.
func needsGuards(t *testing.T, r compat.Release) bool {
	return !has(t, r, "coordination/lease/sql/sessions.sql")
}

func TestAdoptedDatabase_KeepsEveryRowAndFinishesAllWork(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Adopted, func(t *testing.T, r compat.Release) {
		d := newDepot(t, r, "adopted-upgrade")
		if d.parks {
			first := d.start(d.old)
			d.beginMisfit()
			first.Stop()
		}
		process := d.hold(d.old)
		d.submit("brief", "finished")
		d.submit("receive", "waiting")
		d.submit("gate", "interrupted")
		d.finish("finished")
		d.awaitWait("waiting")
		d.awaitGate("interrupted", 1)
		d.submit("sleep", "sleeping")
		d.awaitWait("sleeping")
		if d.parks {
			d.Await("sleeping waiting", depotName, `select workflow_id from workflow_coordination.waiting_claim where workflow_id in ('sleeping', 'waiting') order by 1`)
		}
		process.Kill()
		d.submit("brief", "queued")
		d.must(d.old.program, "crates", "brief", "delayed", "5s")
		d.Await("0", depotName, `select count(*)::text from pg_stat_activity where datname = $1 and state = 'active' and pid <> pg_backend_pid()`, depotName)

		rows := data.TakeSnapshot(t, d.Server, depotName)
		rows.Forget("dbos.workflow_status", "held") // the journal's status for held work is no promise; release checks that it stays held
		d.adopt(d.current)
		d.adopt(d.current)
		require.Equal(t, needsGuards(t, r), d.hasGuards(), "the killed process may only be frozen")
		r.Refuse(t, compat.Adopted, rows.Losses(t))
		if needsGuards(t, r) {
			d.removeGuards()
		}
		fresh := depot{Server: installation.StartServer(t), t: t}
		fresh.url = fresh.CreateApplication(depotName, depotTables)
		fresh.adopt(d.current)
		requireSameShape(t, fresh.Server, d.Server, depotName)

		d.must(d.old.program, "pay", "waiting")
		d.start(d.current)
		d.finish("finished", "queued", "delayed", "waiting", "interrupted", "sleeping")
		require.Equal(t, "true", d.Text(depotName, `select (max(at) - min(at) >= interval '20 s')::text from note where workflow = 'sleeping'`),
			"the sleep keeps its deadline")
		if d.parks {
			d.finishMisfit()
		}
		d.release(d.current)
		d.awaitNoErrors()
	})
}

func TestAdoptedDatabase_BothVersionsShareTheWorkAndARollbackFinishesIt(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Adopted, func(t *testing.T, r compat.Release) {
		d := newDepot(t, r, "adopted-rolling")
		old := d.start(d.old, "GATE=shut")
		d.submit("gate", "before")
		d.awaitGate("before", 1)

		t.Log("adopt runs while an old process has work, and that goes on afterwards")
		d.adopt(d.current)
		d.must(d.current.kesita, "adopt", "--application", depotName, "--yes", "--assume-stopped")
		require.Equal(t, needsGuards(t, r), d.hasGuards(), "they stay if the old process depends on them")
		d.submit("brief", "after")
		d.finish("after")

		t.Log("a new process starts beside the old one, and takes over from it")
		current := d.handOver(old, d.current, "upgrade")
		d.finish("before")
		if d.parks {
			d.beginMisfit()
		}

		if needsGuards(t, r) {
			t.Log("the triggers go while the new process runs, and an old one then refuses to start")
			d.removeGuards()
			refused := d.run(d.old.program)
			require.NotZero(t, refused.Status)
			require.Contains(t, refused.Stdout+refused.Stderr, "run kesita adopt of the same release")
		}
		current.Stop()

		t.Log("the rollback runs the old adopt again, and an old process takes over from a new one, also what that has held or parked")
		current = d.hold(d.current)
		d.submit("gate", "new")
		d.awaitGate("new", 1)
		d.adopt(d.old)
		require.Contains(t, d.must(d.old.kesita, "--output", "json", "adopt", "--application", depotName), `"guarded": []`, "every table has its trigger again")
		old = d.handOver(current, d.old, "rollback")
		d.finish("new")
		if d.parks {
			d.finishMisfit()
		}
		d.release(d.old)

		t.Log("the upgrade is tried again")
		d.adopt(d.current)
		d.start(d.current)
		old.Stop()
		d.submit("gate", "again")
		d.finish("again")
		d.awaitNoErrors()
	})
}

// handOver has a process begin to wait for a message. A process of to starts beside it, and gets the message when the first is killed.
func (d depot) handOver(first *installation.Process, to build, id string) *installation.Process {
	d.submit("receive", id)
	d.awaitWait(id)
	second := d.start(to)
	d.submit("brief", id+"/shared")
	d.finish(id + "/shared")
	require.True(d.t, first.Running(), first.Output())
	first.Kill()
	d.must(d.old.program, "pay", id)
	d.finish(id)
	return second
}
