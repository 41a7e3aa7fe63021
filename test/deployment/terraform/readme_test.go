//go:build integration

package terraform_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-config-inspect/tfconfig"
	"github.com/stretchr/testify/require"
)

// The tables and the example of a module's page are written by `go generate ./test/deployment/terraform`.
func TestTheModulesPagesAreCurrent(t *testing.T) {
	t.Parallel()
	for _, folder := range append(modules(t), compositions(t)...) {
		t.Run(folder, func(t *testing.T) {
			t.Parallel()
			page := filepath.Join(source, folder, "README.md")
			written, err := os.ReadFile(page)
			require.NoError(t, err)
			current := replace(t, string(written), "tables", tables(t, folder))
			if folder == workerService || folder == kubernetesWorker {
				current = replace(t, current, "example", "\n```hcl\n"+example(t, folder, "https://github.com/kesita/platform", "COMMIT_HASH")+"```\n\n")
			}
			if os.Getenv("UPDATE_PAGES") != "" {
				require.NoError(t, os.WriteFile(page, []byte(current), 0o644))
				return
			}
			require.Equal(t, current, string(written), "%s is stale: run go generate ./test/deployment/terraform", page)
		})
	}
}

const (
	workerService    = "modules/worker_service"
	kubernetesWorker = "modules/kubernetes_worker"
	shared           = "modules/shared"
)

// example calls a module from a git repository at ref, with the values of its tests.
func example(t *testing.T, folder, repository, ref string) string {
	t.Helper()
	values := regexp.MustCompile(`(?m)^.`).ReplaceAllString(read(t, folder+valuesFile), "  $0")
	return "module \"orders\" {\n  source = \"git::" + repository + "//" + folder + "?ref=" + ref + "\"\n\n" + values + "}\n"
}

func replace(t *testing.T, page, part, text string) string {
	t.Helper()
	begin, end := "<!-- "+part+": begin -->\n", "<!-- "+part+": end -->"
	before, rest, found := strings.Cut(page, begin)
	require.True(t, found, "no line %s", begin)
	_, after, found := strings.Cut(rest, end)
	require.True(t, found, "no line %s", end)
	return before + begin + text + end + after
}

// tables describe what a module takes, makes and returns.
func tables(t *testing.T, folder string) string {
	t.Helper()
	module, faults := tfconfig.LoadModule(filepath.Join(source, folder))
	require.NoError(t, faults.Err())
	var out strings.Builder
	fmt.Fprintf(&out, "\n## Requirements\n\nTerraform %s%s.\n", strings.Join(module.RequiredCore, ", "), providers(module))
	for _, heading := range []string{"Required", "Optional"} {
		fmt.Fprintf(&out, "\n## %s inputs\n", heading)
		for _, name := range sorted(module.Variables) {
			if v := module.Variables[name]; v.Required == (heading == "Required") {
				fmt.Fprintf(&out, "\n### %s\n\n%s\n\n%s\n", name, cell(v.Description), typeAndDefault(t, v))
			}
		}
	}
	out.WriteString("\n## Outputs\n\n| name | meaning |\n| --- | --- |\n")
	for _, name := range sorted(module.Outputs) {
		fmt.Fprintf(&out, "| `%s` | %s |\n", name, cell(module.Outputs[name].Description))
	}
	if made := made(module); len(made) > 0 {
		out.WriteString("\n## What it makes\n\n" + strings.Join(made, "\n") + "\n")
	}
	return out.String() + "\n"
}

func providers(module *tfconfig.Module) string {
	var text strings.Builder
	for _, name := range sorted(module.RequiredProviders) {
		required := module.RequiredProviders[name]
		if required.Source == "" { // terraform_data's: it is part of Terraform, and nobody can require it
			continue
		}
		fmt.Fprintf(&text, "; provider %s %s", required.Source, strings.Join(required.VersionConstraints, ", "))
	}
	return text.String()
}

func made(module *tfconfig.Module) []string {
	var list []string
	for _, name := range sorted(module.ManagedResources) {
		list = append(list, "- `"+name+"`")
	}
	for _, name := range sorted(module.ModuleCalls) {
		list = append(list, "- module `"+name+"`, from `"+module.ModuleCalls[name].Source+"`")
	}
	return list
}

// longestInlineType is the length up to which a type is readable within a sentence.
const longestInlineType = 160

// typeAndDefault shows a longer type as a block, with the line breaks that it has in the module.
func typeAndDefault(t *testing.T, v *tfconfig.Variable) string {
	t.Helper()
	if short := oneLine(v.Type); len(short) <= longestInlineType || !strings.Contains(v.Type, "\n") {
		return "Type: `" + short + "`." + standard(t, v)
	}
	block := "Type:\n\n```hcl\n" + strings.ReplaceAll(v.Type, "\n  ", "\n") + "\n```"
	if v.Required {
		return block
	}
	return block + "\n\n" + strings.TrimSpace(standard(t, v))
}

func standard(t *testing.T, v *tfconfig.Variable) string {
	t.Helper()
	if v.Required {
		return ""
	}
	text, err := json.Marshal(v.Default)
	require.NoError(t, err)
	return " Default: `" + string(text) + "`."
}

var spaces = regexp.MustCompile(`\s+`)

// oneLine is a type without line breaks: its attributes get the commas that they can do without in a file.
func oneLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	var out strings.Builder
	for i, line := range lines {
		line = strings.TrimSpace(line)
		out.WriteString(spaces.ReplaceAllString(line, " "))
		if i+1 < len(lines) && !strings.HasSuffix(line, "{") && !strings.HasSuffix(line, "(") && !strings.HasPrefix(strings.TrimSpace(lines[i+1]), "}") {
			out.WriteString(",")
		}
		out.WriteString(" ")
	}
	return strings.TrimSpace(out.String())
}

func cell(text string) string {
	return strings.ReplaceAll(spaces.ReplaceAllString(strings.TrimSpace(text), " "), "|", "\\|")
}

func sorted[V any](m map[string]V) []string {
	names := make([]string, 0, len(m))
	for name := range m {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
