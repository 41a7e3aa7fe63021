package scaffold_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/internal/scaffold"
)

const required = "require github.com/kesita/platform v0.0.0-20261230043448-0123456789ab\n"

func read(t *testing.T, path ...string) string {
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

func write(t *testing.T, text string, path ...string) string {
	file := filepath.Join(path...)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}

func newModule(t *testing.T, name, directives string) string {
	root := t.TempDir()
	write(t, "module example.com/"+name+"\n"+directives, root, "go.mod")
	write(t, "package main\n", root, "main.go")
	return root
}

func invoices() scaffold.Values {
	return scaffold.Values{
		Schema: "invoices", Secret: []string{"MAIL_URL"}, Workflow: "remind", Input: `"{id}"`,
		Context: "example", Registry: "registry.example.com/acme", DatabaseHost: "postgres.example.com", Administrator: "postgres", Connections: 220,
		Prometheus: "https://prometheus.example.com",
	}
}

func shop() scaffold.Values {
	v := invoices()
	v.Schema, v.Adopted, v.Secret = "", "shop", []string{"PARTNER_URL"}
	v.Port, v.PathPrefix, v.DatabaseURLVariable, v.ExistingDatabase = 3000, "/internal", "SHOP_DB", "shop@shop"
	v.Workflow, v.Queue, v.Input = "checkout", "orders", `{"id": "{id}"}`
	return v
}

//go:generate env UPDATE_PAGES=1 go test -run TestExamples_ .
func TestExamples_AreTheOutputOfInit(t *testing.T) {
	t.Parallel()
	for name, values := range map[string]scaffold.Values{"shop": shop(), "invoices": invoices()} {
		root, example := newModule(t, name, ""), "../../../../examples/"+name
		write(t, read(t, example, "go.mod"), root, "go.mod")
		result, err := scaffold.Write(root, values)
		require.NoError(t, err)
		for _, file := range result.Files {
			if os.Getenv("UPDATE_PAGES") != "" {
				write(t, read(t, root, file), example, file)
			}
			require.Equal(t, read(t, root, file), read(t, example, file), "stale: run go generate ./cmd/kesita/internal/scaffold")
		}
	}
}

func TestWrite_PinsTheModulesToTheKesitaOfGoMod(t *testing.T) {
	t.Parallel()
	const replace = required + "replace github.com/kesita/platform "
	for directives, source := range map[string]string{
		required: "git::https://github.com/kesita/platform.git//infra/application?ref=0123456789ab",
		"require github.com/kesita/platform v1.2.0\r\n":       "git::https://github.com/kesita/platform.git//infra/application?ref=v1.2.0",
		replace + "=> git.example.com/acme/kesita.git v1.3.0": "git::https://git.example.com/acme/kesita.git//infra/application?ref=v1.3.0",
		replace + "v1.0.0 => ../unused":                       "git::https://github.com/kesita/platform.git//infra/application?ref=0123456789ab",
		replace + "=> ../kesita":                              "../../../kesita/infra/application",
	} {
		root := newModule(t, "shop", directives)
		_, err := scaffold.Write(root, shop())
		require.NoError(t, err)
		require.Contains(t, read(t, root, "deploy/production/main.tf"), `source = "`+source+`"`)
		_, differs := scaffold.PinDiffers(root, root+"/deploy/staging")
		require.False(t, differs, directives)
		_, differs = scaffold.PinDiffers(newModule(t, "shop", "require github.com/kesita/platform v1.9.0"), root+"/deploy/staging")
		require.Equal(t, strings.HasPrefix(source, "git::"), differs, directives)
	}
}

func TestWrite_NamesEveryValueThatItLacks(t *testing.T) {
	t.Parallel()
	root := newModule(t, "shop", required)
	write(t, "package main\n", root, "cmd/seed/main.go")
	_, err := scaffold.Write(root, scaffold.Values{Secret: []string{"KEY=made-up"}})
	for _, flag := range []string{"adopted", "schema", "program: one of seed, shop", "secret", "context", "registry", "database-host", "connections", "prometheus", "workflow"} {
		require.ErrorContains(t, err, "--"+flag)
	}
	require.NotContains(t, err.Error(), "made-up")
	require.NoDirExists(t, root+"/deploy")

	_, err = scaffold.Write(root, scaffold.Values{Adopted: "console"})
	require.ErrorContains(t, err, "another name than console")

	_, err = scaffold.Write(newModule(t, "shop", ""), shop())
	require.ErrorContains(t, err, "go.mod does not require Kesita")
}

func TestWrite_OverwritesNothing(t *testing.T) {
	t.Parallel()
	root := newModule(t, "shop", required)
	own := write(t, "# ours", root, "deploy/staging/main.tf")
	_, err := scaffold.Write(root, shop())
	require.ErrorContains(t, err, "deploy/staging/main.tf")
	require.Equal(t, "# ours", read(t, own))
	require.NoDirExists(t, root+"/deploy/production")

	for range 2 { // the second run completes the first
		require.NoError(t, os.Remove(own))
		_, err = scaffold.Write(root, shop())
		require.NoError(t, err)
	}
	require.FileExists(t, own)
}

func TestWrite_QuotesValuesAndCopiesNoPrivateKey(t *testing.T) {
	t.Parallel()
	const certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	root, values := newModule(t, "shop", required), shop()
	write(t, "FROM golang\n", root, "Dockerfile")
	values.Adopted, values.Input, values.ProductionContext = `Acme "Shop" ${x}`, "\"`\"", "live"
	values.PrometheusOperator = map[string]string{"app.kubernetes.io/name": "prometheus", "release": "stack"}
	values.DatabaseCA = write(t, strings.ReplaceAll("\ufeff"+certificate, "\n", "\r\n")+strings.ReplaceAll(certificate, "CERTIFICATE", "PRIVATE KEY"), root, "both.pem")
	result, err := scaffold.Write(root, values)
	require.NoError(t, err)

	main := read(t, root, "deploy/production/main.tf")
	_, problems := hclsyntax.ParseConfig([]byte(main), "main.tf", hcl.InitialPos)
	require.Empty(t, problems)
	require.Contains(t, main, `"Acme \"Shop\" $${x}"`)
	require.Contains(t, main, `"acme-shop-x"`)
	require.Contains(t, read(t, root, "deploy/production/versions.tf"), `"live"`)
	require.NotContains(t, read(t, root, "deploy/staging/versions.tf"), `"live"`)
	require.Equal(t, certificate, read(t, root, "deploy/production/database-ca.crt"))
	require.Contains(t, result.Warnings[0], "operator.HandleCommands")
	require.Contains(t, read(t, root, ".github/workflows/kesita.yml"), `release stage "$IMAGE"`)
}

func TestWrite_GivesASecondApplicationItsOwnFolderAndWorkflow(t *testing.T) {
	t.Parallel()
	root := newModule(t, "shop", required+"replace github.com/kesita/platform => ../kesita\n")
	write(t, "package main\n", root, "cmd/invoices/main.go")
	for _, values := range []scaffold.Values{shop(), invoices(), shop(), invoices()} {
		_, err := scaffold.Write(root, values)
		require.NoError(t, err)
	}
	require.NoDirExists(t, root+"/deploy/shop")
	require.Contains(t, read(t, root, "deploy/invoices/production/main.tf"), `"../../../../kesita/infra/application"`)
	require.Contains(t, read(t, root, "deploy/invoices/staging/go.mod"), "=> ../../../../kesita\n")
	require.Contains(t, read(t, root, "deploy/invoices/staging/staging_test.go"), `"../../../.release/report.json"`)
	workflow := read(t, root, ".github/workflows/kesita-invoices.yml")
	require.Contains(t, workflow, "refs/heads/kesita-invoices-release")
	require.NotRegexp(t, "deploy/(staging|production)", workflow)
}

func TestWrite_GivesTheStagingTestAModuleWithTheSameKesita(t *testing.T) {
	t.Parallel()
	const fork = "replace github.com/kesita/platform => git.example.com/acme/kesita.git v1.3.0\n"
	root := newModule(t, "shop", required+fork)
	write(t, "go 1.26.0\nuse .\n", root, "go.work")
	_, err := scaffold.Write(root, shop())
	require.NoError(t, err)
	require.Contains(t, read(t, root, "deploy/staging/go.mod"), required+"\n"+fork)
	require.FileExists(t, root+"/deploy/staging/go.work", "go test refuses a module that its workspace does not list")

	write(t, "module staging\n"+required, root, "deploy/staging/go.mod")
	_, differs := scaffold.PinDiffers(root, root+"/deploy/staging")
	require.True(t, differs)
}

func TestWrite_NeedsNoMainPackageForAnImageOfTheTeam(t *testing.T) {
	t.Parallel()
	root, values := newModule(t, "shop", required), shop()
	require.NoError(t, os.Remove(root+"/main.go"))
	values.Image, values.Arg, values.Architecture = "backend", []string{"serve", "--queues=a,b"}, "arm64"
	result, err := scaffold.Write(root, values)
	require.NoError(t, err)
	require.Contains(t, result.Next, `docker build --platform linux/arm64 --tag "$IMAGE" .`)
	for _, value := range []string{`"registry.example.com/acme/backend"`, `["serve", "--queues=a,b"]`, `"arm64"`} {
		require.Contains(t, read(t, root, "deploy/production/main.tf"), value)
	}
}
