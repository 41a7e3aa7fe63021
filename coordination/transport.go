package coordination

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/workflow"
)

// HTTPClient returns a new client for the calls that workflow code makes to other systems. It confirms
// the lease before each request, as [Runtime.Transport] describes, and never resends a request by
// itself: each one gets a connection of its own, and uses HTTP/1.1. Like http.DefaultClient, it obeys
// the proxy variables, and has no Timeout until you set one.
func (r *Runtime) HTTPClient() *http.Client {
	t := r.config.Timing
	once := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: t.Connect, KeepAlive: t.SilentPeer}).DialContext,
		TLSHandshakeTimeout: t.Connect, DisableKeepAlives: true, Protocols: new(http.Protocols),
	}
	once.Protocols.SetHTTP1(true)
	return &http.Client{Transport: r.Transport(once)}
}

// Transport wraps next so that the database confirms the lease before each request, including
// redirects. The fence protects only the database, so workflow code should send all its HTTP
// requests through this transport. While the database is unreachable, a request waits, as in
// [Runtime.ConfirmLease].
//
// A request that was sent just before the lease ended may be sent again by the next worker. Give
// requests an Idempotency-Key header, which also decides how a takeover treats them:
//
//   - A request with the header does not delay a takeover. If the worker loses its database
//     sessions before the response arrives, the request is cancelled, and a step that returns that
//     error is retried.
//   - A request without it, other than GET or HEAD, disables early takeover until its response body
//     is closed. If the worker dies meanwhile, its peers wait for the lease to expire.
//
// Use [Runtime.HTTPClient] unless you need a transport of your own. next must not be nil, and must send
// each request only once. An http.Transport does so if DisableKeepAlives is set and its Protocols
// allow only HTTP/1. Otherwise it silently resends a request when a reused connection fails or an
// HTTP/2 server refuses the stream, without a new check of the lease.
func (r *Runtime) Transport(next http.RoundTripper) http.RoundTripper {
	if r.Replaying() {
		return refusingTransport{r}
	}
	return confirmingTransport{r.confirmRequest, cutOffTransport{r.lease, next, r.runs.noteFault}}
}

// ConfirmLease returns nil once the database confirms that at least Timing.OutboundMinimum (25 s)
// of the lease is left. Call it before each call to another system that does not go through
// [Runtime.Transport]. Pass the context of that call, and cancel it when the call has ended: early
// takeover of this worker is disabled until then.
//
// While the database is unreachable, or too little of the lease is left, ConfirmLease waits and
// asks again. If the lease is lost, it trips the watchdog, which ends the process.
//
// It returns an error only when ctx is cancelled, the step's budget is used up, another run
// continues the workflow, or the Runtime shuts down. If ctx passes a deadline of its own, that error is returned only once the lease is
// confirmed. Otherwise the caller would mistake a database outage for a timeout of the other
// system.
func (r *Runtime) ConfirmLease(ctx context.Context) error {
	if r.Replaying() {
		_ = r.runs.fenceOf(ctx) // tells a replay that its code has tried
		runfence.NoteRefusal()
		return ErrReplaying
	}
	check, end := r.beginCall()
	context.AfterFunc(ctx, end)
	return r.confirm(ctx, check)
}

// confirmRequest is ConfirmLease for an HTTP request. The caller must call answered when the
// request has ended.
func (r *Runtime) confirmRequest(request *http.Request) (answered func(), err error) {
	if request.Method == http.MethodGet || request.Method == http.MethodHead || request.Header.Get("Idempotency-Key") != "" {
		return func() {}, r.confirm(request.Context(), r.lease.Check)
	}
	check, end := r.beginCall()
	return end, r.confirm(request.Context(), check)
}

