// Package terraform has the tests of every module, composition and environment: their form, their pages, their rules, and the plan of
// each environment. They apply only what earlier releases left, to plan from their states; test/deployment/infra applies the checkout.
//
// The tests with the tag integration are `make modules`, which CI runs, and build no provider. Those with the tag infrastructure need the
// pinned azurerm. `make terraform` runs both.
package terraform

//go:generate env UPDATE_PAGES=1 go test -tags=integration -run TestTheModuleKnowsTheRuntime .
//go:generate env UPDATE_PAGES=1 go test -tags=integration -run TestTheModulesPagesAreCurrent .
