//go:build nightly

package recovery_test

import (
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/browser"
	"github.com/kesita/platform/test/harness/sequence"
)

// Somebody without a mouse chooses each fault and steps through all of its moments, on a screen and on a phone, light and dark; then
// chooses the early takeover, and makes the lease too short.
func TestEveryFaultIsSteppedToItsEndByKeyboardInABrowser(t *testing.T) {
	t.Parallel()
	file, err := filepath.Abs("../../../internal/recovery/index.html")
	require.NoError(t, err)
	scripts := sequence.Load(t)
	for _, view := range browser.Views() {
		page := browser.Open(t, "file://"+file, view)
		for i, fault := range faults(t, scripts) {
			if i > 0 {
				page.Press(t, kb.ArrowRight)
			} else {
				browser.Ask[bool](t, page, `(document.querySelector('input[name=fault]').focus(), true)`)
			}
			require.Equal(t, fault, browser.Ask[string](t, page, `document.querySelector('input[name=fault]:checked').value`))
			var moments int
			scripts.Ask(t, &moments, "Kesita.simulate({fault: %s}).events.filter(e => e.moment).length", fault)
			browser.Ask[bool](t, page, `(document.activeElement.blur(), true)`)
			page.Press(t, kb.Home)
			seen := map[string]bool{}
			for range moments {
				seen[browser.Ask[string](t, page, `document.getElementById('count').textContent + document.getElementById('say').textContent`)] = true
				page.Press(t, kb.ArrowRight)
			}
			require.Len(t, seen, moments)
			require.True(t, browser.Ask[bool](t, page, `document.getElementById('next').disabled`), "that was the last one")
			page.Check(t)
			page.Keep(t, "recovery-"+fault)
			browser.Ask[bool](t, page, `(document.querySelector('input[name=fault]:checked').focus(), true)`)
		}
		page.Press(t, kb.ArrowRight+kb.Tab+kb.ArrowRight) // the kill again, and the other way to find it
		browser.Ask[bool](t, page, `(document.activeElement.blur(), true)`)
		page.Press(t, kb.ArrowRight)
		require.Equal(t, "B sees that A has no session left", browser.Ask[string](t, page, `document.getElementById('title').textContent`))
		page.Keep(t, "recovery-early")

		browser.Ask[bool](t, page, `(document.getElementById('lease').focus(), true)`)
		page.Press(t, kb.ArrowLeft)
		require.Contains(t, browser.Ask[string](t, page, `document.body.innerText`), "watchdog + forced exit + transaction < lease does not hold")
		page.Check(t)
	}
}
