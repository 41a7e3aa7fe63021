//go:build kesita_demo

package operator

import (
	"context"
	"fmt"
	"os"

	"github.com/kesita/platform/worker/metrics"
)

// export refuses the variables that ask for an export of metrics. The demo leaves the exporters out, because they are slow to compile.
func export(context.Context, metrics.Source) (stop func(), err error) {
	for _, name := range []string{"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", "OTEL_METRICS_EXPORTER"} {
		if value := os.Getenv(name); value != "" && value != "none" {
			return nil, fmt.Errorf("%s is set, but the demo is built without the OTLP exporters; unset it, or use cmd/kesita", name)
		}
	}
	return func() {}, nil
}
