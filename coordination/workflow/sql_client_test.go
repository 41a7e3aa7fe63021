package workflow_test

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestReadOutcome_GivesASQLClientJSONAndText(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.register = func(rt workflow.Registrar) {
		workflow.Register(rt, "shop.nothing", func(workflow.Context, any) (any, error) { return nil, nil })
	}
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		switch id {
		case "order-7":
			return "", errors.New("no such customer: Zoë")
		case "waits", "cancelled":
			return receive(ctx, "")
		}
		return id, nil
	})
	page, err := os.ReadFile("../../docs/workflows.md")
	require.NoError(t, err)
	example := regexp.MustCompile("(?s)```sql\n(.*?);\n(.*?)```").FindStringSubmatch(string(page))
	_, err = s.api.Exec(t.Context(), strings.Replace(example[1], "acme-shop", fixture.Application, 1))
	require.NoError(t, err)
	s.submit(t, "fine", "waits", "cancelled")
	require.NoError(t, s.client.Submit(t.Context(), s.api, workflow.Request{Queue: queue, Workflow: "shop.nothing", ID: "nil"}))
	require.NoError(t, s.client.Cancel(t.Context(), s.api, "cancelled"))
	s.await(t, "SUCCESS", "fine", "nil")
	s.await(t, "ERROR", "order-7")

	var problem string
	require.NoError(t, s.api.QueryRow(t.Context(), example[2]).Scan(nil, nil, &problem))
	require.Equal(t, "no such customer: Zoë", problem)
	const read = `select concat_ws('|', status, value, error) from workflow_coordination.read_outcome($1)`
	for id, want := range map[string]string{"fine": `SUCCESS|"fine"`, "nil": "SUCCESS|null", "cancelled": "CANCELLED", "nobody": "unknown"} {
		var got string
		require.NoError(t, s.api.QueryRow(t.Context(), read, id).Scan(&got))
		require.Equal(t, want, got)
	}
	require.ErrorIs(t, s.api.QueryRow(t.Context(), read, "waits").Scan(nil), pgx.ErrNoRows)
}
