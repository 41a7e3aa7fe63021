package dburl

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"
)

// FollowAuthorities makes each new connection of config read the file of certificate authorities again, which pgx
// reads only when it parses a connection string. A TLS configuration that differs from what the string gives is the
// application's own, and is left alone.
//
// It adds a tracer, because pgx has no other hook that gets each connection's own configuration before TLS is set up.
// Code that removes the tracer, or connects through pgconn, must call RefreshAuthorities.
func FollowAuthorities(config *pgx.ConnConfig) {
	if !slices.ContainsFunc(tlsConfigs(&config.Config), hasRoots) || followerIn(config.Tracer) != nil {
		return
	}
	parsed, err := pgconn.ParseConfig(config.ConnString())
	if err != nil {
		return
	}
	f := &follower{path: authoritiesPath(config.ConnString()), parsed: tlsConfigs(parsed), roots: x509.NewCertPool()}
	f.content, _ = os.ReadFile(f.path) // "system" is no file
	f.roots.AppendCertsFromPEM(f.content)
	if len(f.parsed) == 0 || !f.roots.Equal(f.parsed[0].RootCAs) {
		return
	}
	if config.Tracer == nil {
		config.Tracer = f
	} else {
		config.Tracer = multitracer.New(config.Tracer, f)
	}
}

// RefreshAuthorities gives config the authorities that its file has now, if it follows one. config must be a copy
// that nothing else uses.
func RefreshAuthorities(config *pgx.ConnConfig) {
	if f := followerIn(config.Tracer); f != nil {
		f.refresh(config)
	}
}

// authoritiesPath returns the file from which pgx reads the authorities, unless a service file names another.
func authoritiesPath(url string) string {
	// pgx does not reveal the parameter, but it does keep those that it does not know.
	const known, unknown = "sslrootcert", "kesita_authorities"
	var named string
	if renamed, err := pgconn.ParseConfig(strings.ReplaceAll(url, known, unknown)); err == nil {
		named = strings.ReplaceAll(renamed.RuntimeParams[unknown], unknown, known)
	}
	home, _ := os.UserHomeDir()
	path, _ := filepath.Abs(cmp.Or(named, os.Getenv("PGSSLROOTCERT"), filepath.Join(home, ".postgresql", "root.crt")))
	return path
}

// follower is the tracer of FollowAuthorities.
type follower struct {
	path string
	// parsed holds the TLS configuration of each host, as pgx has built it.
	parsed []*tls.Config

	// mu guards the last good content of the file, and the authorities in it.
	mu      sync.Mutex
	content []byte
	roots   *x509.CertPool
}

func followerIn(tracer pgx.QueryTracer) *follower {
	switch t := tracer.(type) {
	case *follower:
		return t
	case *multitracer.Tracer:
		for _, part := range t.QueryTracers {
			if f := followerIn(part); f != nil {
				return f
			}
		}
	}
	return nil
}

// TraceConnectStart implements pgx.ConnectTracer. pgx passes it the copy with which it is about to connect.
func (f *follower) TraceConnectStart(ctx context.Context, data pgx.TraceConnectStartData) context.Context {
	f.refresh(data.ConnConfig)
	return ctx
}

// TraceConnectEnd implements pgx.ConnectTracer.
func (*follower) TraceConnectEnd(context.Context, pgx.TraceConnectEndData) {}

// TraceQueryStart implements pgx.QueryTracer.
func (*follower) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

// TraceQueryEnd implements pgx.QueryTracer.
func (*follower) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (f *follower) refresh(config *pgx.ConnConfig) {
	roots := f.read()
	for _, c := range tlsConfigs(&config.Config) {
		if !f.owns(c) {
			continue
		}
		c.RootCAs = roots
		if c.VerifyPeerCertificate != nil { // pgx's function for verify-ca holds on to the first authorities
			c.VerifyPeerCertificate = verifyChain(roots) //nolint:gosec // it replaces the same check by pgx, which resumes no session
		}
	}
}

// read returns the authorities of the file, or the last good ones if it is unreadable, empty or cut short.
func (f *follower) read() *x509.CertPool {
	f.mu.Lock()
	defer f.mu.Unlock()
	content, err := os.ReadFile(f.path)
	if err != nil || bytes.Equal(content, f.content) || cutShort(content) {
		return f.roots
	}
	if roots := x509.NewCertPool(); roots.AppendCertsFromPEM(content) {
		f.content, f.roots = content, roots
	}
	return f.roots
}

// cutShort reports whether a PEM file ends inside a block.
func cutShort(content []byte) bool {
	for {
		block, rest := pem.Decode(content)
		if block == nil {
			return bytes.Contains(rest, []byte("-----BEGIN"))
		}
		content = rest
	}
}

// owns reports whether c is still what pgx has built for one of the hosts.
func (f *follower) owns(c *tls.Config) bool {
	return slices.ContainsFunc(f.parsed, func(parsed *tls.Config) bool {
		a, b := c.Clone(), parsed.Clone()
		if !a.RootCAs.Equal(b.RootCAs) || !a.ClientCAs.Equal(b.ClientCAs) || (a.VerifyPeerCertificate == nil) != (b.VerifyPeerCertificate == nil) {
			return false
		}
		if a.VerifyPeerCertificate != nil && reflect.ValueOf(a.VerifyPeerCertificate).Pointer() != reflect.ValueOf(b.VerifyPeerCertificate).Pointer() {
			return false
		}
		for _, rest := range []*tls.Config{a, b} { // DeepEqual cannot compare these
			rest.RootCAs, rest.ClientCAs, rest.VerifyPeerCertificate = nil, nil, nil
		}
		return reflect.DeepEqual(a, b)
	})
}

// verifyChain returns the check of sslmode=verify-ca, which ignores the server's name.
func verifyChain(roots *x509.CertPool) func([][]byte, [][]*x509.Certificate) error {
	return func(sent [][]byte, _ [][]*x509.Certificate) error {
		chain, err := x509.ParseCertificates(slices.Concat(sent...))
		if err != nil || len(chain) == 0 {
			return errors.Join(errors.New("the server has sent no valid certificate"), err)
		}
		options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, certificate := range chain[1:] {
			options.Intermediates.AddCert(certificate)
		}
		_, err = chain[0].Verify(options)
		return err
	}
}

// tlsConfigs returns the TLS configurations of all hosts that have one.
func tlsConfigs(config *pgconn.Config) []*tls.Config {
	all := []*tls.Config{config.TLSConfig}
	for _, fallback := range config.Fallbacks {
		all = append(all, fallback.TLSConfig)
	}
	return slices.DeleteFunc(all, func(c *tls.Config) bool { return c == nil })
}

func hasRoots(c *tls.Config) bool { return c.RootCAs != nil }
