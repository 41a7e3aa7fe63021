// Package prestop is the target of a Kubernetes preStop hook.
//
// Kubernetes sends SIGTERM at the same time as it begins to take a pod out of its Services, so a
// server that stops at once refuses the requests that are still routed to it. A hook delays the
// signal. It has to be an HTTP request: the images have no shell, and Terraform's provider cannot
// write a hook that only sleeps.
package prestop

import (
	"net/http"
	"time"
)

// Path is where workers and the console serve [Pause].
const Path = "/health/pause"

// Pause returns a handler that answers after pause. It changes nothing, so it needs no authentication.
func Pause(pause time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(pause):
			w.WriteHeader(http.StatusOK)
		case <-r.Context().Done():
		}
	}
}
