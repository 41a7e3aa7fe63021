//go:build integration

package guide_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/guide"
	"github.com/kesita/platform/test/compat/installation"
)

// readmeProgram builds the program that the release's README shows or links as NAME/main.go, against the checkout.
func readmeProgram(t *testing.T, r compat.Release, name string) string {
	readme, path := r.Tree(t).Read(t, "README.md"), guide.Example+"/"+name+"/main.go"
	text := guide.Files(readme)[name+"/main.go"]
	if text == "" && strings.Contains(readme, "]("+path+")") {
		text = r.Tree(t).Read(t, path)
	}
	require.NotEmpty(t, text, "the README's program was not found")
	files := compat.Files{"cmd/" + name + "/main.go": text}
	return compat.Checkout(t).Workspace(t, name+"-"+r.Name(), files).Program(t, name)
}

// The README has had both of these programs since the release that brought adoption.

func TestReadme_ItsDBOSApplicationIsAdoptedAndTakenOver(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Adopted, func(t *testing.T, r compat.Release) {
		program, kesita, server := readmeProgram(t, r, "plain"), compat.Checkout(t).Tool(t), installation.StartServer(t)
		environ := []string{"DATABASE_URL=" + server.CreateApplication("shop", `create table charge (order_id text primary key)`)}
		require.NoError(t, installation.Run(t, kesita, environ, "adopt", "--application", "shop", "--yes").Err())

		first := installation.Start(t, program, environ).AwaitOutput("kill -9")
		second := installation.Start(t, program, environ)
		first.Kill()
		second.AwaitOutput("charged order-1")
		require.Equal(t, "order-1", server.Text("shop", `select order_id from charge`))
	})
}

func TestReadme_ItsSmallestServiceRunsWithDev(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Adopted, func(t *testing.T, r compat.Release) {
		program := readmeProgram(t, r, "first")
		folder, err := os.MkdirTemp("", "kesita-readme-")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, os.RemoveAll(folder)) })
		require.NoError(t, os.Chmod(folder, 0o755)) // for root, PostgreSQL runs under another account

		dev := installation.Start(t, program, os.Environ(), "dev", "--dir", folder)
		defer dev.Stop() // a kill would leave its PostgreSQL running
		dev.AwaitOutput("workflows submit")
		result := installation.Run(t, program, os.Environ(), "dev", "--dir", folder, "workflows", "submit", "--wait", "remind", `"2026-0001"`)
		require.NoError(t, result.Err())
		require.Contains(t, result.Stdout, "sent: Please pay invoice 2026-0001")
	})
}
