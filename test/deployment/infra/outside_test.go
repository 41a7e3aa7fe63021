//go:build infrastructure

package infra_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/console"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/worker/product/contract"
)

// Where the corpus workers find pages, and where the person on call is.
const (
	libraryName = "library.internal.example:8091"
	pagerName   = "pager.example.com"
)

// gate lets requests pass or holds them.
type gate struct {
	mu   sync.Mutex
	open chan struct{}
	now  int
	most int
}

func newGate() *gate {
	g := &gate{open: make(chan struct{})}
	close(g.open)
	return g
}

// hold holds requests from now on; the answer lets them pass.
func (g *gate) hold() (release func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	closed := make(chan struct{})
	g.open = closed
	return sync.OnceFunc(func() { close(closed) })
}

// pass returns when the gate is open or the caller is gone; false: it is gone.
func (g *gate) pass(ctx context.Context) bool {
	g.mu.Lock()
	open := g.open
	g.mu.Unlock()
	select {
	case <-open:
		return true
	case <-ctx.Done():
		return false
	}
}

// enter counts who is inside until the answer is called.
func (g *gate) enter() (leave func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.now++
	g.most = max(g.most, g.now)
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.now--
	}
}

func (g *gate) inside() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now
}

// peak is how many were inside at most since the last call.
func (g *gate) peak() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	most := g.most
	g.most = g.now
	return most
}

// provision is the summary provider: the real one behind a gate.
type provision struct {
	*gate
	address string
	journal *child.Buffer
	delay   atomic.Int64
}

// slow makes each answer take as long.
func (p *provision) slow(delay time.Duration) { p.delay.Store(int64(delay)) }

func newProvider(t *testing.T) *provision {
	t.Helper()
	p := &provision{gate: newGate(), journal: &child.Buffer{}}
	const enough = 1 << 20
	behind, err := server.New(server.Config{
		Limits:  server.Limits{BodyBytes: enough, Concurrent: 100, Receipts: enough, RetryAfter: time.Second},
		Journal: p.journal,
	})
	require.NoError(t, err)
	p.address = listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == contract.PathSummaries {
			body, err := io.ReadAll(r.Body) // only then the server notices a caller that is gone
			if err != nil {
				return
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
			defer p.enter()()
			late := time.NewTimer(time.Duration(p.delay.Load()))
			defer late.Stop()
			if !p.pass(r.Context()) {
				return
			}
			select {
			case <-late.C:
			case <-r.Context().Done():
				return
			}
		}
		behind.ServeHTTP(w, r)
	}))
	return p
}

// executions are how often each key was executed.
func (p *provision) executions(t *testing.T) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for line := range strings.Lines(p.journal.String()) {
		var entry server.JournalEntry
		require.NoError(t, json.Unmarshal([]byte(line), &entry))
		if entry.Event == "executed" {
			counts[entry.Key]++
		}
	}
	return counts
}

// library has a page of any name, behind a gate.
type library struct {
	*gate
	// name is how workers call it.
	address, name string
}

func newLibrary(t *testing.T) *library {
	t.Helper()
	l := &library{gate: newGate(), name: libraryName}
	l.address = listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer l.enter()()
		if !l.pass(r.Context()) {
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprintf(w, "The page %s is about lighthouses and their keepers.\n", r.URL.Path) // a caller that is gone asks again
	}))
	return l
}

// pager is what the on-call action group calls.
type pager struct {
	address string
	mu      sync.Mutex
	calls   []page
}

// page is one call in the common alert schema, and all of its text.
type page struct {
	SchemaID string `json:"schemaId"`
	Data     struct {
		Essentials struct {
			AlertRule        string `json:"alertRule"`
			Severity         string `json:"severity"`
			MonitorCondition string `json:"monitorCondition"`
		} `json:"essentials"`
		CustomProperties struct {
			Alert   string `json:"alert"`
			Runbook string `json:"runbook"`
		} `json:"customProperties"`
		AlertContext struct {
			Condition struct {
				AllOf []struct {
					Dimensions []struct {
						Name  string `json:"name"`
						Value string `json:"value"`
					} `json:"dimensions"`
				} `json:"allOf"`
			} `json:"condition"`
		} `json:"alertContext"`
	} `json:"data"`
	text string
}

func newPager(t *testing.T, cloud *azure.Cloud) *pager {
	t.Helper()
	p := &pager{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, err := io.ReadAll(r.Body)
		var call page
		if err != nil || json.Unmarshal(text, &call) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		call.text = string(text)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.calls = append(p.calls, call)
	}))
	certificate, key, err := cloud.Certificate(pagerName)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(certificate, key)
	require.NoError(t, err)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)
	p.address = server.Listener.Addr().String()
	cloud.Expose(pagerName+":443", p.address)
	return p
}

// subscribe adds the pager to the action group that was there before.
func (p *pager) subscribe(ctx context.Context, s *site) error {
	return p.join(ctx, s.Cloud, s.OnCall())
}

// join adds the pager to an action group.
func (*pager) join(ctx context.Context, cloud *azure.Cloud, group string) error {
	return cloud.Patch(ctx, group, arm.Document{"properties": map[string]any{
		"enabled": true,
		"webhookReceivers": []any{map[string]any{
			"name": "pager", "serviceUri": "https://" + pagerName + "/alerts", "useCommonAlertSchema": true,
		}},
	}})
}

// fired are the calls of an alert that fired, and that hold all of the texts; "" are those of all alerts.
func (p *pager) fired(alert string, texts ...string) []page {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.calls), func(call page) bool {
		return call.Data.Essentials.MonitorCondition != "Fired" || alert != "" && call.Data.CustomProperties.Alert != alert ||
			slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(call.text, text) })
	})
}

// entry is a console line of a worker.
type entry struct {
	console.Entry
	Level      string `json:"level"`
	Operation  string `json:"operation"`
	Reason     string `json:"reason"`
	ExecutorID string `json:"executor_id"`
	WorkflowID string `json:"workflow_id"`
}

func parse(line console.Entry) entry {
	one := entry{Entry: line}
	_ = json.Unmarshal([]byte(line.Text), &one) // what is no JSON has no operation
	return one
}

// holds looks for texts among the replica's name, operation, reason and workflow.
func (e entry) holds(texts []string) bool {
	for _, text := range texts {
		if !slices.Contains([]string{e.Replica, e.Operation, e.Reason, e.WorkflowID, e.ExecutorID, e.Revision}, text) {
			return false
		}
	}
	return true
}
