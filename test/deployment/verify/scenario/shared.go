//go:build infrastructure

package scenario

import (
	"context"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/parts"
)

// This file has what the repository's suites share with infra/verify.

// RaisesAnAlert is the name of the only step that needs a source of alerts.
const RaisesAnAlert = parts.RaisesAnAlert

// Step is one scenario, for a deployment of the type D.
type Step[D any] = parts.Step[D]

// Replica is the state of one replica of a service.
type Replica = parts.Replica

// Run runs steps as subtests until one fails, and says which have passed.
func Run[D any](t *testing.T, deployment D, steps []Step[D]) map[string]bool {
	return parts.Run(t, deployment, steps)
}

// Await polls a condition, and fails the test if it does not hold in time.
func Await(t *testing.T, what string, holds func() bool) { parts.Await(t, what, holds) }

// Query runs a query that returns one value.
func Query[T any](t *testing.T, database *pgxpool.Pool, sql string, args ...any) T {
	return parts.Query[T](t, database, sql, args...)
}

// UnderLoad runs change while it keeps some workflows unfinished, and returns the IDs of all that it submitted.
func UnderLoad(t *testing.T, database *pgxpool.Pool, submit func(context.Context) (string, error), change func()) []string {
	return parts.UnderLoad(t, database, submit, change)
}

// RequireSuccess waits for workflows to end, and requires that all have succeeded.
func RequireSuccess(t *testing.T, database *pgxpool.Pool, ids []string) {
	parts.RequireSuccess(t, database, ids)
}

// RootOptions returns the options for a Terraform root, whose backend may be configured in backend.hcl.
func RootOptions(folder string) *terraform.Options {
	return parts.WithDefaults(&terraform.Options{TerraformDir: folder})
}

// RequireEmptyPlan requires that an apply would change nothing.
func RequireEmptyPlan(t *testing.T, options *terraform.Options) { parts.RequireEmptyPlan(t, options) }

// WriteReport writes the file that kesita release sign signs.
func WriteReport(t *testing.T, file string, seen release.Evidence) { parts.WriteReport(t, file, seen) }
