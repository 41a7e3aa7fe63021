//go:build integration

package newcomer_test

import (
	"context"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/modfile"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/pooler"
	"github.com/kesita/platform/test/harness/postgres"
)

// adoptionOf has, for each file of testdata/shapes, the call that changes besides dbos.NewContext. The import is the third line.
var adoptionOf = map[string][2]string{
	"url.go":    {"pgxpool.New(ctx,", "coordination.NewPool(sdk,"},
	"shared.go": {"pgxpool.New(", "coordination.NewEarlyPool("},
	"dialer.go": {"pgxpool.NewWithConfig(", "coordination.NewEarlyPoolWithConfig("},
	"gorm.go":   {`postgres.Open(os.Getenv("TABLES_URL"))`, `postgres.New(postgres.Config{DriverName: coordination.DriverName, DSN: os.Getenv("TABLES_URL")})`},
}

func requirements(t *testing.T, dir string) int {
	t.Helper()
	file, err := modfile.Parse("go.mod", []byte(read(t, filepath.Join(dir, "go.mod"))), nil)
	require.NoError(t, err)
	return len(file.Require)
}

// buildShapes returns a folder with the programs "plain", "adopted" and "kesita".
func buildShapes(t *testing.T) string {
	t.Helper()
	dir := copyTracked(t, "testdata/shapes")
	// Both programs get the checkout's versions, so that they share its compiled packages.
	write(t, filepath.Join(dir, "go.mod"), strings.Replace(read(t, root+"/go.mod"), "module "+platform, "module example.com/shapes", 1))
	write(t, filepath.Join(dir, "go.sum"), read(t, root+"/go.sum"))
	run(t, dir, `sed '/^tool (/,/^)/d; /^tool /d' go.mod >edited && mv edited go.mod
		go mod edit -require gorm.io/gorm@v1.31.2 -require gorm.io/driver/postgres@v1.6.3
		go mod tidy && go build -buildvcs=false -ldflags=-w -o plain .`)
	before := requirements(t, dir)
	for name, call := range adoptionOf {
		source := read(t, filepath.Join(dir, name))
		for _, change := range [][2]string{call, {"dbos.NewContext(", "coordination.NewContext("}, {"import (", "import (\n\t\"" + platform + "/coordination\""}} {
			require.Equal(t, 1, strings.Count(source, change[0]), "%s in %s", change[0], name)
			source = strings.Replace(source, change[0], change[1], 1)
		}
		write(t, filepath.Join(dir, name), source)
	}
	run(t, dir, "go mod edit -require "+platform+"@v0.0.0 -replace "+platform+"='"+absolute(t, root)+"' && go mod tidy && go build -buildvcs=false -ldflags=-w -o adopted .")
	require.LessOrEqual(t, requirements(t, dir)-before, 19, "adoption is light")
	application := read(t, filepath.Join(dir, "go.mod"))
	run(t, dir, strings.Join(commands(t, root+"/docs/command-line.md", "light")[1:], "\n"))
	run(t, dir, "go build -modfile=kesita.mod -buildvcs=false -ldflags=-w -o kesita tool")
	require.Equal(t, application, read(t, filepath.Join(dir, "go.mod")), "the command line adds nothing")
	return dir
}

func TestShapes_AreAdoptedWithPendingWorkAndSurviveFaults(t *testing.T) {
	t.Parallel()
	dir := buildShapes(t)
	server, err := postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{"max_connections": "400"}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	for name, c := range map[string]struct {
		shape  string
		faults func(shapedApp, *testing.T, *fixture.Database)
	}{
		"AURLOnly":                   {"url", shapedApp.killAndFreeze},
		"ASharedPool":                {"shared", shapedApp.killAndFreeze},
		"GORMWithASecondLogin":       {"gorm", shapedApp.killAndFreeze},
		"ADialerAndTLS":              {"dialer", shapedApp.killAndFreeze},
		"ASharedPoolBehindAPooler":   {"shared", shapedApp.killAndFreeze},
		"ASingleProcessThatRestarts": {"url", shapedApp.restartAlone},
		"ACutConnection":             {"url", shapedApp.cutConnection},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.UnmigratedOn(t, server)
			d.Exec(t, d.OwnerURL, `create table effect (step text, process text); grant all on effect to public`)
			d.Exec(t, d.AdminURL, `grant usage on schema public to public; grant connect on database "`+d.Name+`" to public`)
			a := shapedApp{dir: dir, gates: t.TempDir(), shape: c.shape, url: d.OwnerURL, tablesURL: d.APIURL}
			if strings.HasSuffix(name, "Pooler") {
				a.url = pooler.Start(t, d.OwnerURL, "session", "")
			}
			a.adoptWithPendingWork(t)
			c.faults(a, t, d)
		})
	}
}

type shapedApp struct{ dir, gates, shape, url, tablesURL string }

// shapedProcess is a process of a shapedApp.
type shapedProcess struct {
	*child.Process
	log string
}

func (a shapedApp) start(t *testing.T, program, name string) shapedProcess {
	t.Helper()
	p := shapedProcess{log: filepath.Join(a.gates, name+".log")}
	write(t, p.log, "")
	command := shell(a.dir, "exec ./"+program+" >>'"+p.log+"' 2>&1",
		"SHAPE="+a.shape, "PROCESS="+name, "GATE="+filepath.Join(a.gates, name), "DATABASE_URL="+a.url, "TABLES_URL="+a.tablesURL,
		"KESITA_LOG_FORMAT=json")
	command.SysProcAttr = harness.OwnSession()
	p.Process = child.Start(t, command)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s:\n%s", name, read(t, p.log))
		}
	})
	p.await(t, "ready\n")
	return p
}

