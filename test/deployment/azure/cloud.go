package azure

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kesita/platform/test/deployment/azure/alert"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/authority"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/console"
	"github.com/kesita/platform/test/deployment/azure/database"
	"github.com/kesita/platform/test/deployment/azure/replica"
	"github.com/kesita/platform/test/deployment/azure/revision"
)

// Cloud is one Azure with one subscription. The store's methods are what happens
// behind Terraform's back.
type Cloud struct {
	*arm.Store
	// Console is what the containers wrote.
	Console *console.Log
	// Apps and Databases are what runs; nil unless Options.Run is set.
	Apps      *revision.Runtime
	Databases *database.Servers
	// Alerts evaluates the rules.
	Alerts *alert.Monitor

	account arm.Account
	server  *arm.Server
	http    *httptest.Server
	vaults  *httptest.Server
	proxy   *httptest.Server
	signer  *authority.Authority
	outside hosts
	node    *replica.Node
	dir     string
	watch   context.CancelFunc
	watched chan struct{}
}

// Options say what happens behind Resource Manager. The zero value is nothing: apps and
// servers are documents that are ready at once.
type Options struct {
	// Run starts containers and databases. It needs Docker on Linux.
	Run bool
	// Pace scales the waits of replicas: probes, pauses, grace. Zero is 1.
	Pace float64
	// Speed is how much faster than the machine's the clock of the alerts runs. Zero: rules are
	// evaluated only when a test calls Alerts.Evaluate.
	Speed float64
	// RoleDelay is how long a new role is not honoured.
	RoleDelay time.Duration
	// Stuck is asked at each change of an app, unless Run is set. True: the change succeeds, and its revision never gets ready.
	Stuck func() bool
	// CheckQuery says what is wrong with an alert's query; nil: queries are not looked at.
	CheckQuery func(query string) error
}

// Start makes an empty cloud, which ends with the test.
func Start(t testing.TB, options Options) *Cloud {
	t.Helper()
	cloud, err := Open(options)
	if err != nil {
		t.Fatalf("start the stand-in for Azure: %v", err)
	}
	t.Cleanup(func() {
		if err := cloud.Close(); err != nil {
			t.Errorf("close the stand-in for Azure: %v", err)
		}
	})
	return cloud
}

// Open makes an empty cloud for somebody who is no test; Close ends it.
func Open(options Options) (*Cloud, error) {
	cloud := &Cloud{account: arm.Account{
		Subscription: "00000000-0000-4000-8000-000000000001", Tenant: "00000000-0000-4000-8000-000000000002",
		Client: "00000000-0000-4000-8000-000000000003", Object: "00000000-0000-4000-8000-000000000004",
	}}
	if err := cloud.open(options); err != nil {
		return nil, errors.Join(err, cloud.Close())
	}
	return cloud, nil
}

func (c *Cloud) open(options Options) error {
	var err error
	if c.dir, err = os.MkdirTemp("", "kesita-azure-"); err != nil {
		return err
	}
	if c.signer, err = authority.New(); err != nil {
		return err
	}
	if err := os.WriteFile(c.authorities(), c.signer.PEM(), 0o644); err != nil {
		return err
	}
	wanted := catalog.Options{Account: c.account, CheckQuery: options.CheckQuery, RoleDelay: options.RoleDelay, Stuck: options.Stuck}
	if options.Run {
		c.Databases = database.New(c.signer)
		c.node = replica.NewNode(c.dir, c.authorities())
		c.Apps = revision.New(revision.Options{Gates: c.gates, Node: c.node, Pace: options.Pace, Console: c.write})
		wanted.HasTable = func(workspace, table string) bool { return len(c.Console.Tables(workspace)[table].Columns) > 0 }
		wanted.Apps, wanted.Servers = c.Apps, c.Databases
	}
	c.Store = arm.NewStore(catalog.Kinds(wanted)...)
	c.Console = console.New(c.Store)
	c.Alerts = alert.New(alert.Options{
		View: c.Store, Log: c.Console, Subscription: c.Subscription(), Client: c.caller(), Speed: options.Speed, Origin: time.Now(),
	})
	if options.Speed > 0 {
		ctx, cancel := context.WithCancel(context.Background())
		c.watch, c.watched = cancel, make(chan struct{})
		go func() {
			defer close(c.watched)
			c.Alerts.Run(ctx)
		}()
	}
	return c.serve()
}

