package console

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/internal/recovery"
	"github.com/kesita/platform/worker/operator/internal/naming"
)

//go:embed web/*.html
var templates embed.FS

//go:embed web/console.css
var style string

//go:embed web/console.js
var script string

// page is what a template gets.
type page struct {
	// Template is the name of the file in web, without its ending.
	Template, Title string
	// Now is the clock of a database, or of the console when none answers.
	Now  time.Time
	Body any
	// Environment is Options.Name. Every is how often the page loads itself again; 0 is never.
	Environment string
	Every       time.Duration

	status int
}

// span is the time from or until a moment, which the script goes on counting.
type span struct {
	At           time.Time
	Count, Words string
}

// Since is the time that has passed since a moment.
func (p page) Since(at time.Time) span { return span{at, "up", duration(p.Now.Sub(at))} }

// Until is the time that is left until a moment.
func (p page) Until(at time.Time) span { return span{at, "down", duration(at.Sub(p.Now))} }

// Case is a case with its time, if it has one.
func (p page) Case(m matter) any {
	var s span
	if !m.Until.IsZero() {
		s = p.Until(m.Until)
	} else if !m.Since.IsZero() {
		s = p.Since(m.Since)
	}
	return struct {
		matter
		Time span
	}{m, s}
}

// Clock is the time of day in UTC, with the day unless that is today.
func (p page) Clock(at time.Time) span {
	if at.UTC().Format(time.DateOnly) == p.Now.UTC().Format(time.DateOnly) {
		return span{At: at, Words: at.UTC().Format(time.TimeOnly)}
	}
	return span{At: at, Words: at.UTC().Format("2 Jan 15:04:05")}
}

// link leads to the page of a workflow.
type link struct{ Service, ID string }

func parsePages(program string) *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"text": text, "oneLine": oneLine, "sentence": sentence, "short": short, "executor": executor, "count": count, "duration": duration, "moved": moved,
		"command": inspect.Command,
		"renamed": func(text string) string { return naming.For(program, text) },
		"link":    func(service, id string) link { return link{service, id} },
		"iso":     func(at time.Time) string { return at.UTC().Format("2006-01-02T15:04:05.000Z") },
	}).ParseFS(templates, "web/*.html"))
}

func (c *Console) show(pages *template.Template, build func(*http.Request) page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if query, err := url.QueryUnescape(r.URL.RawQuery); err != nil || !utf8.ValidString(query) || strings.ContainsRune(query, 0) {
			http.Error(w, "The address holds something that is no text.", http.StatusBadRequest)
			return
		}
		if len(c.named(r.URL.Query().Get("service"))) == 0 {
			http.Error(w, "This console does not show that service.", http.StatusNotFound)
			return
		}
		p := build(r)
		p.Environment = cmp.Or(c.options.Name, c.options.Installation)
		if p.Now.IsZero() {
			p.Now = time.Now()
		}
		var whole bytes.Buffer // half a page must not pass for a whole one
		if err := pages.ExecuteTemplate(&whole, p.Template+".html", p); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(max(p.status, http.StatusOK))
		_, _ = whole.WriteTo(w) // the viewer has left
	})
}

// named are the databases that a question is about: that of one service, or all.
func (c *Console) named(service string) (list []*source) {
	for _, s := range c.sources {
		if service == "" || service == s.service {
			list = append(list, s)
		}
	}
	return list
}

func file(mediaType, content string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType+"; charset=utf-8")
		fmt.Fprint(w, content)
	}
}

// sharedStyle is the first style of the recovery page, which must work as a single file.
func sharedStyle() string { return elements("style")[0] }

// elements are the contents of the recovery page's elements with a tag.
func elements(tag string) (list []string) {
	for _, found := range regexp.MustCompile(`(?s)<`+tag+`\b[^>]*>(.*?)</`+tag+`>`).FindAllStringSubmatch(recovery.Page, -1) {
		list = append(list, found[1])
	}
	return list
}

// recoveryPage serves the recovery page with the console's navigation, and allows exactly its own styles and scripts.
func recoveryPage(pages *template.Template) http.Handler {
	hashes := func(tag string) string {
		var list []string
		for _, content := range elements(tag) {
			sum := sha256.Sum256([]byte(content))
			list = append(list, "'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'")
		}
		return strings.Join(list, " ")
	}
	allowed := fmt.Sprintf(policy, hashes("style"), hashes("script"))
	var navigation strings.Builder
	_ = pages.ExecuteTemplate(&navigation, "navigation", "recovery") // it has no data that could be wrong
	serve := file("text/html", strings.Replace(recovery.Page, "<!-- The console puts its navigation here. -->", navigation.String(), 1))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", allowed)
		serve(w, r)
	})
}
