//go:build integration

package bench_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

// arm is one engine with one configuration. Its program takes the commands that arms/main.go describes.
type arm struct {
	name, kind, program string
	environ             []string
	// feed is how a plain DBOS program gets its work; see arms/bare.go. adopted gives it an adopted database instead of a migrated one.
	feed    string
	adopted bool
	// delay is added to each round trip of the workers.
	delay time.Duration
}

func (a arm) isKesita() bool { return a.kind == "steps" || a.kind == "transactions" }

// heldByATimer reports whether the arm's rate is set by its polling interval, and not by the machine.
func (a arm) heldByATimer() bool { return a.kind == "bare" && a.feed == "" || a.kind == "defaults" }

// site is an arm with a new database and its worker processes.
type site struct {
	arm
	workerURL, clientURL string
	admin                *harness.Observer
	workers              []*child.Process
}

func open(t testing.TB, server *postgres.Server, a arm) *site {
	d := &fixture.Database{}
	switch {
	case a.isKesita():
		d = fixture.NewOn(t, server)
	case a.kind == "plain" && !a.adopted:
		d = fixture.NewOn(t, server)
		d.APIURL = d.OwnerURL // the SDK's client writes to the journal itself
	default:
		var login string // no superuser, who is spared the checks of rights
		login, d.AdminURL = postgres.Database(t, server)
		d.WorkerURL = server.URL(login, login, login)
		d.APIURL = d.WorkerURL
		d.Exec(t, d.AdminURL, fmt.Sprintf(`create role %[1]s login password '%[1]s'; alter database %[1]s owner to %[1]s`, login))
		d.Exec(t, d.WorkerURL, `create schema shop; create table shop.orders (id text primary key, writer text, amount integer not null default 0)`)
	}
	s := &site{arm: a, workerURL: d.WorkerURL, clientURL: d.APIURL, admin: harness.Watch(t, &fixture.Database{OwnerURL: d.AdminURL})}
	s.admin.Exec(t, `alter table shop.orders add done timestamptz`)
	if a.adopted {
		_, err := migrate.Adopt(t.Context(), d.WorkerURL, migrate.Adoption{Application: fixture.Application})
		require.NoError(t, err)
	}
	if a.delay > 0 {
		var network *harness.Proxy
		network, s.workerURL = harness.Between(t, s.workerURL)
		network.DelayAnswers(a.delay) // in one direction, because Go's timers are not exact below a millisecond
	}
	return s
}