func (p shapedProcess) await(t *testing.T, text string) {
	t.Helper()
	harness.Await(t, "the process prints "+text, func() bool { return strings.Contains(read(t, p.log), text) })
}

func (p shapedProcess) exitCode(t *testing.T) int {
	t.Helper()
	harness.Await(t, "the process ends", func() bool { return !p.Running() })
	return p.Wait()
}

func (p shapedProcess) mustStopCleanly(t *testing.T) {
	t.Helper()
	p.Signal(t, syscall.SIGTERM)
	require.Equal(t, coordination.ExitClean, p.exitCode(t))
	p.await(t, `"operation":"executor_shutdown","reason":"lease_released"`)
}

const (
	peerVanished = `"operation":"executor_recovery","reason":"peer_vanished"`
	effects      = `select string_agg(step || ' by ' || process, ', ' order by step, process) from effect`
	// exposed counts the workers that a peer may take over early.
	exposed = `select count(*) from workflow_coordination.executor where phase % 2 = 0 and fenced_pool`
)

// adoptWithPendingWork kills the application without Kesita in the charge of the order "old", and then adopts its database.
func (a shapedApp) adoptWithPendingWork(t *testing.T) {
	t.Helper()
	old := a.start(t, "plain", "old")
	old.await(t, "charging")
	old.Kill()
	require.Contains(t, run(t, a.dir, "./kesita adopt --application shop --yes --assume-stopped", "DATABASE_URL="+a.url), "to their queues: 1")
}

func (a shapedApp) killAndFreeze(t *testing.T, d *fixture.Database) {
	t.Helper()
	o := harness.Watch(t, d)
	killed := a.start(t, "adopted", "killed")
	killed.await(t, "charging")
	write(t, filepath.Join(a.gates, "peer"), "")
	peer := a.start(t, "adopted", "peer")
	o.Await(t, "2", exposed)
	if a.shape == "dialer" {
		require.Equal(t, "true", o.Text(t, `select bool_and(ssl)::text from pg_stat_ssl join pg_stat_activity using (pid)
			where datname = current_database() and application_name like 'kesita:%'`))
	}
	require.Contains(t, run(t, a.dir, "./kesita doctor", "DATABASE_URL="+a.url), "errors 0, warnings 0")
	killed.Kill()
	o.AwaitStatus(t, "SUCCESS", "old")
	require.Equal(t, "1", o.Text(t, `select count(*) from workflow_coordination.executor where vanished = 'gone'`), "the takeover was early")
	peer.await(t, peerVanished)

	frozen := a.start(t, "adopted", "frozen")
	frozen.await(t, "charging")
	frozen.Signal(t, syscall.SIGSTOP)
	// This saves waiting for the lease to expire.
	o.Exec(t, `update workflow_coordination.executor set expires_at = clock_timestamp() where process_id = $1`, frozen.PID())
	o.AwaitStatus(t, "SUCCESS", "frozen")
	write(t, filepath.Join(a.gates, "frozen"), "")
	frozen.Signal(t, syscall.SIGCONT)
	frozen.await(t, "charge: ") // its connection is closed, and a new one is refused
	require.NotContains(t, read(t, frozen.log), "charge: <nil>")
	require.Equal(t, coordination.ExitRestart, frozen.exitCode(t))
	frozen.await(t, `"operation":"workflow_execution","reason":"infrastructure_fault"`)
	require.Equal(t, "charge by peer, charge by peer, reserve by frozen, reserve by old", o.Text(t, effects))
	peer.mustStopCleanly(t)
}

// A process without a peer resumes its order after a restart, and does not wait for its old lease to expire.
func (a shapedApp) restartAlone(t *testing.T, d *fixture.Database) {
	t.Helper()
	o := harness.Watch(t, d)
	killed := a.start(t, "adopted", "killed")
	killed.await(t, "charging")
	o.Await(t, "1", exposed)
	killed.Kill()

	write(t, filepath.Join(a.gates, "restarted"), "")
	restarted := a.start(t, "adopted", "restarted")
	restarted.await(t, peerVanished)
	o.AwaitStatus(t, "SUCCESS", "old")
	require.Equal(t, "charge by restarted, reserve by old", o.Text(t, effects))
}

// A connection that is cut in the middle of a step neither fails the order nor ends the process.
func (a shapedApp) cutConnection(t *testing.T, d *fixture.Database) {
	t.Helper()
	o, blocker := harness.Watch(t, d), harness.Watch(t, d)
	cut := a.start(t, "adopted", "cut")
	cut.await(t, "charging")
	executor := o.Holder(t, "old")

	// The lock holds the charge in its statement until the connection is cut.
	blocker.Exec(t, `begin; lock table effect in share mode`)
	write(t, filepath.Join(a.gates, "cut"), "")
	o.Await(t, "true", `select bool_or(pg_terminate_backend(pid)) from pg_stat_activity
		where application_name = 'kesita:' || $1 and query like 'insert into effect%' and wait_event_type = 'Lock'`, executor)
	harness.Await(t, "the charge begins again", func() bool { return strings.Count(read(t, cut.log), "charging\n") > 1 })
	blocker.Exec(t, `commit`)

	o.AwaitStatus(t, "SUCCESS", "old")
	require.Equal(t, "charge by cut, reserve by old", o.Text(t, effects))
	require.Equal(t, executor, o.Holder(t, "old"))
	cut.mustStopCleanly(t)
}
