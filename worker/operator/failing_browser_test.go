//go:build integration

package operator_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/browser"
)

func TestIncident_TheFirstPageSaysWhatFailsSinceWhenAndWhatToDo(t *testing.T) {
	t.Parallel()
	s := newShop(t, withBank(t))
	s.work(t)
	s.submitMany(t, "order", "once", 10, "ERROR")
	s.submitMany(t, "order", "pay", 30, "DELAYED")
	require.Equal(t, "true", s.o.Text(t, `select max(until - since) - min(until - since) > '5 s' from workflow_coordination.wait`), "the pauses are spread")
	home := s.serveConsole(t)
	wide, phone := browser.Open(t, home, browser.Views()[0]), browser.Open(t, home, browser.Views()[2])
	text := func(selector string) string {
		return browser.Ask[string](t, wide, fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.textContent.trim().replace(/\s+/g, ' ')).join('|')`, selector))
	}
	look := func(name, path string, showsError bool) {
		wide.Go(t, home+path)
		if name == "errors" || name == "list" || name == "retrying" { // the layout of each template is checked once
			phone.Go(t, home+path)
			for _, page := range []*browser.Page{wide, phone} {
				page.Keep(t, "incident-"+name)
				page.Check(t)
			}
		}
		require.Equal(t, showsError, strings.Contains(text("html"), "bank is closed"), name)
		require.Equal(t, showsError, strings.Contains(text(".error"), bankError), "%s: markup stays text", name)
	}
	metrics := func() string {
		response, err := http.Get(home + "/metrics")
		require.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.NotContains(t, string(body), "bank is closed")
		return string(body)
	}

	look("default", "/", false)
	require.Equal(t, "Workflows named order keep failing", text("h1"))
	require.Regexp(t, `^It began at \d\d:\d\d UTC`, text(".answer p"))
	require.Regexp(t, `^Now [^|]* order fails in step charge .* 10 failed, 30 retrying.* answered 503. Find out why the calls to [^|]*$`, text(".cases li"))
	s.do(t, strings.TrimPrefix(text(".cases code"), "kesita ")).refused(t, coordination.ExitUsage, "would be retried: 10")
	require.Regexp(t, `30 retrying in step charge. Try 1 failed, and the next is at `, text("#queues tbody"))
	require.NotContains(t, text("#queues"), "Empty")
	require.Contains(t, metrics(), `kesita_failing_workflows{application="acme-shop",workflow_name="order"} 40`)
	require.Contains(t, metrics(), `kesita_retrying_workflows{application="acme-shop",queue="orders",step="charge"} 30`)
	require.Contains(t, s.do(t, "doctor").stdout, "error workflows_failing: order")

	look("list", browser.Ask[string](t, wide, `document.querySelector('#retries .number a').getAttribute('href')`), false)
	require.Equal(t, 25, strings.Count(text("[data-is=State]"), "retrying step charge try 1 failed, next try at"))
	wide.Go(t, browser.Ask[string](t, wide, `document.querySelector('[rel=next]').href`))
	require.Equal(t, "pay-4|pay-3|pay-2|pay-1|pay-0", text("[data-is=Workflow]"))
	look("hidden", "/workflow?id=pay-0", false)
	require.Equal(t, "It is retrying", text("h1"))

	s.work(t, "KESITA_SHOW_ERRORS=true")
	look("errors", "/", true)
	look("retrying", "/workflow?id=pay-0", true)
	look("failed", "/workflow?id=once-0", true)
	metrics()

	s.work(t, "KESITA_FAILURE_MINIMUM=41")
	harness.Await(t, "the metric follows the threshold", func() bool { return !strings.Contains(metrics(), `workflow_name="order"`) })
	look("tuned", "/", false)
	require.Equal(t, "Nothing needs you now", text("h1"))
	require.Contains(t, text(".cases h3"), "30 workflows are retrying")
	require.NotContains(t, s.do(t, "doctor").stdout, "workflows_failing")
}
