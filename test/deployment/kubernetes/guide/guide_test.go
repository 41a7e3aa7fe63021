//go:build infrastructure

// Package guide_test follows the commands of docs/kubernetes.md in a real cluster, in repositories outside the checkout. make guide runs
// it in the shell of make cluster. See test/deployment/README.md.
package guide_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/kubernetes/cluster"
	"github.com/kesita/platform/test/deployment/release/actions"
)

func TestGuide(t *testing.T) {
	require.NotNil(t, cluster.Find(os.Getenv("KUBECONFIG")), "run this test with make guide")
	environ, partner := publishKesita(t), startPartner(t)
	begin := func(t *testing.T, example, secret string) (*team, *prometheus) {
		t.Parallel()
		p := startPrometheus(t)
		m := newTeam(t, example, slices.Concat(environ, []string{"PROMETHEUS=" + p.url, "PROMETHEUS_FOLDER=" + p.folder}))
		// Each team has its own administrator, whose password it can change. As on a managed server, that is no superuser.
		administer(t, "create role %s_admin login createrole createdb password '%s'", example, os.Getenv("DATABASE_PASSWORD"))
		m.passwords = []string{fmt.Sprintf(`TF_VAR_secrets={"administrator": %q, "%s/%s": %q}`, os.Getenv("DATABASE_PASSWORD"), example, secret, partner.url)}
		return m, p
	}
	t.Run("Service", func(t *testing.T) {
		m, p := begin(t, "invoices", "MAIL_URL")
		m.reachProduction(t, "service", p)
		m.kubectl(t, `exec deployment/invoices-console -- invoices workflows submit --wait remind '"2027-0001"'`)
		require.Equal(t, 1, partner.count("/reminders/2027-0001"))
		t.Run("AnApplyFailsIfItsRolloutIsUndone", m.undoRollout)
	})
	t.Run("Adopted", func(t *testing.T) {
		m, p := begin(t, "shop", "PARTNER_URL")
		m.startDocker(t)
		m.reachProduction(t, "adopted", p)
		s := &shop{team: m, partner: partner, database: connect(t, "shop_production"), first: m.requireReleaseRuns(t)}
		parts.Run(t, s, []parts.Step[*shop]{
			{Name: "TheWorkflowReleasesANewMigration", Run: (*shop).secondRelease},
			{Name: "AnUrgentFixWhoseMigrationFailsStopsWithItsReason", Run: (*shop).failingMigration},
			{Name: "ABrokenReleaseFailsItsApplyAndIsNotPromoted", Run: (*shop).brokenRelease},
			{Name: "ARollbackRestoresTheFirstImage", Run: (*shop).rollBack},
		})
	})
}

// reachProduction follows the guide's steps, with the blocks that have the label kind. It then changes the administrator's password,
// so every later apply has an outdated one.
func (m *team) reachProduction(t *testing.T, kind string, p *prometheus) {
	count := 0
	follow := func(heading string, environ ...string) {
		commands := section(t, heading, kind)
		count += len(commands)
		for i := range commands {
			commands[i] = strings.Replace(commands[i], "kesita init", "kesita init --administrator "+m.name+"_admin", 1)
		}
		m.follow(t, commands, environ...)
	}
	follow("1. Write the deployment")
	require.Contains(t, actions.Read(t, m.folder, "deploy/production/main.tf"), "git::https://"+kesita)
	_, ingress, _ := strings.Cut(textUnder(t, "5. Send your traffic there"), "```hcl\n")
	ingress, _, _ = strings.Cut(ingress, "```")
	actions.Write(t, ingress, m.folder, "deploy/production/ingress.tf")
	m.commit(t)
	require.NotContains(t, actions.Read(t, m.folder, "go.mod"), "terratest")
	most := 12
	if kind == "adopted" {
		m.compile(t)
		most += 2 // the team's own docker build and docker push
	}
	follow("2. Deploy staging", m.passwords...)
	p.reload(t, m.name+"-staging")
	follow("3. Verify staging")
	follow("4. Promote to production", m.passwords...)
	p.reload(t, m.name+"-production")
	m.commit(t)
	require.LessOrEqual(t, count, most, "commands until production runs")

	m.requireReleaseRuns(t)
	m.kubectl(t, "get service "+m.kubectl(t, "get ingress api -o 'jsonpath={..service.name}'"))
	prompt := m.run(t, "terraform -chdir=deploy/production output -raw access")
	require.Contains(t, m.run(t, prompt+" <<<'kesita doctor && kesita version'"), "revision")
	require.Equal(t, m.run(t, "git rev-parse HEAD~"), m.run(t, "jq -r .revision .release/report.json"))
	stored := m.run(t, "terraform -chdir=deploy/production state pull; terraform -chdir=deploy/production show -json plan; git log --patch")
	secrets := strings.Fields(m.kubectl(t, `get secrets -o json | jq -r '.items[].data[] | ., @base64d'`))
	require.Contains(t, secrets, os.Getenv("DATABASE_PASSWORD"))
	require.False(t, slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(stored, secret) }), "the state, the plan or git holds a secret")

	require.Contains(t, m.run(t, promote), "No changes", "a repeated promotion")
	require.Empty(t, m.run(t, "git status --porcelain"))
	administer(t, "alter role %s_admin password '%s'", m.name, rand.Text())
}

