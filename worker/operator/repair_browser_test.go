//go:build integration

package operator_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/browser"
)

// serveConsole runs kesita console with the reader's login until the test ends, and returns its URL.
func (s *shop) serveConsole(t *testing.T) string {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := free.Addr().String()
	require.NoError(t, free.Close())
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan struct{})
	go func() {
		defer close(done)
		stranger().Main(ctx, []string{"console", "--address", address, "--every", "1s"}, []string{"SHOP_DATABASE_URL=" + s.ReaderURL}, nil, io.Discard, t.Output())
	}()
	t.Cleanup(func() { cancel(); <-done })
	harness.Await(t, "the console listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return "http://" + address
}

func TestRepair_FollowsAFailureFromTheFirstPageToASuccessfulFork(t *testing.T) {
	t.Parallel()
	c := &calls{}
	s := newShop(t, checkout("shop-v1", c))
	s.work(t)
	for i, fault := range []string{"no exchange rate for 1200 CHF", "expired in 2025", "no exchange rate for 85 CHF", "no exchange rate for 9 CHF"} {
		id := fmt.Sprint("order-", 1041+i)
		s.order(t, id, fault)
		s.o.AwaitStatus(t, "ERROR", id)
	}
	home := s.serveConsole(t)
	wide, phone := browser.Open(t, home, browser.Views()[0]), browser.Open(t, home, browser.Views()[2])
	texts := func(selector string) []string {
		return browser.Ask[[]string](t, wide, fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.textContent.trim().replace(/\s+/g, ' '))`, selector))
	}
	// look checks the current page at both widths.
	look := func(name string) {
		phone.Go(t, browser.Ask[string](t, wide, `location.href`))
		for _, page := range []*browser.Page{wide, phone} {
			page.Check(t)
			page.Keep(t, "repair-"+name)
			require.NotRegexp(t, `exchange|expired in|card 4242|shelf`, browser.Ask[string](t, page, `document.documentElement.outerHTML`), "no payload")
		}
	}
	follow := func(selector string) {
		wide.Go(t, browser.Ask[string](t, wide, fmt.Sprintf(`document.querySelector(%q).href`, selector)))
	}

	require.Equal(t, []string{"3", "1"}, texts(`#failures [data-is=Workflows]`))
	require.Contains(t, texts(`#failures [data-is=Reason]`)[0], "shop.checkout, in step charge")
	look("failures")

	follow(`#failures [data-is=Workflows] a`)
	require.Equal(t, []string{"order-1044", "order-1043", "order-1041"}, texts(`[data-is=Workflow]`))
	look("list")

	follow(`[data-is=Workflow] a`)
	require.Len(t, texts(`#timeline .is-failed`), 1)
	require.Contains(t, texts(`#timeline .is-failed`)[0], "Step 6, charge failed")
	require.Contains(t, strings.Join(texts(`#history li`), "\n"), "charge: failed")
	require.Len(t, texts(`#timeline .is-wait`), 3, "the sleep, the message and the child's result")
	require.Regexp(t, `^Step 3, DBOS.sleep waited (1[0-4]\d|150|\d\d?) ms$`, texts(`#timeline .is-wait`)[0], "the wait for the message is not part of the sleep")
	require.Equal(t, []string{"Child label-order-1044 succeeded"}, texts(`#timeline .is-child`))
	look("failed")

	commands := texts(`#repairs code`)
	show, fork := strings.TrimPrefix(commands[0], "kesita "), strings.TrimPrefix(commands[1], "kesita ")
	require.Contains(t, s.do(t, show).ok(t), "no exchange rate for 9 CHF")
	checkout("shop-v2", c)(s)
	s.work(t)
	s.do(t, fork+" --version shop-v2").refused(t, coordination.ExitUsage, "add --yes")
	s.do(t, fork+" --version shop-v2 --yes").ok(t)
	require.Contains(t, s.do(t, "workflows result order-1044-fork-6-shop-v2").ok(t), "card 4242")
	require.Contains(t, s.do(t, "log").ok(t), fork)
	require.Equal(t, 1, c.of("reserve order-1044"))

	wide.Go(t, browser.Ask[string](t, wide, `location.href`))
	look("forked")
	follow(`.fork a`)
	require.Equal(t, []string{"It succeeded"}, texts(`h1`))
	require.Contains(t, texts(`#timeline li`)[0], "Step 0, reserve copied")
	look("fork")

	harness.Await(t, "the repaired failure has left the first page", func() bool {
		wide.Go(t, home)
		return texts(`#failures [data-is=Workflows]`)[0] == "2"
	})
}