func build(t testing.TB, folder string) string {
	program := filepath.Join(t.TempDir(), folder)
	out, err := exec.Command("go", "build", "-C", folder, "-ldflags=-s -w", "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// command runs the arm's program as an application, and returns what it printed.
func (s *site) command(t testing.TB, arguments ...string) string {
	client := exec.CommandContext(t.Context(), s.program, arguments...)
	client.Env, client.Stderr = append([]string{"KIND=" + s.kind, "URL=" + s.clientURL}, s.environ...), os.Stderr
	out, err := client.Output()
	require.NoError(t, err, s.name)
	return string(out)
}

// hire starts workers that together run this many workflows at once. They start spread over half a second, as real ones do not poll in step.
func (s *site) hire(t testing.TB, workers, concurrency int) {
	for range workers {
		worker := exec.Command(s.program, "work")
		worker.Stderr = os.Stderr
		worker.Env = append([]string{
			"KIND=" + s.kind, "FEED=" + s.feed, "URL=" + s.workerURL, fmt.Sprint("CONCURRENCY=", concurrency), fmt.Sprint("WORKERS=", workers),
		}, s.environ...)
		s.workers = append(s.workers, child.Start(t, worker))
		last(500 * time.Millisecond / time.Duration(workers))
	}
}

func (s *site) dismiss() {
	for _, worker := range s.workers {
		worker.Kill()
	}
	s.workers = nil
}

// timings are milliseconds, one sample for each workflow: from its submission to its first step and to its result being seen, and from its
// first step to its last.
type timings struct{ start, result, inside samples }

// inTurn runs workflows one after the other. Those before the last count only warm connections and plans up.
func (s *site) inTurn(t testing.TB, workflow string, size, warmUp, count int) (all timings) {
	lines := strings.Split(strings.TrimSpace(s.command(t, "run", workflow, fmt.Sprint(size), fmt.Sprint(warmUp+count))), "\n")
	for _, line := range lines[warmUp:] {
		var id string
		var sent, seen float64
		_, err := fmt.Sscan(line, &id, &sent, &seen)
		require.NoError(t, err, line)
		step := func(n string) float64 {
			return number(t, s.admin, `select extract(epoch from done) * 1e6 from shop.orders where id = $1`, id+"/"+n)
		}
		all.start, all.result = append(all.start, (step("1")-sent)/1000), append(all.result, (seen-sent)/1000)
		all.inside = append(all.inside, (step("3")-step("1"))/1000)
	}
	return all
}

// throughput is workflows a second. cold is measured one second after new workers have begun. warm is measured when they have finished some
// hundred workflows each, because until then PostgreSQL spends much of its time on new sessions, their caches and their plans.
// connections is the average of the workers at the end. server and worker are the seconds of processor time that one workflow cost the
// workers' sessions and the workers themselves.
type throughput struct{ cold, warm, connections, server, worker float64 }

// meter returns a function that tells how many seconds of processor time the processes have used since. One that has ended counts as idle.
func meter(t testing.TB, pids []string) func() float64 {
	before := map[string]float64{}
	for _, pid := range pids {
		before[pid] = processorTime(t, pid)
	}
	return func() (used float64) {
		for pid, then := range before {
			used += max(0, processorTime(t, pid)-then)
		}
		return used
	}
}

// drain measures how fast new workers finish a backlog. Workers that start their own workflows need none.
func (s *site) drain(t testing.TB, backlog, workers, concurrency int) throughput {
	const start, window, warmUp = time.Second, 3 * time.Second, 400
	const finished = `select count(*) from shop.orders where id like '%/3' and done between $1 and $2`
	s.command(t, "fill", fmt.Sprint(backlog))
	s.admin.Exec(t, `analyze`)
	s.hire(t, workers, concurrency)
	defer s.dismiss()
	s.admin.Await(t, "true", `select exists (select from shop.orders)`)
	last(start)
	cold := time.Now()
	for !s.heldByATimer() && number(t, s.admin, finished, time.Time{}, time.Now()) < float64(warmUp*workers) {
		require.Less(t, time.Since(cold), 2*time.Minute, "%s: the workers do not warm up", s.name)
		last(start / 4)
	}
	var pids []string
	for _, worker := range s.workers {
		pids = append(pids, fmt.Sprint(worker.PID()))
	}
	server, worker, warm := meter(t, strings.Fields(s.admin.Text(t, ownSessions))), meter(t, pids), time.Now()
	last(window)
	inServer, inWorker := server(), worker()
	rate := func(from time.Time) float64 {
		return number(t, s.admin, finished, from, from.Add(window)) / window.Seconds()
	}
	r := throughput{cold: rate(cold), warm: rate(warm), connections: float64(len(strings.Fields(s.admin.Text(t, ownSessions)))) / float64(workers)}
	r.server, r.worker = inServer/window.Seconds()/r.warm, inWorker/window.Seconds()/r.warm
	if s.feed != "direct" {
		require.Less(t, number(t, s.admin, finished, time.Time{}, warm.Add(window)), float64(backlog), "%s: the backlog was too small for this machine", s.name)
	}
	fmt.Printf("%s, %d workers, concurrency %d, backlog %d: %.0f a second, at first %.0f\n", s.name, workers, concurrency, backlog, r.warm, r.cold)
	return r
}

// startTemporal starts Temporal's development server on loopback and returns its address, or "" if the command temporal is not installed.
func startTemporal(t testing.TB) string {
	command, err := exec.LookPath("temporal")
	if err != nil {
		return ""
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := listener.Addr().String()
	require.NoError(t, listener.Close())
	_, port, _ := strings.Cut(address, ":")
	server := exec.Command(command, "server", "start-dev", "--headless", "--ip", "127.0.0.1", "--port", port, "--log-level", "error",
		"--db-filename", filepath.Join(settings(t).Dir, "temporal.db"), "--dynamic-config-value", "frontend.enableServerVersionCheck=false")
	server.Env = []string{"TEMPORAL_VERSION_CHECK_DISABLED=1", "HOME=" + t.TempDir()}
	child.Start(t, server)
	harness.Await(t, "Temporal's server", func() bool {
		return exec.Command(command, "operator", "namespace", "describe", "--namespace", "default", "--address", address).Run() == nil
	})
	return address
}