const promote = `go tool kesita release promote --registry "$REGISTRY" --key "$KEY"`

// kubectl runs a command in production's namespace.
func (m *team) kubectl(t *testing.T, command string) string {
	return m.run(t, "kubectl --namespace "+m.name+"-production "+command)
}

// requireReleaseRuns requires that all of production runs the one image that its root names, and returns its digest.
func (m *team) requireReleaseRuns(t *testing.T) string {
	digests, err := release.Read(filepath.Join(m.folder, "deploy/production"))
	require.NoError(t, err)
	running := m.kubectl(t, `get pods -o json | jq -r '[.items[] | select(.metadata.deletionTimestamp | not) | .spec.containers[].image] | unique[]'`)
	require.Equal(t, os.Getenv("REGISTRY")+"/"+m.name+"@"+digests[m.name], running)
	return digests[m.name]
}

// crashingWorker lets the migration and the replay check pass.
const crashingWorker = `package main

import "os"

func init() {
	if len(os.Args) == 1 && os.Getenv("KESITA_REPLAY") == "" {
		os.Exit(1)
	}
}
`

// The provider waits for any rollout, and would take the return of the old image for its own success.
func (m *team) undoRollout(t *testing.T) {
	actions.Write(t, crashingWorker, m.folder, "crash.go")
	m.commit(t)
	build, apply := newRelease(t, "service")
	m.follow(t, build)
	said, err := m.try(t, apply+` 2>&1 | while read -r line; do
		echo "$line"
		if [[ -z ${undone:-} && $line == *kubernetes_deployment_v1.this*"Still modifying"* ]]; then
			undone=$(kubectl -n "$PROGRAM-staging" rollout undo "deployment/$PROGRAM-$PROGRAM")
		fi
	done`)
	require.Error(t, err, said)
	require.Contains(t, said, m.name+" does not run")
}

// shop is examples/shop in production.
type shop struct {
	*team
	partner  *partner
	database *pgx.Conn
	// first is the digest of the first release, and released the commit that has promoted the second.
	first, released string
}

