//go:build infrastructure

package suite_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// newSite creates an empty namespace, whose logs are saved if the test fails.
func (c *kubernetes) newSite(t *testing.T, suffix string) *site {
	s := &site{kubernetes: c, namespace: c.createNamespace(t, suffix, "restricted"), addresses: map[string]string{}}
	t.Cleanup(func() {
		if t.Failed() {
			c.saveLogs(t, s.namespace)
		}
	})
	return s
}

// surround creates a namespace, and furnishes it.
func (c *kubernetes) surround(t *testing.T, suffix string, services ...string) *site {
	s := c.newSite(t, suffix)
	s.furnish(t, services...)
	return s
}

// furnish adds everything that a deployment expects to find: a PostgreSQL server with a private certificate authority, the Secrets of
// the services, a summary provider, and a recorder of HTTP requests.
func (s *site) furnish(t *testing.T, services ...string) {
	// The cluster may have no DNS, so everything is addressed by the IP of its Service.
	s.create(t, s.namespace, "services.yaml", map[string]any{"Ports": map[string]int{"database": 5432, "provider": 8080, "recorder": 8080}})
	for _, service := range list[struct {
		Metadata metadata
		Spec     struct{ ClusterIP string }
	}](t, s.kubernetes, s.path("services"), "") {
		s.addresses[service.Metadata.Name] = service.Spec.ClusterIP
	}
	hosts := []string{s.addresses["database"], "127.0.0.1"}
	if s.nameless {
		hosts = nil
	}
	certificate, key := selfSigned(t, hosts...)
	s.create(t, s.namespace, "fixtures.yaml", map[string]any{
		"Services": services, "Certificate": certificate, "Key": key, "ProviderURL": s.url("provider"), "RecorderURL": s.url("recorder"),
	})
	s.awaitFixtures(t)
	s.tunnel = s.openTunnel(t)
}

func (s *site) awaitFixtures(t *testing.T) {
	scenario.Await(t, "the fixtures are ready", func() bool {
		ready := true
		for _, fixture := range s.pods(t, s.namespace, "fixture") {
			require.Zero(t, fixture.restarts(), "the fixture %s has crashed", fixture.Metadata.Name)
			ready = ready && fixture.ready()
		}
		return ready
	})
}

// url is the address of a fixture for the pods.
func (s *site) url(fixture string) string {
	return "http://" + net.JoinHostPort(s.addresses[fixture], "8080")
}

// fixture is the API's path that leads to a route of a fixture.
func (s *site) fixture(name, route string) string {
	return s.path("pods", name+":8080", "proxy") + route
}

type recorded struct{ Path, Agent, Body string }

// recorded returns the requests that the recorder has received.
func (s *site) recorded(t *testing.T) []recorded {
	return get[[]recorded](t, s.kubernetes, s.fixture("recorder", "/requests"))
}

func (s *site) RestartDatabase(t *testing.T) {
	s.call(t, http.MethodPost, s.fixture("database", "/stop"))
	s.call(t, http.MethodPost, s.fixture("database", "/start"))
}

// openTunnel listens on loopback until the test ends, and carries each connection through the API server to the database.
func (s *site) openTunnel(t *testing.T) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go s.carry(client)
		}
	}()
	return listener.Addr().String()
}

// carry closes the client's connection if the database cannot be reached, which is what the client would see of an outage.
func (s *site) carry(client net.Conn) {
	defer func() { _ = client.Close() }()
	request := s.request(context.Background(), http.MethodGet, s.fixture("database", "/tunnel"))
	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", "postgresql")
	response, err := s.api.Do(request)
	if err != nil {
		return
	}
	defer func() { _ = response.Body.Close() }()
	if server, upgraded := response.Body.(io.ReadWriteCloser); upgraded {
		go func() {
			_, _ = io.Copy(server, client)
			_ = server.Close()
		}()
		_, _ = io.Copy(client, server)
	}
}

// selfSigned returns a certificate for IP addresses that is its own authority, and its key, in PEM.
func selfSigned(t *testing.T, addresses ...string) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	wanted := &x509.Certificate{
		Subject: pkix.Name{CommonName: "database"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	}
	for _, address := range addresses {
		wanted.IPAddresses = append(wanted.IPAddresses, net.ParseIP(address))
	}
	signed, err := x509.CreateCertificate(rand.Reader, wanted, wanted, private.Public(), private)
	require.NoError(t, err)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}))
}
