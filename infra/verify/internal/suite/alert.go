package suite

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Alert has the fields of verify.Alert, which documents them.
type Alert struct{ Name, Namespace, Host string }

// AlertSource reports whether an alert is firing.
type AlertSource func(context.Context, Alert) (firing bool, err error)

func (source AlertSource) ask(ctx context.Context, alert Alert) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return source(ctx, alert)
}

// RequireAnswer requires that the source can be asked, whatever it says.
func (source AlertSource) RequireAnswer(t *testing.T, alert Alert) {
	_, err := source.ask(t.Context(), alert)
	require.NoError(t, err, "the source of alerts does not answer")
}

// Await waits until an alert fires. It asks rarely, because a paging service may limit requests.
func (source AlertSource) Await(t *testing.T, alert Alert) {
	var logged string
	awaitEvery(t, 5*time.Second, fmt.Sprintf("the alert %+v fires; docs/verify.md lists the usual causes", alert), func() bool {
		firing, err := source.ask(t.Context(), alert)
		if err != nil && err.Error() != logged {
			logged = err.Error()
			t.Log(logged)
		}
		return err == nil && firing
	})
}