func connect(t *testing.T, database string) *pgx.Conn {
	address := url.URL{Scheme: "postgres", User: url.UserPassword("postgres", os.Getenv("DATABASE_PASSWORD")), Host: os.Getenv("DATABASE_HOST"), Path: database}
	conn, err := pgx.Connect(t.Context(), address.String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func administer(t *testing.T, format string, values ...any) {
	_, err := connect(t, "postgres").Exec(t.Context(), fmt.Sprintf(format, values...))
	require.NoError(t, err)
}

func (s *shop) holds(t *testing.T, query string) (answer bool) {
	require.NoError(t, s.database.QueryRow(t.Context(), query).Scan(&answer))
	return answer
}

// The workflow's jobs start from fresh clones, and have none of the passwords.
func (s *shop) secondRelease(t *testing.T) {
	actions.Write(t, "alter table public.shipment add column carrier text;\n", s.folder, "migrations/2_carrier.up.sql")
	actions.Write(t, "insert into public.shipment (order_id, carrier) values ($1, 'post') on conflict do nothing\n", s.folder, "ship.sql")
	s.commit(t)
	s.compile(t)
	github := actions.Open(t, s.folder, s.environ)
	for _, environment := range []string{"staging", "promotion", "production"} {
		github.Secrets[environment] = map[string]string{"KUBECONFIG_FILE": s.run(t, "kubectl config view --flatten"), "DOCKER_CONFIG_FILE": "{}"}
	}
	github.Secrets["promotion"]["KESITA_SIGNING_KEY"] = s.run(t, `cat "$KEY"`)
	github.Run(t, "kesita/build", "main")
	github.Run(t, "kesita/staging", "main")
	github.Run(t, "kesita/promotion", "main")
	require.Equal(t, s.first, s.requireReleaseRuns(t), "a promotion applies nothing")
	s.released = s.run(t, "git merge --quiet --ff-only kesita-release && git rev-parse HEAD")

	s.underTraffic(t, func() { github.Run(t, "kesita/production", "main") })
	require.NotEqual(t, s.first, s.requireReleaseRuns(t))
	require.True(t, s.holds(t, `select exists (select from shipment where carrier = 'post')`))
}

// The release passes its migration and the replay check, and exits when it starts its server.
func (s *shop) brokenRelease(t *testing.T) {
	const workers = `kubectl -n shop-staging get pods -l app.kubernetes.io/component=worker -o json |
		jq -r '.items[] | select(.status.containerStatuses[0].ready and (.metadata.deletionTimestamp | not)) | .metadata.name'`
	old := s.run(t, workers)
	require.Len(t, strings.Fields(old), 2)
	s.run(t, `sed -i 's/":3000"/"no-port"/' main.go`)
	s.run(t, `sed -i '/^module /a start_seconds = 100' deploy/staging/main.tf`) // the default would take five minutes twice
	s.commit(t)
	s.compile(t)
	build, apply := newRelease(t, "adopted")
	s.follow(t, build)
	for _, turn := range []string{"first", "second"} {
		began := time.Now()
		said, err := s.try(t, apply)
		require.Error(t, err, "the %s apply of a release that does not run", turn)
		require.Contains(t, said, "kubernetes_deployment_v1.this", "the %s apply failed, but not at the rollout", turn)
		t.Logf("the %s apply failed after %.0f s", turn, time.Since(began).Seconds())
	}
	said, err := s.try(t, promote)
	require.EqualError(t, err, "exit status 1", said)
	require.Contains(t, said, "evidence-digests")
	require.NoFileExists(t, filepath.Join(s.folder, "deploy/production/plan"))

	s.follow(t, section(t, "If an apply fails"))
	require.Equal(t, old, s.run(t, workers), "the old workers have run throughout")
	require.Empty(t, s.run(t, "git status --porcelain"))
}

// The program stays the same, because the migration is only a file. Its failure leaves golang-migrate's table dirty.
func (s *shop) failingMigration(t *testing.T) {
	const workers = "get pods -l app.kubernetes.io/component=worker -o name"
	old := s.kubectl(t, workers)
	actions.Write(t, "alter table public.parcel add column weight integer;\n", s.folder, "migrations/3_weight.up.sql")
	s.commit(t)
	s.run(t, `docker build --tag "$IMAGE" . && docker push "$IMAGE"`)
	commands := section(t, "An urgent fix")
	apply := len(commands) - 1
	s.follow(t, commands[:apply])
	for _, reason := range []string{`relation "public.parcel" does not exist`, "Dirty database version 3"} {
		said, err := s.try(t, commands[apply])
		require.Error(t, err, said)
		require.Contains(t, strings.Join(strings.Fields(said), " "), reason) // Terraform wraps its errors
	}
	require.Equal(t, old, s.kubectl(t, workers))
	s.run(t, "git restore deploy/production && git revert --no-edit HEAD")
}

func (s *shop) rollBack(t *testing.T) {
	s.underTraffic(t, func() { s.follow(t, section(t, "Roll back"), "COMMIT="+s.released) })
	require.Equal(t, s.first, s.requireReleaseRuns(t))
	require.True(t, s.holds(t, `select exists (select from shipment where carrier is not null)`), "the database keeps the newer schema")
	require.True(t, s.holds(t, `select version = 3 and dirty from schema_migrations`), "the first image's migration would have failed")
}