func (c *Cloud) serve() error {
	c.server = arm.NewServer(c.Store, c.account)
	c.http = httptest.NewUnstartedServer(http.HandlerFunc(c.route))
	c.http.EnableHTTP2 = true
	// Clients hang up: faults do it on purpose, and so does a Terraform that is killed.
	c.http.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	c.http.StartTLS()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.http.Certificate().Raw})
	if err := os.WriteFile(c.certificate(), append(certificate, c.signer.PEM()...), 0o600); err != nil {
		return fmt.Errorf("write the certificate: %w", err)
	}
	return c.serveVaults()
}

// Close ends everything that the cloud started.
func (c *Cloud) Close() error {
	var errs []error
	if c.watch != nil {
		c.watch()
		<-c.watched
	}
	for _, server := range []*httptest.Server{c.http, c.proxy, c.vaults} {
		if server != nil {
			server.CloseClientConnections()
			server.Close()
		}
	}
	if c.Store != nil {
		c.Store.Close()
	}
	if c.Apps != nil {
		c.Apps.Close()
		errs = append(errs, c.node.Close())
	}
	if c.Databases != nil {
		errs = append(errs, c.Databases.Close())
	}
	return errors.Join(append(errs, os.RemoveAll(c.dir))...)
}

// URL is the address of Resource Manager.
func (c *Cloud) URL() string { return c.http.URL }

// Client is an HTTP client that trusts this cloud.
func (c *Cloud) Client() *http.Client { return c.http.Client() }

// Account are the identifiers of the one client.
func (c *Cloud) Account() arm.Account { return c.account }

// Subscription is the path that all others start with.
func (c *Cloud) Subscription() string { return "/subscriptions/" + c.account.Subscription }

// Fault arms a fault; its answer disarms it.
func (c *Cloud) Fault(fault arm.Fault) (disarm func()) { return c.server.Fault(fault) }

// Requests are the requests about resources so far.
func (c *Cloud) Requests() []arm.Request { return c.server.Requests() }

func (c *Cloud) certificate() string { return filepath.Join(c.dir, "certificate.pem") }
func (c *Cloud) authorities() string { return filepath.Join(c.dir, "authorities.pem") }

// Env is the environment in which a client of Azure finds this cloud and no
// other. Where Terraform finds its providers is test/deployment/providers/mirror's.
func (c *Cloud) Env() []string {
	// The proxy leads only to the vaults. Where a registry answers there is no mirror, and providers come from these hosts.
	const direct = "127.0.0.1,terraform.io,hashicorp.com,opentofu.org,github.com,githubusercontent.com"
	return []string{
		"SSL_CERT_FILE=" + c.certificate(),
		"CURL_CA_BUNDLE=" + c.certificate(),
		"HTTPS_PROXY=" + c.proxy.URL,
		"NO_PROXY=" + direct,
		"no_proxy=" + direct,
		"ARM_METADATA_HOSTNAME=" + strings.TrimPrefix(c.http.URL, "https://"),
		"ARM_SUBSCRIPTION_ID=" + c.account.Subscription,
		"ARM_TENANT_ID=" + c.account.Tenant,
		"ARM_CLIENT_ID=" + c.account.Client,
		"ARM_CLIENT_SECRET=stand-in",
		"ARM_USE_CLI=false",
		"GO_AZURE_SDK_SKIP_POLLING_DELAY=true",
		"CHECKPOINT_DISABLE=true",
		"GOGC=400", // each command starts the provider several times, which mostly allocates
	}
}
