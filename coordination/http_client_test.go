package coordination_test

import (
	"crypto/tls"
	"errors"
	"io"
	stdlog "log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness/fixture"
)

// Go resends a request by itself on a reused connection, and over HTTP/2.
func TestHTTPClient_ReusesNoConnectionAndOffersNoHTTP2(t *testing.T) {
	t.Parallel()
	c := open(t, config(fixture.Copy(t))).HTTPClient()
	callers := make(chan string, 2)
	plain := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { callers <- r.RemoteAddr }))
	defer plain.Close()
	require.NoError(t, send(t, c, plain.URL, nil))
	require.NoError(t, send(t, c, plain.URL, nil))
	first, second := <-callers, <-callers
	require.NotEqual(t, first, second)

	offered := make(chan []string, 1)
	secure := httptest.NewUnstartedServer(nil)
	secure.Config.ErrorLog = stdlog.New(io.Discard, "", 0)
	secure.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		offered <- hello.SupportedProtos
		return nil, errors.New("only the offer matters")
	}}
	secure.StartTLS()
	defer secure.Close()
	require.Error(t, send(t, c, secure.URL, nil))
	require.NotContains(t, <-offered, "h2")
}

func TestHTTPClient_SendsNothingAfterTheLeaseHasEnded(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	r := launch(t, config(d), func(*worker) {})
	url, hits := server(t)
	expire(t, d, r)
	stopped := make(chan error, 1)
	go func() { <-r.Verdict(); stopped <- r.stop(t.Context()) }() // which ends the request's wait
	require.Error(t, send(t, r.HTTPClient(), url, nil))
	require.ErrorIs(t, <-stopped, coordination.ErrNotClean)
	require.Zero(t, hits.Load())
}
