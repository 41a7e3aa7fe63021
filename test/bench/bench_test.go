//go:build integration

// Package bench_test measures what the platform costs and how soon it takes over. make bench runs the benchmarks, each of which writes its
// part of docs/performance.md or of README.md. Only benchmarks judge a speed; the test makes sure that their set-up still works.
package bench_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// settings are those of a server that keeps its promises, on a disk: tests keep theirs in memory, where a commit costs nothing.
func settings(t testing.TB) postgres.Options {
	disk, err := os.MkdirTemp("/var/tmp", "kesita-bench-")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(disk)) })
	return postgres.Options{Dir: disk, Settings: map[string]string{
		"fsync": "on", "synchronous_commit": "on", "full_page_writes": "on", "checkpoint_timeout": "30min", "max_wal_size": "4GB",
		"shared_buffers": "512MB", "max_connections": "1000", "shared_preload_libraries": "pg_stat_statements", "pg_stat_statements.track": "none",
	}}
}

func newServer(t testing.TB) *postgres.Server { return start(t, settings(t)) }

// inMemory is a server whose only limit is the processors.
func inMemory(t testing.TB) *postgres.Server {
	return start(t, postgres.Options{Settings: settings(t).Settings})
}

func start(t testing.TB, options postgres.Options) *postgres.Server {
	server, err := postgres.Start(t.Context(), options)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	return server
}

// last lets a fault or a measurement last for a time.
func last(d time.Duration) { <-time.After(d) }

func number(t testing.TB, o *harness.Observer, sql string, args ...any) (n float64) {
	_, err := fmt.Sscan(o.Text(t, `select (`+sql+`)::float8`, args...), &n)
	require.NoError(t, err)
	return n
}

type samples []float64

// at is the quantile by the nearest rank.
func (s samples) at(share float64) float64 {
	return slices.Sorted(slices.Values(s))[max(0, int(math.Ceil(share*float64(len(s))))-1)]
}

func (s samples) median() float64 { return (s.at(0.5) + s.at(0.5+1e-9)) / 2 }

// over divides round by round, because the machine's own speed changes.
func (s samples) over(base samples) (ratios samples) {
	for i := range s {
		ratios = append(ratios, s[i]/base[i])
	}
	return ratios
}

// String is the median with its 95 % interval, by the bootstrap.
func (s samples) String() string {
	var medians samples
	for range 2000 {
		var drawn samples
		for range s {
			drawn = append(drawn, s[rand.N(len(s))])
		}
		medians = append(medians, drawn.median())
	}
	return fmt.Sprintf("%.2f (%.2f-%.2f)", s.median(), medians.at(0.025), medians.at(0.975))
}

// interleave measures each arm once a round, in a random order.
func interleave(rounds, arms int, measure func(arm int) float64) []samples {
	all := make([]samples, arms)
	for range rounds {
		for _, arm := range rand.Perm(arms) {
			all[arm] = append(all[arm], measure(arm))
		}
	}
	return all
}

func read(t testing.TB, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// publish writes one table into the page that has its marks. Cells have " | " between them.
func publish(b *testing.B, part, head string, rows ...string) {
	table := "| " + head + " |\n" + strings.Repeat("| --- ", strings.Count(head, "|")+1) + "|\n| " + strings.Join(rows, " |\n| ") + " |\n"
	fmt.Print(table)
	begin, end := "<!-- "+part+": begin -->\n", "<!-- "+part+": end -->"
	page := "../../docs/performance.md"
	if !strings.Contains(read(b, page), begin) {
		page = "README.md"
	}
	before, rest, _ := strings.Cut(read(b, page), begin)
	_, after, found := strings.Cut(rest, end)
	require.True(b, found, part)
	require.NoError(b, os.WriteFile(page, []byte(before+begin+table+end+after), 0o644))
}

type line struct {
	name string
	y    samples
}

// plot draws lines over the same x, for README.md.
func plot(b *testing.B, name, title string, x samples, lines ...line) {
	top := 1.0
	for _, l := range lines {
		top = max(top, slices.Max(l.y))
	}
	across := func(v float64) float64 { return 60 + 400*v/slices.Max(x) }
	up := func(v float64) float64 { return 320 - 280*v/top }
	var out strings.Builder
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 700 350" font-family="sans-serif" font-size="13">`+
		`<rect width="700" height="350" fill="white"/><text x="60" y="20">%s</text>`, title)
	for _, v := range []float64{0, top / 4, top / 2, 3 * top / 4, top} {
		fmt.Fprintf(&out, `<path d="M60 %.0[1]fh400" stroke="#ddd"/><text x="52" y="%.0[1]f" dy="4" text-anchor="end">%.0[2]f</text>`, up(v), v)
	}
	for _, v := range x {
		fmt.Fprintf(&out, `<text x="%.0f" y="340" text-anchor="middle">%.2g</text>`, across(v), v)
	}
	for i, l := range lines {
		colour := []string{"#555", "#0072b2", "#009e73", "#cc79a7", "#d55e00", "#a67c00"}[i]
		fmt.Fprintf(&out, `<text x="480" y="%d" fill="%s">%s</text><polyline fill="none" stroke-width="2" stroke="%[2]s" points="`, 50+22*i, colour, l.name)
		for j, v := range l.y {
			fmt.Fprintf(&out, "%.0f,%.0f ", across(x[j]), up(v))
		}
		out.WriteString(`"/>`)
	}
	require.NoError(b, os.WriteFile("false-"+name+".svg", []byte(out.String()+"</svg>\n"), 0o644))
}
