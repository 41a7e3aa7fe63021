//go:build nightly

package events_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
)

const (
	root = "../../.."
	// incident is long enough for a rule that waits two minutes.
	incident = 200 * time.Second
	// aftermath is long enough for a lease to expire, and for two turns of every task.
	aftermath = 140 * time.Second
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// event is a row of the table. row is the text of its first cell.
type event struct {
	name, row string
	happen    func(*testing.T, *site)
}

func events() []event {
	return []event{
		{"Deploy", "A deploy replaces the workers.", func(t *testing.T, s *site) {
			for _, pod := range []string{"a", "b"} {
				s.start(t, "new-"+pod).AwaitReady(t)
				s.pods[pod].MustStopCleanly(t)
				delete(s.pods, pod)
				s.run(t, scrapeInterval)
			}
		}},
		{"Kill", "A worker is killed, and restarted.", func(t *testing.T, s *site) { s.pods["a"].Kill(t) }},
		{"Restart", "The database restarts, and long steps begin again.", func(t *testing.T, s *site) {
			for range 6 {
				s.submit(t, "import")
			}
			s.run(t, scrapeInterval)
			s.stopDatabase(t, 3*time.Second)
		}},
		{"TwoRestarts", "The database is away for 10 s, and again a minute later.", func(t *testing.T, s *site) {
			for _, at := range []time.Duration{52 * time.Second, 112 * time.Second} { // just before the tasks that run once a minute
				s.run(t, time.Until(s.began.Add(at)))
				s.stopDatabase(t, 10*time.Second)
			}
		}},
		{"ShortOutage", "The database is away for 65 s.", func(t *testing.T, s *site) { s.stopDatabase(t, 65*time.Second) }},
		{"LongOutage", "The database is away for over three minutes.", func(t *testing.T, s *site) { s.stopDatabase(t, incident) }},
		{"ShortRefusal", "The workers' password is refused for 30 s.", func(t *testing.T, s *site) {
			former := s.setPassword(t, "another")
			s.run(t, 30*time.Second)
			s.setPassword(t, former)
		}},
		{"NewPassword", "The workers' password is changed, and a restart brings the new one.", func(t *testing.T, s *site) {
			s.setPassword(t, "another")
			s.run(t, 90*time.Second)
		}},
		{"PartnerDown", "A partner answers 503 for over three minutes.", func(t *testing.T, s *site) {
			s.partner.down.Store(true)
			s.run(t, incident)
			s.partner.down.Store(false)
		}},
		{"PartnerSlow", "A partner takes 20 s for each answer, and the queue keeps up.", func(t *testing.T, s *site) { s.delayPartner(t, 20*time.Second) }},
		{"PartnerHangs", "A partner hangs for over three minutes, and workflows time out.", func(t *testing.T, s *site) {
			s.timeout = 10 * time.Second
			s.delayPartner(t, time.Hour)
		}},
	}
}

// table returns the cells of each row of the manual's table, by its first cell.
func table(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile(root + "/docs/runbooks/README.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## What ordinary events raise\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := map[string][]string{}
	for _, row := range regexp.MustCompile(`(?m)^\| ([A-Z].*?) \| (.*?) \| (.*?) \|$`).FindAllStringSubmatch(section, -1) {
		rows[row[1]] = row[2:]
	}
	return rows
}

func TestAnEventRaisesOnlyItsAlertsAndAllClear(t *testing.T) {
	rows := table(t)
	require.Len(t, rows, len(events()))
	for _, e := range events() {
		require.Contains(t, rows, e.row)
		for column, api := range []string{"Own", "Adopted"} {
			t.Run(e.name+api, func(t *testing.T) {
				t.Parallel()
				alerts := regexp.MustCompile(`\w+_\w+`).FindAllString(rows[e.row][column], -1)
				s := newSite(t, api == "Adopted", e.name == "ShortRefusal" || e.name == "NewPassword")
				s.run(t, scrapeInterval)
				e.happen(t, s)
				s.run(t, aftermath)
				if slices.Contains(alerts, "workflows_failing") {
					s.run(t, aftermath) // until most failures have left their window
				}

				// Azure raises these two alerts from single lines of the log.
				for _, alert := range []string{"observation_stalled", "workflows_failing"} {
					assert.Equal(t, slices.Contains(alerts, alert), s.logged(alert), "whether %s was logged", alert)
				}
				s.requireOrdersSucceed(t)
				s.recording.requireAlerts(t, alerts)
			})
		}
	}
}
