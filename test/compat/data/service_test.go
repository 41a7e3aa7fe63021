//go:build integration

package data_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/data"
	"github.com/kesita/platform/test/compat/guide"
	"github.com/kesita/platform/test/compat/installation"
)

const (
	shopService    = "shop"
	reasonSetAside = `select reason from workflow_coordination.set_aside where workflow_id = $1`
)

// shop is a user's own service, from testdata. Its source is built twice: with a release and with the checkout.
type shop struct {
	*installation.Server
	t            *testing.T
	release      compat.Tree
	old, current string
	// versioned and waiting say that the release has what those folders of testdata use.
	versioned, waiting bool
	// steps are the rows that each workflow writes between its first and its last step.
	steps map[string]string
}

// has reports whether a release has a file, which stands for the feature that came with it.
func has(t *testing.T, r compat.Release, path string) bool {
	_, err := os.Stat(filepath.Join(r.Tree(t).Dir, path))
	return err == nil
}

func newShop(t *testing.T, r compat.Release, workspace string) shop {
	s := shop{t: t, release: r.Tree(t), steps: map[string]string{"fail": "", "enqueue": "child", "sleep": ""}}
	page := r.Tree(t).Read(t, "docs/add-a-service.md")
	files, variant := compat.ReadFiles(t, "testdata/shop"), "first"
	if !strings.Contains(page, "coordination/submit") {
		variant = "later"
		maps.Copy(s.steps, map[string]string{"transact": "transaction", "call": "child", "branch": "", "receive": "send"})
	}
	maps.Copy(files, compat.ReadFiles(t, "testdata/"+variant))
	if has(t, r, "coordination/workflow/continue.go") {
		s.steps["continue"] = ""
		maps.Copy(files, compat.ReadFiles(t, "testdata/continuing"))
	}
	if s.versioned = has(t, r, "coordination/workflow/schedule_name.go"); s.versioned {
		maps.Copy(s.steps, map[string]string{"misfit": "send", "fork": "last"}) // the fork writes a last row of its own
		maps.Copy(files, compat.ReadFiles(t, "testdata/versioned"))
	}
	if s.waiting = has(t, r, "coordination/workflow/children.go"); s.waiting {
		maps.Copy(s.steps, map[string]string{"gather": "", "await-all": "", "await-first": "", "close": "", "pause": ""})
		maps.Copy(files, compat.ReadFiles(t, "testdata/waiting"))
	}
	s.old = r.Tree(t).Workspace(t, workspace, files).Program(t, shopService)
	s.current = compat.Checkout(t).Workspace(t, workspace+"-"+r.Name(), files).Program(t, shopService)
	return s.install()
}

// install returns the shop on a new server, whose database the release has migrated.
func (s shop) install() shop {
	s.Server = installation.StartServer(s.t)
	s.CreateService(shopService, strings.ReplaceAll(guide.Service(s.t, s.release)["administrator.sql"], "invoices", shopService))
	require.NoError(s.t, s.Migrate(shopService, s.old))
	return s
}

func (s shop) api(program string, args ...string) {
	require.NoError(s.t, installation.Run(s.t, program, []string{"DATABASE_URL=" + s.LoginURL(shopService, "api")}, args...).Err())
}

// begin submits each workflow under its own name, runs all as far as they get, and kills the worker. The program is built with tree.
func (s shop) begin(tree compat.Tree, program string) {
	for name := range s.steps {
		s.api(program, "submit", name, name)
	}
	worker := s.StartWorker(shopService, program, "GATE=shut", "QUEUE_CONCURRENCY=16").AwaitReady()
	for name, step := range s.steps {
		if step == "child" {
			s.Await("child", shopService, `select step from shop.note where workflow = $1 and step = 'child'`, name)
		}
		switch name {
		case "sleep":
			s.Await("true", shopService, `select (count(*) > 1)::text from dbos.operation_outputs where workflow_uuid = $1`, name)
		case "receive":
			s.Await("DELAYED", shopService, `select status from dbos.workflow_status where workflow_uuid = $1`, name)
		case "pause":
			s.Await("true", shopService, `select (tries is not null)::text from workflow_coordination.wait where workflow_id = $1`, name)
		case "await-all", "await-first":
			s.Await("DELAYED", shopService, `select status from dbos.workflow_status where workflow_uuid = $1`, name+"/slow")
			s.Await(name, shopService, `select case when all_of is null then 'await-first' else 'await-all' end
				from workflow_coordination.wait where workflow_id = $1`, name)
		case "misfit":
			s.Await("DELAYED", shopService, `select status from dbos.workflow_status where workflow_uuid = $1`, name)
			s.api(program, "send", "payment", name)
			s.Await("code_changed", shopService, reasonSetAside, name)
		default:
			s.Await("gate", shopService, `select step from shop.note where workflow = $1 and step = 'gate'`, name)
		}
	}
	s.Await("", shopService, `select workflow_uuid from dbos.workflow_status where name = 'child' and status <> 'SUCCESS'`)
	if s.versioned {
		s.Await("PENDING", shopService, `select status from dbos.workflow_status where workflow_uuid like 'shelves@%'`)
	}
	worker.Kill()
	if s.waiting {
		s.api(program, "delay", "weigh", "replaceable")
	}
	if s.versioned {
		require.NoError(s.t, installation.Run(s.t, tree.Tool(s.t), []string{"OPERATOR_DATABASE_URL=" + s.LoginURL(shopService, "owner")},
			"workflows", "fork", "--yes", "--force", "--step", "receive memo", "--id", "forked", "fork").Err())
	}
}

