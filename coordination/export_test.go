package coordination

import (
	"context"
	"net/http"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// Errors that only tests need to distinguish.
var (
	ErrSDK      = errSDK
	ErrOverride = errOverride
)

// CheckLease asks the database once.
func (r *Runtime) CheckLease(ctx context.Context) (left time.Duration, err error) {
	return r.lease.Check(ctx)
}

// Confirmed returns a Runtime's transport with the check of the lease replaced by confirm.
func Confirmed(confirm func(ctx context.Context) error, next http.RoundTripper) http.RoundTripper {
	return confirmingTransport{func(r *http.Request) (func(), error) { return func() {}, confirm(r.Context()) }, next}
}

// SDK returns the SDK's root context.
func (r *Runtime) SDK() dbos.Context { return r.sdk }

// ResetPools closes the connections of the Runtime's own pools.
func (r *Runtime) ResetPools() {
	r.sdkPool.Reset()
	r.control.Reset()
}

// RemembersRunOf reports whether the fence still has a run of the workflow.
func (r *Runtime) RemembersRunOf(workflowID string) bool { return r.fence.Latest(workflowID) != nil }

// SDKIsShuttingDown reports whether a stop has got as far as the SDK, which then waits for the steps.
func (r *Runtime) SDKIsShuttingDown() bool { return r.sdk.Err() != nil }
