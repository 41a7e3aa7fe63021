// Package submit remains for programs of the first release, and new applications do not need it. It enqueues workflows from a process
// that is not a worker.
//
// Deprecated: use [workflow.OpenClient], whose client can also follow, message and cancel workflows.
package submit

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/workflow"
)

// Request is [workflow.Request].
type Request = workflow.Request

// ErrNoID is [workflow.ErrRequest]. It matches a request without an ID, and every other invalid request.
var ErrNoID = workflow.ErrRequest

// Client submits work to one application.
type Client struct{ client *workflow.Client }

// Open calls [workflow.OpenClient].
func Open(ctx context.Context, url, application, version string) (*Client, error) {
	client, err := workflow.OpenClient(ctx, url, application, version)
	if err != nil {
		return nil, err
	}
	return &Client{client}, nil
}

// Submit enqueues the request when tx commits; see [workflow.Client.Submit].
func (c *Client) Submit(ctx context.Context, tx pgx.Tx, r Request) error {
	return c.client.Submit(ctx, tx, r)
}

// Close does nothing, because a client keeps no connection open.
func (*Client) Close() error { return nil }
