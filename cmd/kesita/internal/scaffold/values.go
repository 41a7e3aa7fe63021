package scaffold

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
)

// Values are the flags of kesita init.
type Values struct {
	Adopted string   `group:"The application" placeholder:"APPNAME" help:"For an adopted DBOS application: the AppName of its dbos.Config."`
	Schema  string   `group:"The application" placeholder:"NAME" help:"For a service on app.Main: the Schema of its app.Service."`
	Program string   `group:"The application" placeholder:"NAME" help:"The program to deploy, as release build names it. Default: the only one, or the one with the application's name."`
	Secret  []string `group:"The application" placeholder:"VARIABLE" help:"A variable whose value is secret, such as PAYMENT_KEY. May be repeated."`

	Image        string   `group:"Its image" placeholder:"NAME" help:"The name in the registry of an image that you build yourself. With a Dockerfile, the default is the program's name."`
	Arg          []string `group:"Its image" sep:"none" placeholder:"WORD" help:"An argument that makes the program a worker, such as serve, unless the image has it. May be repeated."`
	Architecture string   `group:"Its image" placeholder:"amd64|arm64" help:"What to build for, and which nodes to run on. Default: built for amd64, and run on any node."`

	Port                int    `group:"An adopted application" placeholder:"PORT" help:"The port of its HTTP server. Default: 8080."`
	PathPrefix          string `group:"An adopted application" placeholder:"PATH" help:"What comes before /health and /metrics, such as /internal."`
	DatabaseURLVariable string `group:"An adopted application" placeholder:"VARIABLE" help:"The variable from which it reads its database's URL. Default: DATABASE_URL."`
	ExistingDatabase    string `group:"An adopted application" placeholder:"LOGIN@DATABASE" help:"The login and the database that production already has. Default: both are created."`

	Context            string            `group:"Where it runs" placeholder:"NAME" help:"The cluster's context in your kubeconfig."`
	Registry           string            `group:"Where it runs" placeholder:"HOST" help:"The registry, with its path if it has one, such as registry.example.com/acme."`
	DatabaseHost       string            `group:"Where it runs" placeholder:"HOST[:PORT]" help:"The PostgreSQL server, as the pods reach it."`
	DatabaseCA         string            `group:"Where it runs" type:"path" placeholder:"FILE" help:"The certificate of the authority that signed the server's, unless that is a public one."`
	Administrator      string            `group:"Where it runs" default:"postgres" placeholder:"LOGIN" help:"A login that may create roles and databases. Default: postgres."`
	Connections        int               `group:"Where it runs" placeholder:"NUMBER" help:"How many of the server's connections each environment may use."`
	Prometheus         string            `group:"Where it runs" placeholder:"URL" help:"The Prometheus that watches staging, as the staging test reaches it."`
	PrometheusOperator map[string]string `group:"Where it runs" placeholder:"LABEL=VALUE" help:"With the Prometheus Operator: the label by which it selects rules and monitors."`

	DatabaseWithoutHostName bool `group:"Where it runs" help:"The server's certificate lacks its host name, as on Cloud SQL, so check only that --database-ca has signed it."`

	ProductionContext      string `group:"If production runs elsewhere" placeholder:"NAME" help:"Default: --context."`
	ProductionDatabaseHost string `group:"If production runs elsewhere" placeholder:"HOST[:PORT]" help:"Default: --database-host."`
	ProductionDatabaseCA   string `group:"If production runs elsewhere" type:"path" placeholder:"FILE" help:"Default: --database-ca."`

	Workflow string `group:"The staging test" placeholder:"NAME" help:"A workflow that the test may submit. It must run for a few seconds, and then succeed."`
	Queue    string `group:"The staging test" placeholder:"NAME" help:"Its queue. A service on app.Main with one queue does not need it."`
	Input    string `group:"The staging test" default:"null" placeholder:"JSON" help:"Its input, in which {id} stands for the workflow's ID. Default: null."`
}

// longestService lets the name of a Deployment, which has the service's name twice, fit into the modules' limit of 44 characters.
const longestService = 21

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// service returns the key of the service in the Terraform roots.
func (v Values) service() string {
	if v.Adopted == "" {
		return v.Schema
	}
	name := strings.TrimLeft(notInName.ReplaceAllString(strings.ToLower(v.Adopted), "_"), "_0123456789")
	return cmp.Or(strings.TrimRight(name[:min(len(name), longestService)], "_"), "app")
}

