//go:build infrastructure

// Package parts lets Kesita's own deployment tests use the internal packages of infra/verify, which Go hides from other folders.
// It exists only under the build tag of those tests, and is not part of the promised API.
package parts

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/infra/verify/internal/cluster"
	"github.com/kesita/platform/infra/verify/internal/containerapps"
	"github.com/kesita/platform/infra/verify/internal/report"
	"github.com/kesita/platform/infra/verify/internal/root"
	"github.com/kesita/platform/infra/verify/internal/subscription"
	"github.com/kesita/platform/infra/verify/internal/suite"
)

//nolint:revive // each type is documented where it is defined
type (
	Alert         = suite.Alert
	AlertSource   = suite.AlertSource
	App           = root.App
	Cluster       = cluster.Staging
	ContainerApps = containerapps.Staging
	Replica       = suite.Replica
	Step[D any]   = suite.Step[D]
	Subscription  = subscription.Subscription
)

// RaisesAnAlert is [suite.RaisesAnAlert].
const RaisesAnAlert = suite.RaisesAnAlert

// Each function is documented where it is defined.
//
//nolint:gochecknoglobals // Go has no aliases for functions
var (
	Await             = suite.Await
	AwaitReplicas     = suite.AwaitReplicas
	OpenCluster       = cluster.Open
	OpenContainerApps = containerapps.Open
	OpenRoot          = root.Open
	OpenSubscription  = subscription.Open
	ReadRoot          = root.Read
	RepositoriesOf    = suite.RepositoriesOf
	RequireEmptyPlan  = root.RequireEmptyPlan
	RequireSuccess    = suite.RequireSuccess
	Scenarios         = suite.Scenarios
	UnderLoad         = suite.UnderLoad
	WithDefaults      = root.WithDefaults
	WriteReport       = report.Write
)

// Query is [suite.Query].
func Query[T any](t *testing.T, database *pgxpool.Pool, sql string, args ...any) T {
	return suite.Query[T](t, database, sql, args...)
}

// Run is [suite.Run].
func Run[D any](t *testing.T, deployment D, steps []Step[D]) (passed map[string]bool) {
	return suite.Run(t, deployment, steps)
}
