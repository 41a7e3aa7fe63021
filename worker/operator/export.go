//go:build !kesita_demo

package operator

import (
	"context"

	"github.com/kesita/platform/worker/metrics"
	"github.com/kesita/platform/worker/metrics/otlp"
)

// export sends the console's metrics to the receiver that the OTEL_ variables name, if any, until stop is called.
func export(ctx context.Context, source metrics.Source) (stop func(), err error) {
	_, stop, err = otlp.Export(ctx, source)
	return stop, err
}