// program returns the name of the image to deploy, or "" if that is not clear.
func (v Values) program(all []string) string {
	if v.Image != "" {
		return v.Image
	}
	if v.Program == "" && len(all) == 1 {
		return all[0]
	}
	if name := cmp.Or(v.Program, v.Adopted, v.Schema); slices.Contains(all, name) {
		return name
	}
	return ""
}

// check returns an error that names every value which is missing or unusable.
func (v Values) check(programs []string) error {
	matches := func(pattern, value string) bool {
		return regexp.MustCompile(`^(?:` + pattern + `)$`).MatchString(value)
	}
	const host, variable, name = `[a-zA-Z0-9][a-zA-Z0-9.-]*(:[1-9]\d{0,4})?`, `[A-Za-z_]\w*`, `\w[\w.-]*`
	prometheus, err := url.Parse(v.Prometheus)
	adoptedOnly := v.Port != 0 || v.PathPrefix+v.DatabaseURLVariable+v.ExistingDatabase != ""
	var problems []string
	for _, rule := range []struct {
		holds bool
		needs string
	}{
		{(v.Adopted == "") != (v.Schema == ""), "either --adopted, with the AppName of your dbos.Config, or --schema, with the Schema of your app.Service"},
		{matches(`|[a-z]([a-z0-9_]{0,38}[a-z0-9])?`, v.Schema), "--schema: at most 40 lower-case letters, digits and underscores"},
		{v.service() != "console", "another name than console, which is that of Kesita's console"},
		{len(programs) > 0 || v.Image != "", "--image, or a main package in the root of the module or in a folder of its cmd"},
		{v.Image == "" || oci.IsName(v.Image), "--image: only the name, in lower case, without the registry and the tag"},
		{matches("|amd64|arm64", v.Architecture), "--architecture: amd64 or arm64"},
		{!v.DatabaseWithoutHostName || v.DatabaseCA != "", "--database-ca with --database-without-host-name"},
		{len(programs) == 0 || v.program(programs) != "", "--program: one of " + strings.Join(programs, ", ")},
		{!slices.ContainsFunc(v.Secret, func(s string) bool { return !matches(variable, s) }), "--secret: the name of a variable, without its value"},
		{v.Schema == "" || !adoptedOnly, "no --port, --path-prefix, --database-url-variable or --existing-database with --schema"},
		{v.Port >= 0 && v.Port < 1<<16, "--port: a number from 1 to 65535"},
		{matches(`(/[\w.-]+)*`, v.PathPrefix), "--path-prefix: a path that begins with a slash, and does not end with one"},
		{matches("|"+variable, v.DatabaseURLVariable), "--database-url-variable: the name of a variable"},
		{matches("|"+name+"@"+name, v.ExistingDatabase), "--existing-database: LOGIN@DATABASE, without a password"},
		{v.Context != "", "--context: the cluster's name in your kubeconfig, as kubectl config get-contexts lists it"},
		{matches(`[a-z0-9][a-z0-9.-]*(:\d+)?(/[a-z0-9][a-z0-9._-]*)*`, v.Registry), "--registry: HOST or HOST/PATH, in lower case and without https://"},
		{matches(host, v.DatabaseHost), "--database-host: the PostgreSQL server, as HOST or HOST:PORT"},
		{matches("|"+host, v.ProductionDatabaseHost), "--production-database-host: HOST or HOST:PORT"},
		{v.Administrator != "", "--administrator: a login that may create roles and databases"},
		{v.Connections > 0, "--connections: how many of the server's connections each environment may use"},
		{
			err == nil && matches("https?", prometheus.Scheme) && prometheus.Host != "" && prometheus.User == nil,
			"--prometheus: the URL of the Prometheus that watches staging, without a password",
		},
		{v.Workflow != "", "--workflow: a workflow that the staging test may submit"},
		{v.Queue != "" || v.Adopted == "", "--queue: the queue of that workflow"},
		{json.Valid([]byte(v.Input)), `--input: JSON, such as '{"id": "{id}"}'`},
	} {
		if !rule.holds {
			problems = append(problems, rule.needs)
		}
	}
	return listError("nothing was written. The command needs", problems)
}

// listError returns an error with one line for each item, or nil if there is none.
func listError(heading string, items []string) error {
	if len(items) == 0 {
		return nil
	}
	return fmt.Errorf("%s:\n  %s", heading, strings.Join(items, "\n  "))
}