func (r *Runtime) confirm(ctx context.Context, check func(context.Context) (time.Duration, error)) (failed error) {
	over, waited := ctx.Done(), false
	defer func() {
		if failed != nil && waited {
			r.runs.noteFault(ctx, errUnconfirmed)
		}
	}()
	for {
		left, err := check(context.WithoutCancel(ctx))
		switch {
		case r.runs.fenceOf(ctx).Ended(), r.fence.Barred():
			r.runs.noteRefusal(ctx)
			runfence.NoteRefusal()
			return runfence.ErrEnded
		case err == nil && left >= r.config.Timing.OutboundMinimum():
			return ctx.Err()
		case pgerr.Of(err) == pgerr.Fenced:
			r.watchdog.Trip(event.LeaseLost)
		}
		waited = true
		again := time.NewTimer(r.config.Timing.LeaseCheckRetry)
		select {
		case <-over:
			if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
				again.Stop()
				return ctx.Err()
			}
			over = nil
		case <-r.sdk.Done():
			again.Stop()
			return r.sdk.Err()
		case <-again.C:
		}
	}
}

// errUnconfirmed is the fault of a call whose context ended while it was waiting for the lease.
var errUnconfirmed = errors.New("the lease was not confirmed in time")

// confirmingTransport sends a request through next once confirm has allowed it.
type confirmingTransport struct {
	confirm func(*http.Request) (answered func(), err error)
	next    http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t confirmingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	end, err := t.confirm(r)
	if err != nil {
		end()
		if r.Body != nil {
			_ = r.Body.Close() // the contract of RoundTripper
		}
		return nil, fmt.Errorf("confirm lease before sending: %w", err)
	}
	answered := workflow.Calling(r.Context(), r.URL.Host)
	response, err := t.next.RoundTrip(r)
	if err != nil {
		answered(0)
		end()
		return nil, err
	}
	answered(response.StatusCode)
	workflow.ObeyRetryAfter(r.Context(), response)
	return atClose(response, end), nil
}

// cutOffTransport cancels a request with an idempotency key when the worker loses its database
// sessions, before a peer may take over and repeat the request.
type cutOffTransport struct {
	lease  *lease.Lease
	next   http.RoundTripper
	cutOff func(ctx context.Context, err error)
}

// RoundTrip implements http.RoundTripper.
func (t cutOffTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Idempotency-Key") == "" {
		return t.next.RoundTrip(r)
	}
	call, answered, end := t.lease.WhileConnected(r.Context())
	response, err := t.next.RoundTrip(r.WithContext(call))
	answered()
	if errors.Is(context.Cause(call), lease.ErrCutOff) {
		if err == nil {
			_ = response.Body.Close() // its context is cancelled, so it cannot be read
		}
		err = &pgerr.ConnectionError{Err: lease.ErrCutOff}
		t.cutOff(r.Context(), err)
	}
	if err != nil {
		end()
		return nil, err
	}
	return atClose(response, end), nil
}

func atClose(response *http.Response, end func()) *http.Response {
	if response.StatusCode != http.StatusSwitchingProtocols { // that body must remain an io.ReadWriteCloser
		response.Body = notifyingBody{response.Body, end}
	}
	return response
}

// notifyingBody is a response body that calls end when it is closed. The call counts as open until
// then, because the other system may still be working while it sends the body.
type notifyingBody struct {
	io.ReadCloser
	end func()
}

// Close implements io.Closer.
func (e notifyingBody) Close() error {
	defer e.end()
	return e.ReadCloser.Close()
}

// CloseIdleConnections forwards http.Client.CloseIdleConnections to the wrapped transport.
func (t confirmingTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.next}).CloseIdleConnections()
}

// CloseIdleConnections forwards the call to the wrapped transport.
func (t cutOffTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.next}).CloseIdleConnections()
}

// refusingTransport is the transport of a process that only checks.
type refusingTransport struct{ r *Runtime }

// RoundTrip implements http.RoundTripper.
func (t refusingTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body != nil {
		_ = request.Body.Close() // the contract of RoundTripper
	}
	return nil, t.r.ConfirmLease(request.Context())
}
