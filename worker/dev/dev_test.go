//go:build integration

package dev_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/test/harness/terminal"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/dev"
)

const started = "Ctrl-C stops everything"

type settings struct {
	Greeting string `env:"GREETING,required"`
}

// The test binary is also the service's binary, when GREETER is set. Its value names a fault for the service to have.
func TestMain(m *testing.M) {
	fault, ok := os.LookupEnv("GREETER")
	if !ok {
		os.Exit(m.Run())
	}
	service := app.Service{
		Application: "greeter", Version: "greeter-v1", Schema: "greeter", Queues: []string{"greetings"},
		Settings: app.DeclareSettings[settings](nil),
		Commands: []app.Command{dev.Command(dev.Sample{Workflow: "greet", Input: `"O'Neill"`})},
		Register: func(_ context.Context, w *app.Worker) error {
			own, err := app.SettingsOf[settings](w)
			workflow.Register(w, "greet", func(_ workflow.Context, name string) (string, error) { return own.Greeting + ", " + name, nil })
			workflow.Register(w, "refuse", func(workflow.Context, int) (int, error) { return 0, errors.New("nobody is at home") })
			if fault == "register" {
				return fmt.Errorf("%w: no printer", coordination.ErrConfiguration)
			}
			return err
		},
	}
	if fault == "migration" {
		service.Migrations = fstest.MapFS{"migrations/00002_wrong.sql": {Data: []byte("-- +goose Up\ncreate tabel;")}}
	}
	os.Exit(app.Main(context.Background(), service, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}

// project is a developer's folder with the program ./greeter in it.
type project struct {
	dir  string
	user *syscall.Credential
}

func newProject(t *testing.T, mode fs.FileMode) project {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "kesita dev ") // others cannot enter a t.TempDir
	require.NoError(t, err)
	t.Cleanup(func() {
		if elsewhere, err := os.Readlink(filepath.Join(dir, ".kesita/greeter/postgres")); err == nil {
			require.NoError(t, os.RemoveAll(elsewhere))
		}
		require.NoError(t, os.RemoveAll(dir))
	})
	require.NoError(t, os.Chmod(dir, mode))
	self, err := os.Executable()
	require.NoError(t, err)
	program, err := os.ReadFile(self)
	require.NoError(t, err)
	syscall.ForkLock.RLock() // a process that is forked meanwhile would keep the file open, and so not executable
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "greeter"), program, 0o755))
	return project{dir: dir}
}

func (p project) start(t *testing.T, line string, environ ...string) *terminal.Terminal {
	t.Helper()
	programs, err := postgres.Find(t.Context(), 0, func(string) {}) // so that no test fetches a second copy
	require.NoError(t, err)
	command := exec.Command("sh", "-ec", line)
	command.Dir, command.SysProcAttr = p.dir, &syscall.SysProcAttr{Credential: p.user}
	command.Env = slices.Concat([]string{"PATH=" + programs + ":/usr/bin:/bin", "HOME=" + p.dir, "GREETER=", "GREETING=Hello"}, environ)
	return terminal.Start(t, command)
}

func (p project) develop(t *testing.T, environ ...string) *terminal.Terminal {
	t.Helper()
	return p.start(t, "exec ./greeter dev", environ...)
}

func (p project) succeed(t *testing.T, line string, environ ...string) string {
	t.Helper()
	second := p.start(t, line, environ...)
	require.Zero(t, second.Wait(t))
	return second.Text()
}

// addresses returns where the workers, the console and PostgreSQL listen.
func (p project) addresses(t *testing.T, first *terminal.Terminal) []string {
	t.Helper()
	found := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindAllString(first.Text()+p.succeed(t, "./greeter dev env"), -1)
	slices.Sort(found)
	found = slices.Compact(found)
	require.Len(t, found, 4)
	return found
}