// finishVersioned starts the worker of finish, and requires that it continues the named schedule and finishes the fork.
func (s shop) finishVersioned(start func()) {
	const schedules = `select name from workflow_coordination.schedule order by 1`
	keys, tick := s.Text(shopService, schedules), s.Text(shopService, `select workflow_uuid from dbos.workflow_status where name = 'count'`)
	s.api(s.old, "follow", "child", "following")
	start()
	for _, id := range []string{"following", "forked", tick} {
		require.NoError(s.t, s.Finish(shopService, id))
	}
	s.Await("true", shopService, `select (count(*) > 1)::text from dbos.workflow_status where workflow_uuid like 'shelves@%' and status = 'SUCCESS'`)
	require.Equal(s.t, keys, s.Text(shopService, schedules), "both builds store a schedule under the same key")
}

// finish has a worker of program finish what begin left. The API stays the release's binary.
func (s shop) finish(program string) {
	s.api(s.old, "submit", "child", "afterwards")
	if s.steps["receive"] != "" {
		s.api(s.old, "send", "payment", "receive")
	}
	if s.waiting {
		s.api(s.old, "send", "payment", "await-all/slow")
		s.api(s.old, "send", "payment", "await-first/slow")
		s.api(program, "replace", "weigh", "replacement")
		late := installation.Run(s.t, program, []string{"DATABASE_URL=" + s.LoginURL(shopService, "api")}, "send", "payment", "close")
		require.ErrorContains(s.t, late.Err(), "the workflow has ended", "the topic stays closed")
	}
	start := func() { s.StartWorker(shopService, program, "QUEUE_CONCURRENCY=16").AwaitReady() }
	if s.versioned {
		s.finishVersioned(start)
	} else {
		start()
	}
	require.NoError(s.t, s.Finish(shopService, "afterwards"))
	if s.waiting {
		require.NoError(s.t, s.Finish(shopService, "replaceable"))
	}
	for _, name := range slices.Sorted(maps.Keys(s.steps)) {
		require.NoError(s.t, s.Finish(shopService, name))
		require.ElementsMatch(s.t, strings.Fields("submit first last "+s.steps[name]),
			strings.Fields(s.Text(shopService, `select step from shop.note where workflow = $1 and step <> 'gate'`, name)), "%s runs each step once", name)
	}
	require.Equal(s.t, "true", s.Text(shopService, `select (max(at) - min(at) >= interval '30 s')::text from shop.note where workflow = 'sleep'`),
		"the sleep keeps its deadline")
}

func TestOwnService_TheCheckoutReplaysEachKindOfCheckpointOfARelease(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Data, func(t *testing.T, r compat.Release) {
		s := newShop(t, r, "upgrade")
		s.begin(r.Tree(t), s.old)
		rows := data.TakeSnapshot(t, s.Server, shopService)
		require.NoError(t, s.Migrate(shopService, s.current))
		require.Empty(t, rows.Losses(t))
		s.finish(s.current)
		if s.versioned {
			t.Log("work for the current version has no version until the first worker starts, which is the checkout's")
			s = s.install()
			s.api(s.old, "follow", "child", "early")
			require.Empty(t, s.Text(shopService, `select coalesce(application_version, '') from dbos.workflow_status where workflow_uuid = 'early'`))
			require.NoError(t, s.Migrate(shopService, s.current))
			s.StartWorker(shopService, s.current).AwaitReady()
			require.NoError(t, s.Finish(shopService, "early"))
		}
	})
}

func TestOwnService_AReleaseReplaysEachKindOfCheckpointAfterARollback(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Rolling, func(t *testing.T, r compat.Release) {
		s := newShop(t, r, "rollback")
		require.NoError(t, s.Migrate(shopService, s.current))
		s.begin(compat.Checkout(t), s.current)
		// The shop has no tracer provider, so this stores what one would have stored.
		s.Exec(shopService, `update dbos.workflow_status set attributes = jsonb_build_object('traceparent', '00-' || md5(workflow_uuid) || '-00000000000000a1-01')`)
		require.NoError(t, s.Migrate(shopService, s.old))
		s.finish(s.old)
	})
}
