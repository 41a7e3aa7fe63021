//go:build infrastructure

package guide_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
)

// partner stands for the shop's partner and for the mail API of the invoices. It counts the requests to each path.
type partner struct {
	url   string
	mu    sync.Mutex
	calls map[string]int
}

// startPartner listens on the address at which the pods reach the cluster's control plane.
func startPartner(t *testing.T) *partner {
	route, err := net.Dial("tcp", net.JoinHostPort(os.Getenv("DATABASE_HOST"), "5432"))
	require.NoError(t, err)
	host, _, _ := net.SplitHostPort(route.LocalAddr().String())
	require.NoError(t, route.Close())
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(t, err)
	p := &partner{calls: map[string]int{}}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: p}}
	server.Start()
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func (p *partner) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	p.calls[r.URL.Path]++
	p.mu.Unlock()
	if !strings.HasPrefix(r.URL.Path, "/shipments/") {
		<-time.After(3 * time.Second) // so that a fault or a deploy finds steps that are running
	}
}

func (p *partner) count(path string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls[path]
}

// underTraffic places a backlog of orders in production, and one more each second while change runs. Every request must be answered, and
// every order must succeed with one charge and one shipment.
func (s *shop) underTraffic(t *testing.T, change func()) {
	const backlog, most = 20, 1800
	address := s.kubectl(t, `get service shop-shop -o 'jsonpath={.spec.clusterIP}:{.spec.ports[0].port}'`)
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	var orders, failures []string
	var customers sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	customers.Go(func() {
		for next := time.Tick(time.Second); ctx.Err() == nil && len(orders) < most; {
			id := rand.Text()
			if response, err := client.Post("http://"+address+"/orders/"+id, "", nil); err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
				failures = append(failures, fmt.Sprint(response, err))
			}
			if orders = append(orders, id); len(orders) > backlog {
				<-next
			}
		}
	})
	change()
	stop()
	customers.Wait()
	require.Empty(t, failures)
	harness.Await(t, "all orders have succeeded", func() bool {
		return s.holds(t, `select bool_and(status = 'SUCCESS') from dbos.workflow_status where name = 'checkout'`)
	})
	for _, id := range orders {
		require.Equal(t, 1, s.partner.count("/charges/"+id), "charges for %s", id)
		require.Equal(t, 1, s.partner.count("/shipments/"+id), "shipments of %s", id)
	}
	t.Logf("each of %d orders was charged and shipped once", len(orders))
}
