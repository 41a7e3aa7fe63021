//go:build integration

package terraform_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/terraform"
)

func TestTerraform_KeepsInputsDefaultsAndOutputs(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Terraform, func(t *testing.T, r compat.Release) {
		r.Refuse(t, compat.Terraform, terraform.InterfaceBreaks(load(t, r.Tree(t).Dir), load(t, compat.Checkout(t).Dir)))
	})
}

func TestTerraform_NoAddressVanishesWithoutABlock(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Addresses, func(t *testing.T, r compat.Release) {
		r.Refuse(t, compat.Addresses, terraform.AddressBreaks(load(t, r.Tree(t).Dir), load(t, compat.Checkout(t).Dir)))
	})
}

func load(t *testing.T, dir string) terraform.Modules {
	modules, err := terraform.Load(dir)
	require.NoError(t, err)
	require.NotEmpty(t, modules)
	return modules
}

// planted is a change of the module m. In its texts a semicolon stands for a line break.
type planted struct{ old, current, want string }

func (p planted) judge(t *testing.T, compare func(old, current terraform.Modules) []string) {
	tree := func(text string) terraform.Modules {
		files := compat.Files{"m/main.tf": strings.ReplaceAll(text, ";", "\n"), "child/main.tf": `resource "disk" "a" {}`}
		if text == "" {
			delete(files, "m/main.tf")
		}
		return load(t, files.Write(t, t.TempDir()))
	}
	require.Equal(t, p.want, strings.ReplaceAll(strings.Join(compare(tree(p.old), tree(p.current)), "; "), "m: ", ""))
}

func TestTerraform_PlantedChangesOfTheInterfaceAreJudged(t *testing.T) {
	t.Parallel()
	v := func(body string) string { return `variable "v" {;` + body + ";}" }
	o := func(body string) string { return `output "o" {;` + body + ";}" }
	sized := v(`type = map(object({size = optional(number, 1)}))`)
	for name, p := range map[string]planted{
		"a new optional variable":   {o("value = 1"), o("value = 1") + ";" + v("default = 1"), ""},
		"a new required variable":   {o("value = 1"), o("value = 1") + ";" + v(""), "variable v is newly required"},
		"a lost module":             {v(""), "", "the module is gone"},
		"a lost variable":           {v(""), o("value = 1"), "variable v is gone"},
		"a lost default":            {v("default = 1"), v(""), "variable v is newly required"},
		"another default":           {v(`default = "15"`), v(`default = "17"`), `the default of v was "15" and is "17"`},
		"a wider type":              {v("type = number"), v("type = string"), ""},
		"a narrower type":           {v("type = string"), v("type = number"), "variable v was string and is number"},
		"null refused":              {v(""), v("nullable = false"), "variable v no longer takes null"},
		"a lost attribute":          {sized, v("type = map(object({}))"), "variable v[*].size is gone"},
		"a required attribute":      {sized, v("type = map(object({size = number}))"), "variable v[*].size is newly required"},
		"another attribute default": {sized, v("type = map(object({size = optional(number, 2)}))"), "the default of v[*].size was 1 and is 2"},
		"a new optional attribute": {
			v("type = object({a = optional(number, 1)});default = {}"), v("type = object({a = optional(number, 1), b = optional(bool, true)});default = {}"), "",
		},
		"a lost output":      {o("value = 1"), v("default = 1"), "output o is gone"},
		"a sensitive output": {o("value = 1"), o("value = 1;sensitive = true"), "output o is newly sensitive"},
		"a lost key":         {o("value = {for k in x : k => {id = k, name = k}}"), o("value = {for k in x : k => {id = k}}"), "output o[*].name is gone"},
	} {
		t.Run(name, func(t *testing.T) { p.judge(t, terraform.InterfaceBreaks) })
	}
}

func TestTerraform_PlantedChangesOfAddressesAreJudged(t *testing.T) {
	t.Parallel()
	const (
		a, b     = `resource "disk" "a" {};`, `resource "disk" "b" {};`
		database = "azurerm_postgresql_flexible_server_database"
		call     = `module "c" { source = "../child" };`
		gone     = " is gone without a moved or removed block, so a plan destroys it"
		rekeyed  = " has other instance keys and no moved block, so a plan destroys it"
	)
	moved := func(from, to string) string { return "moved {;from = " + from + ";to = " + to + ";};" }
	removed := func(from, destroy string) string {
		return "removed {;from = " + from + ";lifecycle { destroy = " + destroy + " };};"
	}
	for name, p := range map[string]planted{
		"renamed":                {a, b, "disk.a" + gone},
		"moved":                  {a, b + moved("disk.a", "disk.b"), ""},
		"moved twice":            {a, b + moved("disk.a", "disk.x") + moved("disk.x", "disk.b"), ""},
		"moved to nothing":       {a, b + moved("disk.a", "disk.x"), "disk.a" + gone},
		"moved into a module":    {a, call + moved("disk.a", "module.c.disk.a"), ""},
		"moved out of a module":  {call, a + moved("module.c.disk.a", "disk.a"), ""},
		"removed":                {a, removed("disk.a", "true"), ""},
		"a database forgotten":   {`resource "` + database + `" "d" {}`, removed(database+".d", "false"), ""},
		"a database destroyed":   {`resource "` + database + `" "d" {}`, removed(database+".d", "true"), database + ".d holds data, and its removed block lacks destroy = false"},
		"counted":                {a, `resource "disk" "a" { count = 1 }`, ""},
		"keyed":                  {a, `resource "disk" "a" { for_each = x }`, "disk.a" + rekeyed},
		"keyed and moved":        {a, `resource "disk" "a" { for_each = x };` + moved("disk.a", `disk.a["k"]`), ""},
		"a lost module call":     {call, b, "module.c" + gone + "; module.c.disk.a" + gone},
		"a module call moved":    {call, `module "d" { source = "../child" };` + moved("module.c", "module.d"), ""},
		"a module call replaced": {call, `module "c" { source = "../other" }`, "module.c.disk.a" + gone},
	} {
		t.Run(name, func(t *testing.T) { p.judge(t, terraform.AddressBreaks) })
	}
}
