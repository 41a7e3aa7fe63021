package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/viewer"
	"github.com/kesita/platform/worker/operator/console"
)

func TestEachTroubleIsOneCaseWithItsUrgencyAndWhatToType(t *testing.T) {
	t.Parallel()
	const calm, urgent = "Nothing needs you now", "One thing needs you now"
	for name, c := range map[string]struct {
		stage          func(scene)
		headline, says string
	}{
		"Busy":        {func(s scene) { s.add(claimedBy(s.worker, "a"), inQueue("orders", "b")) }, "Nothing is stuck", `^$`},
		"Silent":      {func(s scene) { s.silence(13, "a") }, calm, `^Heals by itself shop, within .* is silent`},
		"TakeoverDue": {func(s scene) { s.silence(60, "a") }, calm, `^Heals by itself .* waiting for a takeover`},
		"Overdue":     {func(s scene) { s.silence(100, "a") }, urgent, `^Now .* overdue.* kesita executors revoke `},
		"Held":        {func(s scene) { s.lose("a", 2) }, calm, `^Heals by itself .* held back`},
		"Quarantined": {func(s scene) { s.lose("a", 4); s.lose("b", 4) }, calm, `^In the morning .* 2 workflows are in quarantine .* kesita quarantine retry `},
		"Unsettled": {func(s scene) {
			s.add(inQueue("orders", "a"))
			s.exec(`update dbos.workflow_status set status = 'CANCELLED'`)
			s.exec(`update workflow_coordination.set_aside set settled_at = null, settle_failures = 2`)
		}, urgent, `^Now .* failed 2 times`},
		"JustCancelled": {func(s scene) {
			s.add(inQueue("orders", "a"))
			s.exec(`select workflow_coordination.operator_cancel('{a}')`)
		}, calm, `^Heals by itself .* not settled\.`},
		"UnknownQueue": {func(s scene) { s.add(inQueue("odrers", "a")) }, urgent, `odrers is not registered`},
		"OtherVersion": {func(s scene) { s.add(inQueue("orders", "a").With("application_version", "v0")) }, urgent, `version v0`},
		"OpenFence":    {func(s scene) { s.exec(`alter table shop.orders disable trigger user`) }, urgent, `outside the fence shop.orders`},
		"Locked": {func(s scene) {
			s.add(inQueue("orders", "a").With("updated_at", ago(5*time.Hour)))
			s.exec(`begin; select from dbos.workflow_status for update`)
		}, urgent, `stands still .*session \d+`},
		"LockedTable": {func(s scene) {
			s.exec(`begin; lock dbos.workflow_status`)
		}, "The database of shop is locked", `names the session: kesita doctor$`},
		"HeldAndPaused": {func(s scene) {
			s.lose("a", 2)
			s.exec(`select workflow_coordination.operator_pause('orders', true)`)
		}, calm, `^In the morning .* kesita queues resume orders$`},
		"Paused": {func(s scene) {
			s.add(inQueue("orders", "a").With("updated_at", ago(5*time.Hour)))
			s.exec(`insert into workflow_coordination.paused_queue (queue_name) values ('orders')`)
		}, calm, `^In the morning .* kesita queues resume orders$`},
		"Failed": {func(s scene) {
			s.add(claimedBy(s.worker, "a").With("status", "ERROR").With("completed_at", ago(0)))
		}, calm, `^In the morning .* kesita workflows retry --yes a$`},
		"NoWorker": {func(s scene) { s.add(inQueue("orders", "a")); s.Expire(s.t, s.worker) }, "No worker of shop is alive", `kesita executors$`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t)
			c.stage(s)
			page := s.Get(t, "/")
			require.Equal(t, c.headline, page.Text("h1"), page.Text("cases"))
			require.Regexp(t, c.says, page.Text("cases"))
			require.LessOrEqual(t, len(page.Texts("h3")), 1, page.Text("cases"))
		})
	}
}

