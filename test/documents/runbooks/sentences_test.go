//go:build integration

package runbooks_test

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/test/harness/postgres"
)

// remedy is what runbooks advise in a sentence, for another case than the one that their blocks show.
type remedy struct {
	pages, commands []string
	// try stages the case, types the commands, and requires that they helped.
	try func(t *testing.T, commands []string)
}

func remedies() map[string]remedy {
	discard := []string{`kesita quarantine discard "$WORKFLOW" --yes`}
	return map[string]remedy{
		"StrandedWork":      {[]string{"version_stranded"}, discard, discarded(stranded)},
		"QuarantinedWork":   {[]string{"workflow_recovery_exhausted"}, discard, discarded(poisoned)},
		"UnsettledWork":     {[]string{"workflow_recovery_settlement"}, discard, discarded(unsettled)},
		"ALockedLease":      {[]string{"work_stuck"}, []string{`kesita executors revoke "$EXECUTOR"`, "kesita sessions end 4711"}, lockedLease},
		"WorkWithoutAnID":   {[]string{"work_stuck"}, []string{"kesita quarantine discard --without-id --yes"}, withoutID},
		"AnOwnerThatIsGone": {[]string{"work_stuck"}, []string{"kesita executors adopt local --yes"}, ownedByLocal},
		"AnEarlyEnd":        {[]string{"workflow_parked"}, []string{`kesita quarantine retry "$WORKFLOW" --yes`}, endsEarly},
		"WhatIsMissing": {
			[]string{"executor_startup", "observation_stalled", "workflow_recovery_settlement"}, []string{"kesita migrate"}, missingParts,
		},
	}
}

func TestEveryCommandInASentenceOfARunbookHelps(t *testing.T) {
	t.Parallel()
	tried := map[string][]string{}
	for _, r := range remedies() {
		for _, page := range r.pages {
			tried[page] = append(tried[page], r.commands...)
		}
	}
	for page := range scenes() {
		require.ElementsMatch(t, advised(t, page), tried[page], "%s: each command needs a remedy in this file", page)
	}
	for name, r := range remedies() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r.try(t, r.commands)
		})
	}
}

// advised are the commands in the sentences of a page, but for the three that only look, which the blocks run.
func advised(t *testing.T, page string) (commands []string) {
	t.Helper()
	content, _ := read(t, page)
	for _, span := range regexp.MustCompile("`(kesita [^`]+)`").FindAllStringSubmatch(content, -1) {
		if !slices.Contains([]string{"kesita doctor", "kesita explain", "kesita versions"}, span[1]) {
			commands = append(commands, span[1])
		}
	}
	return commands
}

// must runs a command that has to succeed.
func (s *scene) must(t *testing.T, command string) {
	t.Helper()
	said, status := s.command(t, command)
	require.Empty(t, status, "%s: %s", command, said)
}

// cures requires that the doctor finds something before the command, and nothing once the workers have done what follows from it.
func (s *scene) cures(t *testing.T, command string) {
	t.Helper()
	said, status := s.command(t, "kesita doctor")
	require.Contains(t, []string{"1", "2"}, status, said)
	s.must(t, command)
	harness.Await(t, "the doctor finds nothing", func() bool {
		_, status = s.command(t, "kesita doctor")
		return status == ""
	})
}

func discarded(stage func(*testing.T) *scene) func(*testing.T, []string) {
	return func(t *testing.T, commands []string) {
		s := stage(t)
		s.cures(t, commands[0])
		require.Equal(t, "discarded", s.o.Text(t, `select reason from workflow_coordination.set_aside where workflow_id = $1`, order))
	}
}

