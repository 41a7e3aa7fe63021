//go:build integration

package commands_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/commands"
	"github.com/kesita/platform/test/compat/installation"
)

func TestCommands_KeepTheirFlagsArgumentsAndDefaults(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Commands, func(t *testing.T, r compat.Release) {
		old, current := r.Tree(t), compat.Checkout(t)
		var breaks []string
		for program, list := range map[string][]string{
			"kesita": commands.List(t, old.Program(t, "kesita")), "product": {"", "migrate"}, "corpus": {"", "migrate"}, "provider": {""},
		} {
			before, now := old.Program(t, program), current.Program(t, program)
			for _, command := range list {
				breaks = append(breaks, commands.Breaks(t, before, now, command)...)
			}
		}
		r.Refuse(t, compat.Commands, breaks)
	})
}

func TestCommands_PlantedChangesAreJudged(t *testing.T) {
	t.Parallel()
	tree := compat.Releases(t, compat.Commands)[0].Tree(t)
	programs := map[string]string{"kesita": tree.Program(t, "kesita"), "provider": tree.Program(t, "provider"), "product": tree.Program(t, "product")}
	edit := func(script string) string { return `"$program" "$@" 2>&1 | sed '` + script + `'` }
	// lose hides a flag or a command from the help, and passes one on that the program does not know.
	lose := func(word string) string {
		return `case "$*" in *` + word + `*) exec "$program" $(echo "$@" | sed 's/` + word + `/&-x/');; esac; ` + edit("/"+word+"/d")
	}
	for name, c := range map[string]struct{ line, script, want string }{
		"a lost command":            {"kesita queues pause", lose("pause"), "is gone"},
		"a lost flag":               {"kesita corpus search", lose("-limit"), "--limit is gone"},
		"a lost flag of a worker":   {"product", lose("-ready"), "--ready is gone"},
		"a lost flag of a provider": {"provider", lose("-journal"), "--journal is gone"},
		"a hidden flag":             {"kesita corpus search", edit("/--limit=/d"), ""},
		"a lost short flag":         {"kesita version", edit("s/-o, /    /"), "-o is gone"},
		"another default":           {"kesita corpus search", edit("s/--limit=10/--limit=20/"), "--limit no longer defaults to 10"},
		"another default in words":  {"kesita console", edit("s/ 5s/ 15s/"), "--every no longer defaults to 5s"},
		"another default login":     {"product migrate", edit("s/product_api/api/"), "--api-login no longer defaults to product_api"},
		"a required flag":           {"kesita log", edit("1s/log/log --limit=INT/"), "now requires --limit"},
		"a required argument":       {"kesita explain", edit(`1s/\[<workflow-id>]/<workflow-id>/`), "requires more arguments"},
		"one argument for many":     {"kesita corpus add", edit(`1s/ \.\.\.//`), "takes fewer arguments"},
	} {
		t.Run(name, func(t *testing.T) {
			program, command, _ := strings.Cut(c.line, " ")
			breaks := commands.Breaks(t, programs[program], installation.Wrap(t, programs[program], c.script), command)
			require.Equal(t, c.want, strings.TrimPrefix(strings.Join(breaks, "; "), c.line+" "))
		})
	}
}

// documented returns the variables of all pages, so a service's own may move to its page.
func documented(t *testing.T, tree compat.Tree) []commands.Variable {
	pages, err := filepath.Glob(filepath.Join(tree.Dir, "docs", "*.md"))
	require.NoError(t, err)
	ofServices, err := filepath.Glob(filepath.Join(tree.Dir, "worker", "*", "README.md"))
	require.NoError(t, err)
	var variables []commands.Variable
	for _, page := range append(pages, ofServices...) {
		variables = append(variables, commands.Variables(tree.Read(t, strings.TrimPrefix(page, tree.Dir+"/")))...)
	}
	require.NotEmpty(t, variables)
	return variables
}

func TestSettings_KeepTheirNamesValuesAndDefaults(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Settings, func(t *testing.T, r compat.Release) {
		old, current := r.Tree(t), compat.Checkout(t)
		variables := documented(t, old)
		breaks := commands.DefaultBreaks(variables, documented(t, current))
		for _, service := range installation.Services() {
			breaks = append(breaks, commands.SettingBreaks(t, old.Program(t, service), current.Program(t, service), variables)...)
		}
		r.Refuse(t, compat.Settings, breaks)
	})
}

func TestSettings_PlantedChangesAreFound(t *testing.T) {
	t.Parallel()
	tree := compat.Releases(t, compat.Settings)[0].Tree(t)
	page := tree.Read(t, "docs/configuration.md")
	changed := strings.NewReplacer("`HTTP_TIMEOUT` | `60s`", "`HTTP_TIMEOUT` | `10s`", "`LOG_LEVEL`", "`VERBOSITY`").Replace(page)
	require.Equal(t, []string{"the default of HTTP_TIMEOUT was `60s` and is `10s`", "LOG_LEVEL is no longer documented"},
		commands.DefaultBreaks(commands.Variables(page), commands.Variables(changed)))

	worker := tree.Program(t, "product")
	variables := slices.DeleteFunc(commands.Variables(page), func(v commands.Variable) bool { return v.Name != "QUEUE_CONCURRENCY" && v.Name != "LOG_LEVEL" })
	for script, want := range map[string]string{
		`unset QUEUE_CONCURRENCY`:                                "product no longer reads QUEUE_CONCURRENCY",
		`[ "$QUEUE_CONCURRENCY" = 1000 ] && QUEUE_CONCURRENCY=0`: "product no longer accepts QUEUE_CONCURRENCY=1000",
		`[ "$LOG_LEVEL" = error ] && LOG_LEVEL=unknown`:          "product no longer accepts LOG_LEVEL=error",
		`unset PROVIDER_URL`:                                     "product no longer starts with the variables that it needed",
	} {
		breaks := commands.SettingBreaks(t, worker, installation.Wrap(t, worker, script+`; exec "$program"`), variables)
		require.Len(t, breaks, 1, script)
		require.Contains(t, breaks[0], want)
	}
}
