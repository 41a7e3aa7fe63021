//go:build integration

package data_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/data"
	"github.com/kesita/platform/test/compat/installation"
	"github.com/kesita/platform/test/harness"
)

func TestUpgrade_KeepsEveryRowAndFinishesAllWork(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Data, upgrade)
	if compat.Thorough() { // each commit takes a minute to build
		compat.ForEach(t, compat.Formats, upgrade)
	}
}

func upgrade(t *testing.T, r compat.Release) {
	old, current := installation.Build(t, r.Tree(t)), installation.Build(t, compat.Checkout(t))
	i := installation.New(t, r.Tree(t), old)
	filled := i.Fill(old)
	shown, rows := show(t, i, old, filled), data.TakeSnapshot(t, i.Server, installation.Services()...)
	wideRights := i.Text(installation.Product, `select has_table_privilege('product_api', 'dbos.workflow_status', 'insert')::text`)

	i.Must(current, "owner", "migrate")
	i.Must(current, "owner", "migrate")
	r.Refuse(t, compat.Data, rows.Losses(t))
	require.Equal(t, wideRights, i.Text(installation.Product, `select legacy_rights::text from workflow_coordination.application`))
	requireShapeOfANewDatabase(t, i.Server, current, installation.Services()...)
	for _, service := range installation.Services() {
		for _, login := range installation.Logins() {
			require.NoError(t, i.Connect(i.LoginURL(service, login)).Ping(t.Context()))
		}
	}
	stepsByHand(t, i, current)
	require.Equal(t, shown, show(t, i, current, filled))
	require.ElementsMatch(t, []string{filled.Quarantined.Task.Workflow, filled.Quarantined.Job.Workflow}, i.Settled(current))

	i.StartWorkers(current)
	require.NoError(t, i.FinishWork(current, filled.Queued))
	if filled.Waiting.ID != "" {
		require.NoError(t, i.Answer(current, filled.Waiting))
	}
	i.Must(current, "reader", "quarantine", "retry", "--yes", filled.Quarantined.Task.Workflow)
	i.Must(current, "reader", "quarantine", "retry", "--yes", filled.Quarantined.Job.Workflow)
	require.NoError(t, i.FinishWork(current, filled.Quarantined))
	require.NoError(t, i.FinishWork(current, filled.Interrupted))
	require.NoError(t, i.FinishTask(current, filled.Requesting, "gravel"))
	require.NoError(t, i.FinishWork(current, filled.Finished))
	awaitNoErrors(t, i, current)
}

// stepsByHand are those of docs/upgrade.md for a release without keys and epochs. No later release may need any.
func stepsByHand(t *testing.T, i *installation.Installation, current installation.Programs) {
	if i.Key != "" {
		return
	}
	i.Exec("ledger", compat.Checkout(t).Read(t, "worker/product/ledger/sql/upgrade.sql"))
	i.GrantKey(current)
}

// awaitNoErrors waits until doctor finds at most warnings. One is expected after an upgrade from a release whose API had wider rights.
func awaitNoErrors(t *testing.T, i *installation.Installation, p installation.Programs) {
	const warnings = 1
	var last installation.Result
	defer func() { t.Log(last.Stdout, last.Stderr) }()
	harness.Await(t, "doctor finds no error", func() bool {
		last = i.Kesita(p, "reader", "doctor")
		return last.Status == 0 || last.Status == warnings
	})
}

// view is what users see of finished work, in the keys that every release prints.
type view struct {
	Task struct {
		State, Summary string
		Finished       string `json:"finished_at"`
	}
	Job struct {
		State                      string
		Indexed, Refused, Passages int
		Faults                     []struct{ URI, Code string }
	}
	Searches map[string]search
}

type search struct {
	Hits []struct {
		URI, Title string
		Passage    any
	}
}

func show(t *testing.T, i *installation.Installation, p installation.Programs, filled installation.Filled) view {
	v := view{Searches: map[string]search{}}
	require.NoError(t, i.Decode(&v.Task, p, "api", "task", "status", "--tenant", installation.Tenant, filled.Finished.Task.ID))
	require.NoError(t, i.Decode(&v.Job, p, "api", "corpus", "status", filled.Mixed.ID))
	require.Len(t, v.Job.Faults, 1)
	for _, query := range []string{"granite", "barge passed", `"divers inspect"`, "gate or toll", "lock -divers", "Kähne", "café", "office@canal.example", "v3.1.4"} {
		var found search
		require.NoError(t, i.Decode(&found, p, "api", append([]string{"corpus", "search", "--"}, strings.Fields(query)...)...))
		require.NotEmpty(t, found.Hits, query)
		v.Searches[query] = found
	}
	return v
}
