//go:build integration

package terraform_test

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/worker/app"
)

// migrationConnections are three sessions of the migration and two of the SDK.
const migrationConnections = 5

// contract is what Terraform must know of a worker. It is written here and read by the worker modules, so that no
// number and no variable is maintained twice.
type contract struct {
	// TimingSeconds is the production profile.
	TimingSeconds map[string]float64 `json:"timing_seconds"`
	// Health are the paths that a worker answers.
	Health map[string]string `json:"health"`
	// RuntimeConnections are those of one replica besides its pools.
	RuntimeConnections int32 `json:"runtime_connections"`
	// MigrationConnections are those of one migration: its session, which waits for those of other replicas, and the pool
	// that the SDK creates its catalog with.
	MigrationConnections int32 `json:"migration_connections"`
	// Settings are the variables that every worker reads. A service's own are inputs of the module.
	Settings map[string]variable `json:"settings"`
}

// variable is one environment variable. Bounds are numbers; those of durations are in seconds.
type variable struct {
	Kind    string   `json:"kind"`
	Default string   `json:"default"`
	Accepts string   `json:"accepts"`
	Least   *float64 `json:"least"`
	Most    *float64 `json:"most"`
}

// `go generate ./test/deployment/terraform` writes the runtime's numbers into modules/shared. Terraform cannot include a file of
// locals, so the Kubernetes module gets a copy of the formulas that use them.
func TestTheModuleKnowsTheRuntime(t *testing.T) {
	t.Parallel()
	current, err := json.MarshalIndent(runtimeContract(t), "", "  ")
	require.NoError(t, err)
	current = append(current, '\n')
	for name, text := range map[string]string{
		shared + "/runtime.json":         string(current),
		kubernetesWorker + "/runtime.tf": read(t, workerService+"/runtime.tf"),
	} {
		if os.Getenv("UPDATE_PAGES") != "" {
			require.NoError(t, os.WriteFile(filepath.Join(source, name), []byte(text), 0o644))
		}
		require.Equal(t, text, read(t, name), "%s is stale: run go generate ./test/deployment/terraform", name)
	}
}

// A path that the runtime does not serve would be probed in vain.
func TestTheRuntimeServesTheProbedPaths(t *testing.T) {
	t.Parallel()
	handler := monitor.NewHealth(event.New(slog.New(slog.DiscardHandler)), time.Second).Handler()
	for probe, path := range healthPaths() {
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		require.NotEqual(t, http.StatusNotFound, answer.Code, "%s: %s", probe, path)
	}
}

func healthPaths() map[string]string {
	return map[string]string{"startup": "/health/startup", "liveness": "/health/live", "readiness": "/health/ready"}
}

func runtimeContract(t *testing.T) contract {
	t.Helper()
	c := contract{
		TimingSeconds:        map[string]float64{},
		Health:               healthPaths(),
		RuntimeConnections:   coordination.Config{JournalConnections: 1}.Connections() - 1,
		MigrationConnections: migrationConnections,
		Settings:             map[string]variable{},
	}
	production := reflect.ValueOf(timing.Production())
	for field := range production.Type().Fields() {
		c.TimingSeconds[snake(field.Name)] = production.FieldByIndex(field.Index).Interface().(time.Duration).Seconds()
	}
	for _, common := range (app.Service{}).Variables() {
		c.Settings[common.Name] = describe(t, common)
	}
	return c
}

func describe(t *testing.T, common app.Variable) variable {
	t.Helper()
	v := variable{Kind: "text", Default: common.Default, Accepts: common.Accepts}
	least, most := common.Min, common.Max
	number := func(text string) *float64 { return new(parse(t, text)) }
	switch {
	case common.Secret:
		v.Kind = "secret"
	case common.Type == reflect.TypeFor[time.Duration]():
		v.Kind = "duration"
		number = func(text string) *float64 {
			duration, err := time.ParseDuration(text)
			require.NoError(t, err)
			return new(duration.Seconds())
		}
	case least != "":
		v.Kind = "integer"
	}
	if least != "" {
		v.Least, v.Most = number(least), number(most)
	}
	return v
}

func parse(t *testing.T, text string) float64 {
	t.Helper()
	number, err := strconv.ParseFloat(text, 64)
	require.NoError(t, err)
	return number
}

var upper = regexp.MustCompile(`([a-z0-9])([A-Z])`)

func snake(name string) string { return strings.ToLower(upper.ReplaceAllString(name, "${1}_${2}")) }
