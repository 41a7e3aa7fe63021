// Package pooler puts a real PgBouncer before a test's database.
package pooler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
)

// Start starts PgBouncer before the database of a URL, and returns the URL through it. That is a Unix socket in a directory of its own,
// so that no port can be taken. mode is the pool_mode, and ignored lists the start-up parameters that are dropped instead of refused.
func Start(t *testing.T, direct, mode, ignored string) string {
	t.Helper()
	to, err := pgconn.ParseConfig(direct)
	require.NoError(t, err)
	dir, err := os.MkdirTemp("", "pooler")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	process, err := command(t.Context(), dir, map[string][]byte{settingsFile: fmt.Appendf(nil, `
[databases]
* = host=127.0.0.1 port=%d user=%s password=%s
[pgbouncer]
listen_addr =
unix_socket_dir = %s
auth_type = any
pool_mode = %s
ignore_startup_parameters = %s
default_pool_size = 60
`, to.Port, to.User, to.Password, dir, mode, ignored)})
	require.NoError(t, err)
	child.Start(t, process)
	harness.Await(t, "pgbouncer listens", func() bool { return listens(t.Context(), dir, "6432") })
	return fmt.Sprintf("postgres:///%s?host=%s&port=6432&user=%s&password=%s", to.Database, url.QueryEscape(dir), to.User, to.Password)
}

const settingsFile = "pgbouncer.ini"

// command writes the files into dir, and returns the command that runs PgBouncer with them.
func command(ctx context.Context, dir string, files map[string][]byte) (*exec.Cmd, error) {
	binary, err := exec.LookPath("pgbouncer")
	if err != nil {
		binary, err = exec.LookPath("/usr/sbin/pgbouncer") // not in every account's PATH
	}
	if err != nil {
		return nil, fmt.Errorf("install pgbouncer: %w", err)
	}
	paths := []string{dir}
	for name, content := range files {
		paths = append(paths, filepath.Join(dir, name))
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	process := exec.CommandContext(ctx, binary, filepath.Join(dir, settingsFile))
	process.SysProcAttr = cmp.Or(harness.OwnSession(), &syscall.SysProcAttr{})
	if err == nil && os.Getuid() == 0 {
		process.SysProcAttr.Credential, err = nobody(paths)
	}
	return process, err
}

// nobody is the account that pgbouncer runs as instead of root, which it refuses; it gets the named files.
func nobody(files []string) (*syscall.Credential, error) {
	account, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	err = errors.Join(uidErr, gidErr)
	for _, file := range files {
		err = errors.Join(err, os.Chown(file, uid, gid))
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, err
}
