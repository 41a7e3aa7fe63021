package scaffold

import (
	"bytes"
	"cmp"
	"embed"
	"encoding/pem"
	"fmt"
	"go/format"
	"os"
	"path"
	"strings"
	"text/template"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
)

//go:embed templates
var templates embed.FS

// deployment is what all templates see.
type deployment struct {
	Values
	Kesita  pin
	Service string
	// Folder has the roots staging and production.
	Folder string
	// ownImage says that the team builds the image itself, and inWorkspace that a go.work is above the module.
	ownImage, inWorkspace bool
}

// BuildCommands returns the shell commands that build and push the image, and make it staging's release.
func (d deployment) BuildCommands(registry, tag string) []string {
	platform, to := " --platform linux/"+cmp.Or(d.Architecture, "amd64"), " --to "+d.Folder+"/staging"
	if !d.ownImage {
		return []string{"go tool kesita release build " + d.Program + platform + " --registry " + registry + to}
	}
	return []string{
		"IMAGE=" + registry + "/" + d.Program + ":" + tag,
		"docker build" + platform + ` --tag "$IMAGE" .`, `docker push "$IMAGE"`, `go tool kesita release stage "$IMAGE"` + to,
	}
}

// Name is that of the installation: the service's, as Kubernetes accepts it. It is cut where a long schema needs the room.
func (d deployment) Name() string {
	name := d.Service[:min(len(d.Service), 2*longestService-len(d.Service))]
	return strings.TrimRight(strings.ReplaceAll(name, "_", "-"), "-")
}

// environment is what the templates of one Terraform root see. Its Values are those of that environment.
type environment struct {
	deployment
	Environment, Root, DatabasePort string
	// Login and Database are set if they exist already.
	Login, Database string
}

func (d deployment) environment(name string) environment {
	e := environment{deployment: d, Environment: name, Root: d.Folder + "/" + name}
	if name == "production" {
		e.Context = cmp.Or(d.ProductionContext, d.Context)
		e.DatabaseHost = cmp.Or(d.ProductionDatabaseHost, d.DatabaseHost)
		e.DatabaseCA = cmp.Or(d.ProductionDatabaseCA, d.DatabaseCA)
		if d.ExistingDatabase != "" {
			e.Login, e.Database, _ = strings.Cut(d.ExistingDatabase, "@")
		}
	}
	e.DatabaseHost, e.DatabasePort, _ = strings.Cut(e.DatabaseHost, ":")
	return e
}

// SecretValues returns the value that TF_VAR_secrets needs for the first apply, with dots in place of the secrets.
func (e environment) SecretValues() string {
	keys := []string{"administrator"}
	if e.Login != "" {
		keys[0] = e.Service + "/owner"
	}
	for _, variable := range e.Secret {
		keys = append(keys, e.Service+"/"+variable)
	}
	return `{"` + strings.Join(keys, `": "...", "`) + `": "..."}`
}

// render returns the content of each file, by its path in the module.
func (d deployment) render() (files map[string][]byte, err error) {
	staging, production := d.environment("staging"), d.environment("production")
	wanted := map[string]environment{staging.Root + "/staging_test.go": staging, staging.Root + "/go.mod": staging}
	if d.inWorkspace {
		wanted[staging.Root+"/go.work"] = staging
	}
	files = map[string][]byte{}
	for _, e := range []environment{staging, production} {
		folder := e.Root + "/"
		for _, name := range []string{"main.tf", "variables.tf", "outputs.tf", "versions.tf", ".gitignore"} {
			wanted[folder+name] = e
		}
		if len(e.PrometheusOperator) == 0 {
			wanted[folder+"prometheus.sh"] = e
		}
		if e.DatabaseCA != "" {
			if files[folder+"database-ca.crt"], err = readCertificates(e.DatabaseCA); err != nil {
				return nil, err
			}
		}
	}
	for name, e := range wanted {
		if files[name], err = e.fill(path.Base(name)); err != nil {
			return nil, fmt.Errorf("make %s: %w", name, err)
		}
	}
	files[d.workflowFile()], err = staging.fill("kesita.yml")
	return files, err
}

// fill executes the template of a file, and formats the result.
func (e environment) fill(file string) ([]byte, error) {
	name := strings.TrimPrefix(file, ".") + ".tmpl"
	quoting := template.FuncMap{
		"hcl":   hclString,
		"list":  hclList,
		"up":    up,
		"shell": func(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" },
	}
	// Braces would clash with the expressions of GitHub.
	parsed, err := template.New(name).Delims("<%", "%>").Funcs(quoting).ParseFS(templates, "templates/"+name)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := parsed.Execute(&text, e); err != nil {
		return nil, err
	}
	switch path.Ext(file) {
	case ".tf":
		return hclwrite.Format(text.Bytes()), nil
	case ".go":
		return format.Source(text.Bytes())
	default:
		return text.Bytes(), nil
	}
}

func hclString(text string) string {
	return string(hclwrite.TokensForValue(cty.StringVal(text)).Bytes())
}

func hclList(texts []string) string {
	var quoted []string
	for _, text := range texts {
		quoted = append(quoted, hclString(text))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// readCertificates returns only the certificates of a PEM file, so that a private key beside them is not committed.
func readCertificates(file string) (certificates []byte, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the database's certificate authority: %w", err)
	}
	for block, rest := pem.Decode(bytes.TrimPrefix(text, []byte("\ufeff"))); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			certificates = append(certificates, pem.EncodeToMemory(block)...)
		}
	}
	if certificates == nil {
		return nil, fmt.Errorf("%s has no certificate in PEM", file)
	}
	return certificates, nil
}
