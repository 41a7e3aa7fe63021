package pooler

import (
	"context"
	_ "embed" // the settings
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/kesita/platform/internal/postgres"
	"github.com/kesita/platform/test/harness/child"
)

//go:embed tls.ini
var tlsSettings string

// StartTLS starts PgBouncer in session mode on a loopback port, and requires TLS on both of its sides. It connects to targetPort, shows the
// certificate of server, and accepts the logins in passwords. It runs until stop is called or ctx ends.
func StartTLS(ctx context.Context, server *postgres.Server, targetPort string, passwords map[string]string) (address string, stop func(), err error) {
	const tries = 3 // another program may have the port
	for range tries {
		port := strconv.Itoa(postgres.RandomPort())
		if stop, err = startOn(ctx, port, server, targetPort, passwords); err == nil {
			return "127.0.0.1:" + port, stop, nil
		}
	}
	return "", nil, fmt.Errorf("start pgbouncer: %w", err)
}

func startOn(ctx context.Context, port string, server *postgres.Server, targetPort string, passwords map[string]string) (stop func(), err error) {
	dir, err := os.MkdirTemp("", "pooler")
	if err != nil {
		return nil, err
	}
	var logins []byte
	for name, password := range passwords {
		logins = fmt.Appendf(logins, "%q %q\n", name, password)
	}
	certificate, certificateErr := os.ReadFile(filepath.Join(server.Dir(), "data", "server.crt"))
	key, keyErr := os.ReadFile(filepath.Join(server.Dir(), "data", "server.key"))
	ctx, cancel := context.WithCancel(ctx)
	process, err := command(ctx, dir, map[string][]byte{
		settingsFile: fmt.Appendf(nil, tlsSettings, targetPort, port, dir), "logins": logins, "server.crt": certificate, "server.key": key,
	})
	var output child.Buffer
	if err = errors.Join(err, certificateErr, keyErr); err == nil {
		process.Stderr = &output
		err = process.Start()
	}
	if err != nil {
		cancel()
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	ended := make(chan struct{})
	go func() {
		_ = process.Wait() // its output says why
		_ = os.RemoveAll(dir)
		close(ended)
	}()
	stop = func() {
		cancel()
		<-ended
	}
	for !listens(ctx, dir, port) { // it opens the Unix socket after the port
		select {
		case <-ended:
			stop()
			return nil, fmt.Errorf("%s: %s", process.ProcessState, &output)
		case <-time.After(10 * time.Millisecond):
		}
	}
	return stop, nil
}

func listens(ctx context.Context, dir, port string) bool {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(dir, ".s.PGSQL."+port))
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}
