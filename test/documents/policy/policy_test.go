// Package policy_test holds the house rules that no linter knows (those are in .golangci.yml). Each rule is a pattern that
// may not occur in some files, with examples of what it must find and what it must leave alone.
package policy_test

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/services"
)

const (
	production = `^(cmd|worker|coordination)/.*\.go$`
	tests      = `(_test\.go|test/[^/]*\.go)$|/testdata/`
)

// rule forbids a pattern in the files whose path matches in and not except.
type rule struct {
	name, why  string
	in, except string
	forbidden  string
	bad, good  []string // lines
}

func rules() []rule {
	return []rule{
		{
			name: "KESITA_ variables are named in internal/variables", why: "--help and the manual's table are made from its list",
			in: `^(cmd|coordination|internal|worker)/.*\.go$`, except: tests + `|^internal/variables/`,
			forbidden: "[\"`]KESITA_[A-Z0-9_]+=?[\"`]",
			bad:       []string{`os.Getenv("KESITA_DRAIN_TIME")`, "const name = `KESITA_SERVICES`", `"KESITA_REPLAY=" + mode`},
			good:      []string{`const prefix = "KESITA_"`, `help:"Sign with KESITA_SIGNING_KEY"`, "// KESITA_REPLAY is set"},
		},
		{
			name: "SQL lives in .sql files", why: "there a database's administrator finds it",
			in: production, except: tests + `|^coordination/internal/undocumented/`, // it recognises the SDK's statements by their text
			forbidden: "(?i)[\"`]\\s*(select\\s+(\\$|\\*|\\d|\\w+[(.]|.*\\sfrom\\s)|insert\\s+into\\s|update\\s+\\S+\\s+set\\s|delete\\s+from\\s|with\\s+\\w+\\s+as\\s+\\(|" +
				`(create|alter|drop)\s+(table|schema|role|index|function|trigger|view)\s+[^%\s]+[\s(;]|set\s+(local|session|role)\s|lock\s+table\s)`,
			bad:  []string{"`select id from job`", `"UPDATE job SET state = 1"`, "`select pg_advisory_lock(1)`", "`set local lock_timeout = 1`"},
			good: []string{`"select a file"`, `"update the index"`, `fmt.Errorf("create role %s: %w", name, err)`},
		},
		{
			name: "only coordination/journal names the SDK's tables", why: "an upgrade of the SDK must touch one package",
			in: `\.(go|sql)$`, except: tests + `|^(coordination/journal|coordination/internal/undocumented|test)/`,
			forbidden: `\bdbos\.[a-z_"]+\b|\bworkflow_status\b`,
			bad:       []string{"select 1 from dbos.notifications", `"workflow_status"`},
			good:      []string{"func f(dbos.Context) {}"},
		},
		{
			name: "only package undocumented knows the SDK's statements, messages and step names", why: "an upgrade of the SDK must touch one package",
			in: production, except: tests + `|^coordination/internal/undocumented/|^coordination/workflow/wait\.go$`, // it exports SleepStep
			forbidden: `"DBOS\.\w*"|"__DBOS_|"DBOS_JSON"|\bq\.Args\[|strings\.\w+\((q\.SQL|record\.Message)|record\.Message ==`,
			bad:       []string{`name == "DBOS.recv"`, `queue := q.Args[0]`, `strings.HasPrefix(q.SQL, "SELECT")`, `record.Message == "launched"`},
			good:      []string{"undocumented.Classify(q.SQL)", `"DBOS__APPID="`},
		},
		{
			name: "the platform's Go packages name no service", why: "product and corpus are only its first two users",
			// The released fields of app.Settings that belong to them are deprecated, and have to stay.
			in: `^(coordination|internal|worker)/.*\.(go|sql|html|js)$`, except: tests + `|^worker/(product|corpus|services)/|^worker/app/settings\.go$`,
			forbidden: `([pP]roduct|[cC]orpus)([^a-z]|$)|(PRODUCT|CORPUS)([^A-Z]|$)`,
			bad:       []string{`"kesita-product"`, "CORPUS_DATABASE_URL", "func openProduct()", "// as the corpus does", "product_api"},
			good:      []string{"timing.Production()", "PRODUCTION", "SHOP_DATABASE_URL"},
		},
		{
			name: "Terraform modules name no service of ours", why: "they deploy any team's services; ours are named in environments and examples",
			in: `^(modules|infra)/`, except: `^$`,
			forbidden: `(?i)(\b|_)(` + strings.Join(services.Names(), "|") + `)(\b|_)`,
			bad:       []string{`"used_by": "corpus"`, `var.service == "product"`, "PRODUCT_DATABASE_URL", "kesita-corpus"},
			good:      []string{`TIMING = "production"`, "setproduct(a, b)"},
		},
		{
			name: "no path of one machine", why: "the tree works wherever it is cloned",
			in: ``, except: `^$`,
			forbidden: `/` + `(home|Users)/\w+/`,
			bad:       []string{"cd /" + "home/ann/kesita"},
			good:      []string{"/usr/lib/postgresql/15/bin and /tmp/kesita"},
		},
	}
}

func TestTheRepositoryKeepsTheHouseRules(t *testing.T) {
	t.Parallel()
	files := repository(t)
	require.Contains(t, files, "go.mod")
	for _, r := range rules() {
		in, except, forbidden := regexp.MustCompile(r.in), regexp.MustCompile(r.except), regexp.MustCompile(r.forbidden)
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			for _, line := range r.bad {
				require.Regexp(t, forbidden, line)
			}
			for _, line := range r.good {
				require.NotRegexp(t, forbidden, line)
			}
			for path, text := range files {
				if !in.MatchString(path) || except.MatchString(path) {
					continue
				}
				for number, line := range strings.Split(text, "\n") {
					if found := forbidden.FindString(line); found != "" {
						t.Errorf("%s:%d: %q: %s, because %s", path, number+1, found, r.name, r.why)
					}
				}
			}
		})
	}
}

// The comment of package services lists what a new service needs.
func TestEachServiceStandsWhereItRuns(t *testing.T) {
	t.Parallel()
	files := repository(t)
	for _, name := range services.Names() {
		for path, line := range map[string]string{
			"compose.yaml": ` +image: kesita/%s:`,
			"environments/kubernetes/staging/main.tf":    ` +%s += \{`,
			"environments/kubernetes/production/main.tf": ` +%s += \{`,
			"environments/staging/foundation/main.tf":    ` +%s += \{`,
			"environments/staging/workers/main.tf":       ` +%s += \{`,
			"environments/production/foundation/main.tf": ` +%s += \{`,
			"environments/production/workers/main.tf":    ` +%s += \{`,
		} {
			if !regexp.MustCompile(`(?m)^` + fmt.Sprintf(line, name)).MatchString(files[path]) {
				t.Errorf("%s lacks the service %s, which worker/services lists", path, name)
			}
		}
	}
}

// repository is the text of each file by its path, without build output and caches.
func repository(t *testing.T) map[string]string {
	t.Helper()
	root, files := os.DirFS("../../.."), map[string]string{}
	require.NoError(t, fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.Name() == ".git" && !entry.IsDir(): // a file in a work tree
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", ".release", ".terraform", "test-results"}, entry.Name()):
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		text, err := fs.ReadFile(root, path)
		files[path] = string(text)
		return err
	}))
	return files
}
