package workflowtest

import (
	"net/http"
	"net/http/httptest"

	"github.com/kesita/platform/coordination/workflow"
)

// HTTP returns a client to use in place of app.Worker.HTTP. It opens no connection: handler answers
// every request, whatever its URL. A failed step is retried after the same response statuses as on
// a worker, and obeys Retry-After. The client has no timeout.
func HTTP(handler http.HandlerFunc) *http.Client { return &http.Client{Transport: transport(handler)} }

type transport http.HandlerFunc

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	answered, answer := workflow.Calling(r.Context(), r.URL.Host), httptest.NewRecorder()
	served := r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	defer func() { _ = served.Body.Close() }()
	t(answer, served)
	answered(answer.Code)
	response := answer.Result()
	workflow.ObeyRetryAfter(r.Context(), response)
	return response, nil
}
