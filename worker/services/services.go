// Package services lists the services that are built, migrated and deployed from this repository, and applications do not need it.
// Images, the command line, the Terraform modules and the tests take them from here, so that a new service is one row.
//
// A service describes itself (app.Service); its schema's name is its name everywhere: of its program in cmd, its
// image, its database, its variables and its logins.
//
// A service that is added here also needs a container in compose.yaml, with its variables in those of migrate and console, a row in
// foundation/main.tf and workers/main.tf of staging and production, and entries in infra/workers/tests/terraform.tfvars.
package services

import (
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/product"
)

// All returns the services in the order in which they are migrated and shown.
func All() []app.Service {
	return []app.Service{
		product.Service(),
		corpus.Service(),
	}
}

// Names returns the names of the services, in the same order.
func Names() []string {
	var names []string
	for _, service := range All() {
		names = append(names, service.Schema)
	}
	return names
}
