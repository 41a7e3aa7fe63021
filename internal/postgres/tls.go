package postgres

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Certificate returns the server's self-signed certificate in PEM, which is also its authority.
func (s *Server) Certificate() ([]byte, error) {
	return os.ReadFile(filepath.Join(s.data(), "server.crt"))
}

// ReplaceCertificate restarts the server with a new key and certificate.
func (s *Server) ReplaceCertificate(ctx context.Context) error {
	if err := s.offerTLS(); err != nil {
		return err
	}
	return s.Restart(ctx)
}

// offerTLS puts a certificate into the data folder, where a standby's copy finds it too. An
// elliptic curve keeps the handshakes cheap.
func (s *Server) offerTLS() error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return fmt.Errorf("make a certificate: %w", err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return fmt.Errorf("encode the key: %w", err)
	}
	runner, err := account()
	if err != nil {
		return err
	}
	for name, block := range map[string]*pem.Block{"server.crt": {Type: "CERTIFICATE", Bytes: certificate}, "server.key": {Type: "PRIVATE KEY", Bytes: key}} {
		path := filepath.Join(s.data(), name)
		if err = os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err == nil && runner != nil {
			err = os.Chown(path, int(runner.Uid), int(runner.Gid))
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	return s.configure(map[string]string{"ssl": "on"})
}
