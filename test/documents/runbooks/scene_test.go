//go:build integration

package runbooks_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// haste is how much faster than production the workers are.
const haste = 5

// order is the workflow that most scenes are about.
const order = "order/7"

// scene is a service in trouble, and what the person on call has at hand.
type scene struct {
	d       *fixture.Database
	o       *harness.Observer
	workers []replica
	// environment is what the commands see, postgres the folder of psql.
	environment map[string]string
	postgres    string
	// names are what differs between two runs, and what the page says instead.
	names [][2]string
	// acts are what happens at a stage of the page.
	acts map[string]func()
	// since hides earlier lines, later is how long after the last line somebody looks.
	since time.Time
	later time.Duration
	// lastScrape is what the only worker served before it exited, for a rule that combines that with the end of its lease.
	lastScrape operations.Series
}

// replica is one of its processes: a replica that starts again has several.
type replica struct {
	*harness.Worker
	name string
}

// shop is the fixture's service with nobody running, and the logins of an operator.
func shop(t *testing.T) *scene {
	t.Helper()
	d := fixture.Copy(t)
	prefix := strings.TrimSuffix(d.Worker.Name, "_worker")
	return &scene{
		d: d, o: harness.Watch(t, d), postgres: d.Server.BinDir(),
		environment: map[string]string{
			"DATABASE_URL": d.ReaderURL, "WORKER_DATABASE_URL": d.WorkerURL, "OPERATOR_DATABASE_URL": d.OwnerURL, "WORKFLOW": order,
		},
		names: [][2]string{{d.Name, "shop"}, {prefix, "shop"}},
		acts:  map[string]func(){},
	}
}

// start starts ready workers, each a replica of its own.
func (s *scene) start(t *testing.T, count int) {
	t.Helper()
	for range count {
		s.add(t, fmt.Sprint("replica-", len(s.workers)+1))
	}
	for _, w := range s.workers[len(s.workers)-count:] {
		w.AwaitReady(t)
	}
}

// add starts a worker of a replica without waiting for it.
func (s *scene) add(t *testing.T, name string, more ...string) *harness.Worker {
	t.Helper()
	w := harness.Start(t, harness.Environment(s.d, append([]string{fmt.Sprint("TIMING=", 1./haste)}, more...)...))
	s.workers = append(s.workers, replica{w, name})
	return w
}

// submit sends the order before anybody runs, as if it had lost workers before.
func (s *scene) submit(t *testing.T, workflow string, lost int) {
	t.Helper()
	harness.Submit(t, s.d, "orders", workflow, order)
	s.o.Exec(t, `update dbos.workflow_status set recovery_attempts = $2 where workflow_uuid = $1`, order, lost)
}

// owner waits until somebody ships the order, and returns who does and who does not.
func (s *scene) owner(t *testing.T) (owner, other *harness.Worker) {
	t.Helper()
	s.o.AwaitOrder(t, "run/"+order+"/ship")
	executor, _, _ := strings.Cut(s.o.Order(t, "run/"+order+"/ship"), "/")
	for _, w := range s.workers {
		if line, ok := w.Find("executor_startup", "started"); ok && line.ExecutorID == executor {
			owner = w.Worker
		} else if w.Running() {
			other = w.Worker
		}
	}
	require.NotNil(t, owner)
	return owner, other
}

// count is how many lines of an operation with a reason all replicas wrote.
func (s *scene) count(operation, reason string) (n int) {
	for _, w := range s.workers {
		for _, line := range w.Lines() {
			if line.Operation == operation && line.Reason == reason {
				n++
			}
		}
	}
	return n
}

// stamp is when a line was written; zero for what is no line of a worker.
func stamp(text string) time.Time {
	var line struct{ Time time.Time }
	if json.Unmarshal([]byte(text), &line) != nil {
		return time.Time{}
	}
	return line.Time
}

// misled is a URL with another password.
func misled(t *testing.T, address string) string {
	t.Helper()
	u, err := url.Parse(address)
	require.NoError(t, err)
	u.User = url.UserPassword(u.User.Username(), "wrong")
	return u.String()
}
