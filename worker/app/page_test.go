package app_test

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/services"
)

const page = "../../docs/configuration.md"

// The tables of this page, and of the bundled services' pages, are written by `go generate ./worker/app`.
//
//go:generate env UPDATE_PAGES=1 go test -run TestTheConfigurationPageIsCurrent .
func TestTheConfigurationPageIsCurrent(t *testing.T) {
	t.Parallel()
	requireTable(t, page, "settings", settingsTable(t, app.Service{}.Variables()))
	requireTable(t, page, "kesita", libraryTable())
	for _, service := range services.All() {
		requireTable(t, "../"+service.Schema+"/README.md", service.Schema, settingsTable(t, service.Settings.Variables()))
	}
}

// requireTable compares a table with what stands between the marks of this name.
func requireTable(t *testing.T, path, name, table string) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	begin, end := "<!-- "+name+": begin -->\n", "<!-- "+name+": end -->"
	before, rest, found := strings.Cut(string(content), begin)
	require.True(t, found, "%s has no line %s", path, begin)
	shown, after, found := strings.Cut(rest, end)
	require.True(t, found, "%s has no line %s", path, end)
	if os.Getenv("UPDATE_PAGES") != "" {
		require.NoError(t, os.WriteFile(path, []byte(before+begin+table+end+after), 0o644))
		return
	}
	require.Equal(t, table, shown, "%s is stale: run go generate ./worker/app", path)
}

func settingsTable(t *testing.T, list []app.Variable) string {
	t.Helper()
	var table strings.Builder
	table.WriteString("| variable | default | accepts | meaning |\n| --- | --- | --- | --- |\n")
	for _, v := range list {
		require.NotEmpty(t, v.About, v.Name)
		require.True(t, v.Secret || !strings.HasSuffix(v.Name, "_URL"), "%s can hold a password", v.Name)
		standard := "none"
		if v.Required {
			standard = "required"
		} else if v.Default != "" {
			standard = "`" + v.Default + "`"
		}
		accepts := strings.TrimSuffix(v.Accepts, ", such as "+v.Default)
		if v.Secret {
			accepts += " (secret)"
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s | %s |\n", v.Name, standard, accepts, v.About)
	}
	return table.String()
}

func libraryTable() string {
	var table strings.Builder
	table.WriteString("| variable | default | accepts | read by | meaning |\n| --- | --- | --- | --- | --- |\n")
	for _, v := range variables.All() {
		standard := "none"
		if v.Default != "" {
			standard = "`" + v.Default + "`"
		}
		var programs []string
		for _, program := range v.ReadBy {
			programs = append(programs, string(program))
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s | %s | %s |\n", v.Name, standard, v.Accepts, strings.Join(programs, ", "), v.About)
	}
	return table.String()
}

func TestHelp_ListsTheLibraryVariablesThatTheCommandReads(t *testing.T) {
	t.Parallel()
	for line, program := range map[string]variables.Program{
		"--help": variables.ByWorker, "migrate --help": variables.ByMigration, "replay --help": variables.ByReplay,
	} {
		var help strings.Builder
		require.Zero(t, app.Main(t.Context(), shop(), strings.Fields(line), nil, &help, &help))
		var want []string
		for _, v := range variables.Of(program) {
			want = append(want, v.Name)
		}
		require.NotEmpty(t, want, line)
		require.Equal(t, want, regexp.MustCompile(`KESITA_\w+`).FindAllString(help.String(), -1), line)
	}
}

func TestEveryVariableIsDescribed(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[app.Settings]().Fields() {
		t.Run(field.Name, func(t *testing.T) {
			t.Parallel()
			require.Regexp(t, `^[A-Z]+(_[A-Z]+)*$`, field.Tag.Get("env"))
			require.NotEmpty(t, field.Tag.Get("about"))
			require.Contains(t, append(services.Names(), "all"), field.Tag.Get("services"))
			if strings.HasSuffix(field.Tag.Get("env"), "_URL") {
				require.Equal(t, reflect.TypeFor[app.Secret](), field.Type, "a URL can hold a password")
			}
			if field.Tag.Get("accepts") != "" {
				return
			}
			for _, tag := range []string{"min", "max", "envDefault"} {
				if field.Type == reflect.TypeFor[time.Duration]() {
					_, err := time.ParseDuration(field.Tag.Get(tag))
					require.NoError(t, err, tag)
					continue
				}
				require.Regexp(t, `^[0-9]+$`, field.Tag.Get(tag), tag)
			}
		})
	}
}