// lockedLease: a forgotten transaction holds the lease of a killed worker, so nobody can take its work over.
func lockedLease(t *testing.T, commands []string) {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.start(t, 2)
	owner, _ := s.owner(t)
	line, _ := owner.Find("executor_startup", "started")
	s.environment["EXECUTOR"] = line.ExecutorID
	owner.Kill(t)
	holder := s.d.Connect(t, s.d.OwnerURL)
	_, err := holder.Exec(t.Context(), `begin; select from workflow_coordination.executor where executor_id = '`+line.ExecutorID+`' for update`)
	require.NoError(t, err)
	s.o.Await(t, "true", `select expires_at < clock_timestamp() from workflow_coordination.executor where executor_id = $1::uuid`, line.ExecutorID)

	session := fmt.Sprint(holder.PgConn().PID())
	said, status := s.command(t, commands[0])
	require.NotEmpty(t, status, said)
	require.Regexp(t, `\b`+session+`\b`, said, "it names the session")
	s.must(t, regexp.MustCompile(`\d+`).ReplaceAllString(commands[1], session))
	s.o.Open(t, order)
	s.o.AwaitStatus(t, "SUCCESS", order)
}

func withoutID(t *testing.T, commands []string) {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.o.Exec(t, `update dbos.workflow_input set workflow_uuid = ''; update dbos.workflow_status set workflow_uuid = '', queue_name = 'nobody'`)
	s.start(t, 2)
	s.cures(t, commands[0])
}

// endsEarly: the code of a plain workflow no longer has the step that its history records.
func endsEarly(t *testing.T, commands []string) {
	s := shop(t)
	config := dbos.Config{AppName: fixture.Application, ApplicationVersion: fixture.Version, DatabaseURL: s.d.WorkerURL, Logger: slog.New(slog.DiscardHandler)}
	sdk, err := coordination.NewContext(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dbos.Shutdown(sdk, time.Minute)) })
	dbos.RegisterWorkflow(sdk, func(dbos.Context, string) (string, error) { return "done", nil }, dbos.WithWorkflowName("plain.order"))
	_, err = dbos.RegisterQueue(sdk, "plain")
	require.NoError(t, err)
	_, err = dbos.Enqueue[string](sdk, "plain", "plain.order", "", dbos.WithEnqueueWorkflowID(order))
	require.NoError(t, err)
	s.o.Exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name) values ($1, 0, 'charge')`, order)
	require.NoError(t, dbos.Launch(sdk))
	s.o.Await(t, "1", `select count(*) from workflow_coordination.set_aside where workflow_id = $1`, order)

	s.must(t, commands[0])
	s.o.AwaitStatus(t, "SUCCESS", order)
}

// ownedByLocal: a plain DBOS process, whose executor is called local, left a workflow behind.
func ownedByLocal(t *testing.T, commands []string) {
	s := shop(t)
	s.submit(t, "shop.sleep", 0)
	s.o.Exec(t, `update dbos.workflow_status set status = 'PENDING', executor_id = 'local'`)
	s.start(t, 2)
	s.cures(t, commands[0])
	s.o.AwaitStatus(t, "SUCCESS", order)
}

// missingParts: in an installation with the usual names, somebody dropped a function and took rights from the workers.
func missingParts(t *testing.T, commands []string) {
	server, password := postgres.Shared(t), leak.Secret()
	s := &scene{environment: map[string]string{"ADMIN_DATABASE_URL": server.AdminURL(postgres.Superuser)}}
	for _, service := range []string{"product", "corpus"} {
		prefix := strings.ToUpper(service) + "_"
		for variable, login := range map[string]string{"": "_reader", "WORKER_": "_worker", "OPERATOR_": "_owner"} {
			s.environment[prefix+variable+"DATABASE_URL"] = server.URL(service+login, password, service)
		}
		for _, login := range []string{"WORKER", "API", "READER"} {
			s.environment[prefix+login+"_PASSWORD"] = password
		}
	}
	s.must(t, "kesita migrate")
	delete(s.environment, "ADMIN_DATABASE_URL") // the prompt has no administrator
	execute(t, server.AdminURL("product"), `drop function workflow_coordination.own_claims(uuid)`,
		`revoke usage on schema product, workflow_coordination from product_worker`)

	worker := []string{"DATABASE_URL=" + s.environment["PRODUCT_WORKER_DATABASE_URL"], "PROVIDER_URL=http://127.0.0.1:1", "HTTP_ADDRESS=127.0.0.1:0"}
	require.Equal(t, coordination.ExitPermission, harness.StartProgram(t, product, worker).ExitCode(t))
	s.cures(t, commands[0])
	harness.StartProgram(t, product, worker).AwaitReady(t)
}
