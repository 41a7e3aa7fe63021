//go:build integration

package guide_test

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/guide"
	"github.com/kesita/platform/test/compat/installation"
)

const (
	service = "invoices"
	invoice = "2026-0002"
)

func filesOf(t *testing.T, r compat.Release) compat.Files {
	files := guide.Service(t, r.Tree(t))
	require.Contains(t, files, "cmd/invoices/main.go")
	return files
}

// deploy follows the guide: an administrator creates the database, the owner migrates, and a worker starts.
func deploy(t *testing.T, r compat.Release, program string) (*installation.Server, *installation.Process) {
	server := installation.StartServer(t)
	server.CreateService(service, filesOf(t, r)["administrator.sql"])
	require.NoError(t, server.Migrate(service, program))
	return server, server.StartWorker(service, program).AwaitReady()
}

func callAPI(t *testing.T, server *installation.Server, program string, args ...string) {
	url := server.LoginURL(service, "api")
	environ := []string{"DATABASE_URL=" + url, "INVOICES_API_DATABASE_URL=" + url}
	require.NoError(t, installation.Run(t, program, environ, args...).Err())
}

func requireReminder(t *testing.T, server *installation.Server) {
	require.NoError(t, server.Finish(service, "remind/"+invoice))
	require.Equal(t, invoice, server.Text(service, `select invoice from invoices.reminder`))
}

func TestGuide_ItsServiceCompilesRunsAndPassesItsOwnTest(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Guide, func(t *testing.T, r compat.Release) {
		files := filesOf(t, r)
		workspace := compat.Checkout(t).Workspace(t, "guide-"+r.Name(), files)
		server, worker := deploy(t, r, workspace.Program(t, service))
		tested := "./worker/invoices"
		switch { // the first guide submits only in its test
		case files["cmd/api/main.go"] != "":
			tested = "./cmd/invoices"
			useExample(t, server, worker, workspace)
		case files["cmd/remind/main.go"] != "":
			remind := workspace.Program(t, "remind")
			callAPI(t, server, remind, "now", invoice)
			requireReminder(t, server)
			callAPI(t, server, remind, "later", "2026-0003")
			server.Await("DELAYED", service, `select status from dbos.workflow_status where workflow_uuid = 'chase/2026-0003'`)
			callAPI(t, server, remind, "paid", "2026-0003")
			require.Equal(t, "CANCELLED", server.Status(service, "chase/2026-0003"))
		}
		worker.Stop()
		out, err := compat.Run(t.Context(), workspace.Dir, "go", "test", "-count=1", "-vet=off", "-v", tested)
		require.NoError(t, err)
		require.Contains(t, out, "--- PASS")
	})
}

// useExample uses the service's own commands, its API program and its route, as the guide does.
func useExample(t *testing.T, server *installation.Server, worker *installation.Process, workspace compat.Workspace) {
	callAPI(t, server, workspace.Program(t, service), "workflows", "submit", "--wait", "--id", "remind/"+invoice, "remind", strconv.Quote(invoice))
	requireReminder(t, server)
	_, body, err := installation.Request(t, http.MethodGet, worker.URL()+"/reminders/"+invoice, nil, "")
	require.NoError(t, err)
	require.JSONEq(t, `{"reminders": 1}`, string(body))

	api := workspace.Program(t, "api")
	callAPI(t, server, api, "issue", "2026-0003")
	callAPI(t, server, api, "paid", "2026-0003")
	require.NoError(t, server.Finish(service, "chase/2026-0003"))
}

// A README that shows only a part of its program has a folder in testdata with the rest: imports, a migration and a program that submits.
func TestReadme_ItsPartOfAProgramCompilesAndRuns(t *testing.T) {
	t.Parallel()
	for _, r := range compat.Releases(t, compat.Guide) {
		program := guide.ReadmeProgram(r.Tree(t).Read(t, "README.md"))
		if program == "" {
			require.NoDirExists(t, filepath.Join("testdata", r.Name()), "the README's program was not found")
			continue
		}
		t.Run(r.Name(), func(t *testing.T) {
			t.Parallel()
			files := compat.ReadFiles(t, filepath.Join("testdata", r.Name()))
			files["cmd/readme/main.go"] += program
			workspace := compat.Checkout(t).Workspace(t, "readme-"+r.Name(), files)
			server, worker := deploy(t, r, workspace.Program(t, "readme"))
			callAPI(t, server, workspace.Program(t, "submit"), invoice)
			requireReminder(t, server)
			worker.Stop()
		})
	}
}

func TestGuide_APlantedRenamingIsFound(t *testing.T) {
	t.Parallel()
	r := compat.Releases(t, compat.Guide)[0]
	tree, folder := r.Tree(t), t.TempDir()
	replace := map[string]string{}
	for name, text := range compat.ReadFiles(t, filepath.Join(tree.Dir, "worker/app")) {
		if strings.Contains(text, "\nfunc Main(") {
			compat.Files{name: strings.Replace(text, "\nfunc Main(", "\nfunc Renamed(", 1)}.Write(t, folder)
			replace[filepath.Join(tree.Dir, "worker/app", name)] = filepath.Join(folder, name)
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	compat.Files{"overlay.json": string(overlay)}.Write(t, folder)
	_, err = tree.Workspace(t, "planted", filesOf(t, r)).Build(t, service, "-overlay", filepath.Join(folder, "overlay.json"))
	require.ErrorContains(t, err, "undefined: app.Main")
}