func listening(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

func TestDev_KeepsDataAndPasswordsAcrossARestart(t *testing.T) {
	t.Parallel()
	// For root, the three are different ways to run PostgreSQL. For anybody else they are the same.
	for name, c := range map[string]struct {
		mode       fs.FileMode
		normalUser bool
	}{"InAnOpenFolder": {0o755, false}, "InAClosedFolder": {0o700, false}, "AsANormalUser": {0o700, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, c.mode)
			if c.normalUser && os.Geteuid() == 0 {
				const nobody = 65534
				p.user = &syscall.Credential{Uid: nobody, Gid: nobody}
				require.NoError(t, os.Chown(p.dir, nobody, nobody))
			}
			first := p.develop(t)
			pasted := first.Await(t, `  (cd .*\n.* workflows submit .*)\n(?s:.*)`+started)[1]
			require.Contains(t, p.succeed(t, "cd /; "+pasted+" --id first"), "Hello, O'Neill")
			urls, addresses := p.succeed(t, "./greeter dev env"), p.addresses(t, first)

			first.Interrupt()
			require.Zero(t, first.Wait(t))
			require.False(t, slices.ContainsFunc(addresses, listening), "Ctrl-C stops everything")
			require.NotRegexp(t, "WARN|ERROR", first.Text())

			p.develop(t).Await(t, started)
			require.Contains(t, p.succeed(t, "./greeter dev workflows result first"), "Hello, O'Neill")
			require.Equal(t, urls, p.succeed(t, "./greeter dev env"))
		})
	}
}

func TestDev_WhileItRuns(t *testing.T) {
	t.Parallel()
	p := newProject(t, 0o755)
	foreign := []string{"DATABASE_URL=nonsense", "DATABASE_IDENTITY=nonsense", "GREETER_API_DATABASE_PASSWORD=wrong", "ADMIN_DATABASE_URL=nonsense"}
	first := p.start(t, "echo pid $$; exec ./greeter dev", foreign...)
	first.Await(t, started)

	t.Run("CommandsIgnoreTheDatabasesOfTheShell", func(t *testing.T) {
		require.Contains(t, p.succeed(t, `./greeter dev workflows submit --wait greet '"Ada"'`, foreign...), "Hello, Ada")
		require.Contains(t, p.succeed(t, "./greeter dev migrate", foreign...), "0 new migrations")
	})
	t.Run("TheConsoleShowsErrors", func(t *testing.T) {
		require.NotZero(t, p.start(t, "./greeter dev workflows submit --wait --id rude refuse 0").Wait(t))
		response, err := http.Get(first.Await(t, `(?i)console.*(http://127\.0\.0\.1:\d+)`)[1] + "/workflow?id=rude")
		require.NoError(t, err)
		page, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Contains(t, string(page), "nobody is at home")
		require.NotContains(t, first.Text(), "nobody is at home", "the log")
	})
	t.Run("ASecondOneIsRefused", func(t *testing.T) {
		second := p.develop(t)
		require.Equal(t, coordination.ExitUnavailable, second.Wait(t))
		require.Contains(t, second.Text(), "it already runs")
	})
	t.Run("AKilledWorkerStartsAgain", func(t *testing.T) {
		p.succeed(t, first.Await(t, `kill -9 \d+`)[0])
		first.Await(t, `worker-1 runs again`)
	})
	t.Run("PasswordsAreKeptFromOthersAndFromGit", func(t *testing.T) {
		info, err := os.Stat(filepath.Join(p.dir, ".kesita/greeter/state.json"))
		require.NoError(t, err)
		require.Equal(t, fs.FileMode(0o600), info.Mode())
		require.Equal(t, "?? greeter\n", p.succeed(t, "git init -q; git status --short"))
	})
	t.Run("ItsDeathLeavesNothingThatBlocksTheNextStart", func(t *testing.T) {
		addresses := p.addresses(t, first)
		pid, err := strconv.Atoi(first.Await(t, `pid (\d+)`)[1])
		require.NoError(t, err)
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
		harness.Await(t, "nothing listens", func() bool { return !slices.ContainsFunc(addresses, listening) })
		p.develop(t).Await(t, started)
	})
}

func TestDev_SaysWhyItCannotStart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		line, variable, says string
		status               int
	}{
		"MissingSetting":  {"./greeter dev", "GREETING=", "GREETING is not set", coordination.ExitConfiguration},
		"FailingRegister": {"./greeter dev", "GREETER=register", "no printer", coordination.ExitConfiguration},
		"WrongMigration":  {"./greeter dev", "GREETER=migration", `(?s)tabel.*the migration failed`, coordination.ExitInternal},
		"CommandAlone":    {"./greeter dev workflows list", "GREETER=", "start `./greeter dev` in another terminal", coordination.ExitUnavailable},
		"LostPasswords":   {"mkdir -p data/postgres; ./greeter dev --dir data", "GREETER=", "read the passwords in", coordination.ExitConfiguration},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := newProject(t, 0o755).start(t, c.line, c.variable)
			require.Equal(t, c.status, first.Wait(t))
			require.Regexp(t, c.says, first.Text())
		})
	}
}
