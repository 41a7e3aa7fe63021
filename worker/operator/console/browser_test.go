//go:build integration

package console_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/browser"
	"github.com/kesita/platform/test/harness/viewer"
)

func TestEachPageFitsAScreenAndAPhoneWithAndWithoutItsScript(t *testing.T) {
	t.Parallel()
	night, attacked := newScene(t), newScene(t)
	night.lose("poison", 4)
	night.lose("held", 2)
	night.silence(13, "runs")
	night.add(inQueue("odrers", "lost"))
	long := hostileNames[len(hostileNames)-1]
	attacked.attack(hostileNames[0])
	attacked.attack(long)
	for _, view := range []browser.View{{Name: "wide", Width: 1280, Height: 900}, {Name: "phone-dark-without-script", Width: 390, Height: 844, Dark: true, WithoutScript: true}} {
		page := browser.Open(t, night.URL+"/recovery", view)
		page.Check(t)
		require.Equal(t, !view.WithoutScript, browser.Ask[bool](t, page, `document.getElementById('title').textContent != ''`))
		for name, address := range map[string]string{
			"night": night.URL, "workflow": night.URL + "/workflow?id=poison",
			"hostile": attacked.URL, "hostile-workflow": attacked.URL + "/workflow?id=" + url.QueryEscape(long), "list": attacked.URL + "/workflows",
		} {
			page.Go(t, address)
			if view.WithoutScript {
				browser.Ask[bool](t, page, `(stop(), true)`) // or it would load itself again while it is looked at
			}
			page.Keep(t, "console-"+name)
			page.Check(t)
		}
	}
}

// The address has the token in it, as make up prints it.
func TestAnOpenPageRenewsItselfAndSaysWhenItCannot(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	options := s.options()
	options.Token = secretWord
	v := viewer.Open(t, options)
	page := browser.Open(t, strings.Replace(v.URL, "//", "//me:"+secretWord+"@", 1), browser.Views()[0])
	await := func(condition string) {
		harness.Await(t, condition, func() bool { return browser.Ask[bool](t, page, condition) })
	}
	browser.Ask[bool](t, page, `(document.getElementById('id').focus(), true)`)
	page.Press(t, "ab"+kb.Backspace)
	browser.Ask[bool](t, page, `(document.activeElement.blur(), true)`)
	s.lose("a", 4)
	await(`document.getElementById('news').textContent == 'Nothing needs you now' && document.querySelector('.type button') != null`)
	require.Equal(t, "a", browser.Ask[string](t, page, `document.getElementById('id').value`), "what was typed stays")
	await(`document.getElementById('stale').hidden`)
	page.Check(t)

	v.Close()
	// Each look lets ten minutes pass.
	await(`(now => Date.now = () => now + 600000)(Date.now()) && !document.getElementById('stale').hidden &&
		document.querySelector('#workers [data-count=down]').textContent == '0 s'`)
}