func TestThePanelsShowWhatIsOldestAndMostUrgentFirst(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.lose("held", 2)
	s.lose("poison", 4)
	silent := s.silence(13, "runs")
	s.add(inQueue("letters", "a"), inQueue("orders", "b"), inQueue("orders", "c").With("priority", 9).With("updated_at", ago(49*time.Hour+time.Minute)))
	page := s.Get(t, "/")
	assert.Equal(t, "(1) One thing needs you now – Kesita", page.Text("title"))
	assert.Regexp(t, `^Now .* In the morning .* Heals by itself .* Heals by itself`, page.Text("urgency"))
	assert.Regexp(t, `orders 2 d 1 h 2 1 of 4 .* One place belongs to a silent worker. letters .* nobody claims`, page.Text("queues"))
	assert.Regexp(t, silent.String()[:8]+` .* 4\d min \d+ s 1 .* silent `+s.worker.String()[:8], page.Text("workers"))
	assert.Regexp(t, `poison was quarantined .* held was held back`, page.Text("takeovers"))
	assert.Regexp(t, `held held .* It lost 2 workers.* poison quarantined .* It has used up its attempts`, page.Text("aside"))
}

func TestAWorkflowThatSleptWaitsSinceItWoke(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	submitted := ago(time.Minute)
	s.add(inQueue("orders", "woke").With("created_at", ago(14*24*time.Hour)), inQueue("orders", "behind").With("updated_at", submitted))
	require.Equal(t, submitted, s.Console.Read(t.Context())[0].Queues[0].WaitingSince.UnixMilli())
}

func TestAnEarlyTakeoverIsNotCalledAnExpiry(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.lose("early", 1)
	s.exec(`update workflow_coordination.executor set vanished = 'gone' where state = 'revoked'`)
	s.lose("late", 1)
	assert.Regexp(t, `late was put back when the lease of \w+ had expired.* early was put back when \w+ had no connection left`, s.Get(t, "/").Text("takeovers"))
	assert.Regexp(t, `Put back when \w+ had no connection left`, s.Get(t, "/workflow?id=early").Text("history"))
	assert.Subset(t, s.Console.Read(t.Context())[0].Takeovers,
		[]journal.TakeoverCount{{Cause: "expired", Executors: 1, Workflows: 1}, {Cause: "vanished", Executors: 1, Workflows: 1}})
}

func TestAWorkflowHasItsExplanationAndItsTimeline(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.lose("a/1", 2)
	page := s.Get(t, "/workflow?id=a%2F1")
	assert.Equal(t, "It is held back", page.Text("h1"))
	assert.Equal(t, []string{"kesita quarantine grant a/1", "kesita explain a/1"}, page.Texts("type"))
	assert.Regexp(t, `Submitted .* reserve: saved took 3 s .* Held back when the lease of \w+ had expired with 1 saved step$`, page.Text("history"))
	assert.Regexp(t, `3 s in steps that were saved .* until takeovers 2 s waiting .* set aside$`, page.Text("spent"))

	missing := s.Get(t, "/workflow?id=a%2F")
	require.Equal(t, http.StatusNotFound, missing.Status)
	links := missing.Links("a")
	assert.Equal(t, "a/1", s.Get(t, links[len(links)-1]).Text("Workflow"), "the IDs that begin so")
}

func TestAnIDThatWasPastedWithSpacesIsFound(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.lose("a", 2)
	s.lose(" a", 4)
	assert.Equal(t, "It is held back", s.Get(t, "/workflow?id=+a+").Text("h1"))
	assert.Equal(t, "It is in quarantine", s.Get(t, "/workflow?id=+a").Text("h1"), "an ID may have spaces of its own")
}

func TestTheListIsFilteredAndItsPagesDoNotShiftWhenWorkArrives(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	var all []string
	old := ago(5 * time.Hour)
	for i := range 60 {
		all = append(all, fmt.Sprint("old-", i))
		s.add(inQueue("orders", all[i]).With("status", "SUCCESS").With("created_at", old))
	}
	s.add(inQueue("letters", "new").With("name", "shop.letter"))
	for _, filter := range []string{"state=waiting", "queue=letters", "name=shop.letter", "newer=4h", "id=new", "id=ne*"} {
		assert.Equal(t, "new", s.Get(t, "/workflows?"+filter).Text("Workflow"), filter)
	}
	var seen []string
	for next := []string{"/workflows?older=1h"}; len(next) > 0; {
		page := s.Get(t, next[0])
		require.LessOrEqual(t, len(page.Texts("Workflow")), 25)
		seen, next = append(seen, page.Texts("Workflow")...), page.Links("next")
		s.add(inQueue("orders", fmt.Sprint("arrives-", len(seen), next)).With("created_at", old+1))
	}
	assert.ElementsMatch(t, all, seen)
	for _, filter := range []string{"state=asleep", "older=soon", "after=!", "id=%00", "name=%ff"} {
		assert.Equal(t, http.StatusBadRequest, s.Get(t, "/workflows?"+filter).Status, filter)
	}
}

