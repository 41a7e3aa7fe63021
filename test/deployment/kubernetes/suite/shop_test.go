//go:build infrastructure

package suite_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/verify/request"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// shop is a site that runs examples/shop, an adopted application, with the recorder as its partner.
type shop struct {
	*site
	database *pgxpool.Pool
}

func (c *kubernetes) deployShop(t *testing.T, suffix string) *shop {
	s := &shop{site: c.surround(t, suffix, "shop")}
	s.nodeSelector = c.homeSelector
	s.createLogin(t)
	s.apply(t, "test/deployment/kubernetes/suite/testdata/shop", s.releaseOf("shop"), map[string]any{
		"shop": map[string]any{"environment_variables": map[string]string{"PARTNER_URL": s.url("recorder")}},
	})
	var err error
	s.database, err = pgxpool.New(t.Context(), s.OwnerURL(t, "shop"))
	require.NoError(t, err)
	t.Cleanup(s.database.Close)
	return s
}

// createLogin makes the one login and the database that the application had before it adopted Kesita.
func (s *shop) createLogin(t *testing.T) {
	administrator := url.UserPassword("postgres", s.secret(t, secretKey{s.namespace + "-database-administrator", "password"}))
	server := url.URL{Scheme: "postgres", User: administrator, Host: s.tunnel, Path: "postgres", RawQuery: "sslmode=require"}
	var connection *pgx.Conn
	scenario.Await(t, "the database accepts its administrator", func() bool {
		var err error
		connection, err = pgx.Connect(t.Context(), server.String())
		return err == nil
	})
	defer func() { _ = connection.Close(t.Context()) }()
	password := s.secret(t, secretKey{s.namespace + "-shop-database", "owner"})
	for _, statement := range []string{"create role shop login password '" + password + "'", "create database shop owner shop"} {
		_, err := connection.Exec(t.Context(), statement)
		require.NoError(t, err)
	}
}

// releaseOf returns the release in which the workers run the image of this role.
func (s *shop) releaseOf(role string) release.Digests {
	return release.Digests{"shop": s.digests[role]}
}

// post calls a route of the shop. It tries again, because the API server's proxy may choose a pod that is stopping.
func (s *shop) post(ctx context.Context, route string) (err error) {
	for range 5 {
		if _, err = s.send(ctx, http.MethodPost, s.path("services", s.apps["shop"].Name+":http", "proxy")+route); err == nil {
			break
		}
	}
	return err
}

func (s *shop) order(ctx context.Context) (id string, err error) {
	id = "order-" + strings.ToLower(rand.Text()[:10])
	return id, s.post(ctx, "/orders/"+id)
}

func (s *shop) requireAnOrderIsShipped(t *testing.T) (id string) {
	id, err := s.order(t.Context())
	require.NoError(t, err)
	scenario.RequireSuccess(t, s.database, []string{id})
	require.True(t, scenario.Query[bool](t, s.database, `select exists (select from shipment where order_id = $1)`, id))
	return id
}

func (s *shop) runsAsAFullUser(t *testing.T) {
	require.Equal(t, s.releaseOf("shop"), s.Running(t))
	require.Equal(t, []scenario.Replica{{Ready: true}, {Ready: true}}, s.Replicas(t, "shop"))
	s.requireAnOrderIsShipped(t)
	require.Equal(t, []string{"shop"}, scenario.Query[[]string](t, s.database, `select array(select rolname::text from pg_roles where rolname like 'shop%')`))

	s.startMonitoring(t)
	scenario.Await(t, "the console reports two workers", func() bool {
		found := prometheus[struct{ Result []struct{ Value [2]any } }](t, s.site, "query?query=kesita_service_workers").Result
		return len(found) == 1 && found[0].Value[1] == "2"
	})
	scenario.Await(t, "no alert is pending or firing", func() bool { return len(prometheus[struct{ Alerts []alert }](t, s.site, "alerts").Alerts) == 0 })
	require.Empty(t, s.notifications(t), "normal work raised alerts")
}

// teamVerifies runs what make kubernetes DEPLOYED=1 ROOT=FOLDER runs.
func (s *shop) teamVerifies(t *testing.T) {
	report := s.verifyOwn(t, request.Request{
		Root: s.options.TerraformDir, Workflow: "checkout", Queue: "orders", Input: `{"id": "{id}"}`,
		Alerts: fmt.Sprintf("'%s' get --raw %s", s.program, s.fixture("recorder", "/requests")),
	})
	require.False(t, t.Failed())
	scenario.RequireSignable(t, report, s.options.TerraformDir)

	notified := s.notifications(t)
	at := slices.IndexFunc(notified, func(a alert) bool { return a.Labels["alertname"] == "KesitaExecutorWatchdog" })
	require.GreaterOrEqual(t, at, 0, "the receiver was not notified of a lost worker")
	require.Equal(t, "shop", notified[at].Labels["application"])
	require.Equal(t, runbooks+"/executor_watchdog.md", notified[at].Annotations["runbook_url"])
}
