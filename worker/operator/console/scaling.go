package console

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/reviewed"
)

// pathScaling, followed by a service's name, tells an autoscaler how many workers that service needs.
const pathScaling = "/scaling/"

// demand is the answer, in the form that KEDA's scaler metrics-api reads.
type demand struct {
	Workers int64 `json:"workers"`

	err   error
	ended time.Time
}

// scaling answers 503 if the database cannot be read. An autoscaler then keeps the workers that it has, whereas a 0 would remove them.
func (c *Console) scaling(w http.ResponseWriter, r *http.Request) {
	i := slices.IndexFunc(c.sources, func(s *source) bool { return s.service == r.PathValue("service") })
	if i < 0 {
		http.Error(w, "This console has no such service.", http.StatusNotFound)
		return
	}
	needed := c.sources[i].readDemand(r.Context(), c.options.Every)
	if needed.err != nil {
		http.Error(w, "The service's database cannot be read.", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(needed) // the caller has gone
}

// readDemand is cached like a reading. It does not wait for one, because a reading examines the whole backlog, and so
// is slowest when more workers are needed most.
func (s *source) readDemand(ctx context.Context, every time.Duration) *demand {
	fresh := s.flight.DoChan("demand", func() (any, error) {
		if last := s.lastDemand.Load(); last != nil && time.Since(last.ended) < every {
			return nil, nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timing.Production().Statement) // others wait for it, too
		defer cancel()
		var workers int64
		err := journal.Look(ctx, s.questions, func(tx pgx.Tx) (err error) {
			if err = journal.CheckCatalog(reviewed.ForReading(ctx), tx); err == nil {
				workers, err = journal.NeededWorkers(ctx, tx)
			}
			return err
		})
		s.lastDemand.Store(&demand{Workers: workers, err: err, ended: time.Now()})
		return nil, nil
	})
	select {
	case <-fresh:
		return s.lastDemand.Load()
	case <-ctx.Done():
		return &demand{err: ctx.Err()}
	}
}