// Each command is given to a real shell, where kesita only says its arguments.
func TestHostileNamesAreTextOnPagesAndOneArgumentInCommands(t *testing.T) {
	t.Parallel()
	for i, name := range hostileNames {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			s := newScene(t)
			s.attack(name)
			paths := append(s.Get(t, "/").Links("id"), "/", "/workflows", "/workflows?name="+url.QueryEscape(name))
			retries := 0
			for _, path := range slices.Compact(slices.Sorted(slices.Values(paths))) {
				page := s.Get(t, path)
				require.Equal(t, http.StatusOK, page.Status)
				require.Empty(t, page.Texts("img"))
				require.Equal(t, []string{""}, page.Texts("script"))
				require.NotContains(t, page.Text("html"), "\u202e")
				for _, command := range page.Texts("type") {
					said, err := exec.Command("bash", "-euc", `kesita() { printf '%s\0' "$@"; }; `+command).CombinedOutput()
					require.NoError(t, err, "%s", said)
					arguments := strings.Split(string(said), "\x00")
					require.True(t, command == "kesita doctor" || slices.ContainsFunc(arguments, func(a string) bool { return strings.HasSuffix(a, name) }), command)
					if slices.Contains(arguments, "retry") {
						retries++
					}
				}
			}
			require.Equal(t, 2, retries, "on the first page and on the workflow's")
			if i < 2 {
				require.Equal(t, []string{"shop / " + name}, s.Get(t, "/workflow?id="+url.QueryEscape(name)).Texts("of"))
			}
		})
	}
}

func TestADatabaseThatIsAwayHidesNoOther(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.add(inQueue("orders", "a"))
	network, through := harness.Between(t, s.ReaderURL)
	options := s.options()
	options.Databases = slices.Insert(options.Databases, 0, console.Database{Service: "mail", URL: through})
	v := viewer.Open(t, options)
	require.Equal(t, "Nothing is stuck", v.Get(t, "/").Text("h1"))
	network.Cut()
	for range 2 { // a connection that breaks, and one that is refused
		page := v.Get(t, "/")
		assert.Equal(t, "The database of mail does not answer", page.Text("h1"), page.Text("cases"))
		assert.Contains(t, page.Text("queues"), "orders")
		assert.NotContains(t, page.Text("html"), s.Reader.Password)
	}
	assert.Equal(t, http.StatusOK, v.Get(t, "/workflow?id=a").Status)
	assert.Equal(t, http.StatusServiceUnavailable, v.Get(t, "/workflow?id=b").Status, "it may be in the other one")
	assert.Regexp(t, `mail does not answer.* a waiting`, v.Get(t, "/workflows").Text("main"))
	assert.Equal(t, http.StatusOK, v.Get(t, console.PathLive).Status)
}

func TestAllViewersShareOneReading(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	options := s.options()
	options.Every = time.Hour
	v := viewer.Open(t, options)
	moments := make([]time.Time, 50)
	var group sync.WaitGroup
	for i := range moments {
		group.Go(func() { moments[i] = v.Console.Read(t.Context())[0].Now })
	}
	group.Wait()
	require.Len(t, slices.Compact(moments), 1)
	s.Expire(t, s.worker)
	require.Equal(t, "Nothing is stuck", v.Get(t, "/").Text("h1"))
}

func TestOverview_ListsNoOrderlyStopAsATakeover(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.lose("deployed", 1)
	s.exec(`update workflow_coordination.takeover set cause = 'released'`)
	assert.Regexp(t, `^Takeovers None\. Workers that stop in order`, s.Get(t, "/").Text("takeovers"))
}

func TestHeader_NamesTheInstallationUnlessTheConsoleHasAName(t *testing.T) {
	t.Parallel()
	options := newScene(t).options()
	options.Name, options.Installation = "", "shop-production/shop"
	assert.Contains(t, viewer.Open(t, options).Get(t, "/").Text("as-of"), "shop-production/shop")
}
