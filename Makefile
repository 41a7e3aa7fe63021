# `make help` lists the tasks. test/stage.sh says which tests each stage runs, and test/check.sh orders the stages.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# Tools are pinned in modules of their own.
TOOL := go tool -modfile=test/tools/go.mod
STAGE := bash test/stage.sh
# Not `go run`, because a signal must reach the program itself, which then stops everything that it started.
SCENARIO := bash test/scenario/build.sh full bin/scenario && exec bin/scenario
# The value of a variable if it was written after `make`, and nothing if it was only exported.
given = $(and $(filter command line,$(origin $(1))),$($(1)))

##@ Try it

.PHONY: help
help: ## print this list
	@awk -f test/help.awk $(MAKEFILE_LIST)

.PHONY: demo
demo: ## process real documents while one worker is killed and another is frozen, then deploy changed code (DOCS=dir, TIMING=production, KEEP=1, LOGS=dir)
	@bash test/scenario/build.sh demo bin/demo
	@exec bin/demo demo $(if $(DOCS),--docs "$$DOCS") $(if $(TIMING),--timing "$$TIMING") $(if $(KEEP),--keep) $(if $(LOGS),--logs "$$LOGS")

.PHONY: up
up: ## start the demo's services in containers, from environments/local, and leave them running (DOCS=dir, TIMING=production)
	@$(SCENARIO) up $(if $(DOCS),--docs "$$DOCS") $(if $(TIMING),--timing "$$TIMING")

.PHONY: down
down: ## remove everything that make up created, except the images
	@$(SCENARIO) down

##@ Build

.PHONY: build
build: ## build all programs into ./bin
	go build -o bin/ ./cmd/...

.PHONY: image
image: ## build the container images of every service, kesita and provider, with the tag dev
	@$(SCENARIO) image

.PHONY: fmt
fmt: ## format all Go files
	git ls-files -co --exclude-standard '*.go' | xargs $(TOOL) gofumpt -w

.PHONY: generate
generate: ## rewrite the generated files
	go generate ./...

.PHONY: setup
setup: ## install the tools that make check needs besides Go, or say which are missing (FOR=ci or FOR=kubernetes installs only those of that target)
	@bash test/setup.sh $(call given,FOR)

# Nothing is built where the public registry can be reached.
.PHONY: providers
providers: ## mirror the pinned Terraform providers in the user's cache, and print TF_CLI_CONFIG_FILE (FOR=kubernetes, KESITA_PROVIDERS=dir)
	@nice go run ./test/deployment/providers $(call given,FOR)

##@ Test

.PHONY: test
test: ## test the lease, the fence, the journal, both workflow APIs and both services, and kill, freeze and crash real workers; needs only Go
	@$(STAGE) test

.PHONY: suite
suite: ## run only the tests of make test that kill, freeze and crash workers
	@$(STAGE) suite

.PHONY: test-all
test-all: ## run make test, install PgBouncer and Chromium, and run the other tests of the Go code and the documents
	@bash test/check.sh test-all

.PHONY: ci
ci: ## run what CI runs for each change: make test-all, the linters, and the tests of compatibility and failures
	@bash test/check.sh ci

.PHONY: infrastructure
infrastructure: ## test the Terraform modules, the images and the release commands; needs Terraform, a container engine and a cluster
	@bash test/check.sh infrastructure

.PHONY: check
check: ## run the nightly checks: make ci, make infrastructure, the slow tests, the race detector, the mutants, the model checker, a real model server, KEDA and the newest DBOS
	@bash test/check.sh check

# Built and not `go run`: a signal must reach the program, which then removes what it created. These variables count only when they are
# written after `make`, so that an exported KUBECONFIG cannot turn the tests against somebody's cluster.
KUBERNETES = echo 'kubernetes: compiling the program that runs the cluster' >&2 && go build -o bin/kubernetes ./test/deployment/kubernetes && exec bin/kubernetes
# The variables that name a team's own staging, as flags.
own = $(if $(call given,ROOT),-root "$$(cd "$$ROOT" && pwd || echo "$$ROOT")") $(if $(call given,SERVICE),-service "$$SERVICE") \
	$(if $(call given,WORKFLOW),-workflow "$$WORKFLOW") $(if $(call given,QUEUE),-queue "$$QUEUE") $(if $(call given,INPUT),-input "$$INPUT") \
	$(if $(call given,ALERTS),-alerts "$$ALERTS") $(if $(call given,WITHOUT),-without "$$WITHOUT")
# The variables that name a cluster, as flags.
named = $(if $(call given,KUBECONFIG),--kubeconfig "$$KUBECONFIG") $(if $(call given,REGISTRY),--registry "$$REGISTRY") $(if $(call given,LOAD),--load "$$LOAD")
.PHONY: kubernetes
kubernetes: ## start a Kubernetes cluster, apply and test staging, and destroy it all; needs root, or KUBECONFIG=file (test/deployment/README.md)
	@$(KUBERNETES) $(named) $(if $(call given,DEPLOYED),--deployed) $(if $(call given,ONLY),--only "$$ONLY") $(own)

.PHONY: guide
guide: ## follow docs/kubernetes.md in a local cluster, from a Go module to production and a rollback; needs root (test/deployment/README.md)
	@$(KUBERNETES) --serve --guide $(if $(call given,ONLY),--only "$$ONLY")

.PHONY: cluster
cluster: ## keep a cluster with a registry and a database until Ctrl-C, to follow docs/kubernetes.md or run single scenarios in it
	@$(KUBERNETES) --serve

.PHONY: verify
verify: ## test a release in the simulation of Azure or, with ARM_* set, in your staging environment (docs/verify.md)
	@rm -f .release/report.json
	@echo 'Compiling the suite; the first time takes minutes.' >&2
	@go test -v -count=1 -vet=off -timeout 3h -run TestStaging ./test/deployment/verify -report '$(CURDIR)/.release/report.json' \
		$(if $(ARM_SUBSCRIPTION_ID),-azure) $(if $(FRESH),-fresh) $(own)

.PHONY: bench
bench: ## measure performance and update docs/performance.md; needs a quiet machine for half an hour (ONLY=Takeover)
	@go test -v -run '^$$' -bench '$(or $(ONLY),.)' -benchtime 1x -timeout 60m -p 1 ./test/bench ./worker/operator/console

# The scanner uses the checks that are built into its release, and downloads none.
.PHONY: scan
scan: ## find known misconfigurations in Terraform and the Dockerfile (the first run builds the scanner, in a quarter of an hour)
	GOEXPERIMENT=jsonv2 go tool -modfile=test/tools/trivy/go.mod trivy config --quiet --skip-check-update --skip-version-check \
		--ignorefile test/tools/trivy/accepted.yaml --skip-dirs test,.release --exit-code 1 .

.PHONY: opentofu
opentofu: providers ## plan and apply with OpenTofu instead of Terraform (the first run builds it)
	@$(STAGE) opentofu

##@ Further stages of make test-all

.PHONY: library
library: ## test the runtime, both workflow APIs, the migration and a service's binary
	@$(STAGE) library

.PHONY: commands
commands: ## test the command line and the console
	@$(STAGE) commands

.PHONY: samples
samples: ## test the two bundled services, their document parser and the demo
	@$(STAGE) samples

.PHONY: others
others: ## test the packages that belong to no other stage, which are the tests' own tools
	@$(STAGE) others

.PHONY: documents
documents: ## check the links and commands of the manual, the alerts, the house rules, and that each mutant still applies
	@$(STAGE) documents

##@ Further stages of make ci

.PHONY: style
style: ## check the format, and lint Go, Terraform and the GitHub workflows (the first run builds the linters)
	$(TOOL) golangci-lint run --allow-parallel-runners ./...
	$(TOOL) golangci-lint run --allow-parallel-runners --build-tags kesita_demo ./test/scenario ./worker/operator ./worker/corpus/source
	go tool -modfile=test/tools/actionlint/go.mod actionlint -shellcheck= -pyflakes=
	for folder in modules infra environments examples; do \
		(cd $$folder && go tool -modfile="$(CURDIR)/test/tools/tflint/go.mod" tflint --recursive --config="$(CURDIR)/.tflint.hcl"); done

.PHONY: vulnerabilities
vulnerabilities: ## check the programs' dependencies against the pinned database of known vulnerabilities (VULNDB=latest)
	@bash test/tools/govulncheck/run.sh

.PHONY: compat
compat: ## check that programs and databases of earlier releases still work (test/compat/README.md)
	@$(STAGE) compat

.PHONY: compiled
compiled: bin/nemesis ## compile all tests, so that no test with a deadline runs beside the compiler
	@echo 'Compiling the tests.'
	@go list -export -test -deps ./... >/dev/null

.PHONY: failures
failures: ## run the long failure tests
	@$(STAGE) failures

.PHONY: bin/nemesis
bin/nemesis:
	@bash test/nemesis/build.sh

# The adopted database's default seed has a crash and a promotion within its 30 s.
.PHONY: nemesis
nemesis: bin/nemesis ## inject random faults and check the history: 2 min with guards, then 30 s in an adopted database (ADOPTED=true or false runs one; SEED=n, DURATION=5m, REPLICAS=4)
	@$(if $(filter true,$(ADOPTED)),:,exec bash test/nemesis/start.sh)
	@$(if $(filter false,$(ADOPTED)),:,exec bash test/nemesis/start.sh -adopted -seed $(or $(SEED),11) -duration $(or $(DURATION),30s))

.PHONY: processes
processes: ## run the other tests that hold real workers to deadlines
	@$(STAGE) processes

.PHONY: early
early: ## run the tests of make suite again, with the early takeover that workers have by default
	@$(STAGE) early

##@ Further stages of make infrastructure, which also runs make kubernetes

.PHONY: terraform
terraform: providers ## test the Terraform modules and the release commands
	@$(STAGE) terraform

.PHONY: staging
staging: providers ## apply environments/staging to the simulation of Azure, test it as make verify does, and destroy it
	@$(STAGE) staging

.PHONY: containers
containers: ## test the container images
	@$(STAGE) containers

.PHONY: deployments
deployments: providers ## rehearse the Azure guides, the alerts, the release pipeline and faults of Azure in the simulation
	@$(STAGE) deployments

.PHONY: pipeline
pipeline: ## take a second release, a failed apply and a rollback through the release pipeline, in a Kubernetes cluster (test/deployment/README.md)
	@$(KUBERNETES) --part pipeline $(named)

##@ Further stages of make check

.PHONY: autoscaling
autoscaling: ## let KEDA scale workers in a Kubernetes cluster (the first run builds KEDA; test/deployment/README.md)
	@$(KUBERNETES) --part autoscaling $(named)

.PHONY: slow
slow: ## run the slow tests of costs, large inputs and rare interruptions
	@$(STAGE) slow

.PHONY: demos
demos: ## test make up, and how make demo ends when it is interrupted or fails
	@$(STAGE) demos

.PHONY: race
race: ## run the tests of concurrent code with the race detector
	@$(STAGE) race

.PHONY: attacks
attacks: ## run the nemesis's own tests
	@$(STAGE) attacks

.PHONY: conformance
conformance: ## run the SDK's own tests through coordination.NewContext
	@$(STAGE) conformance

.PHONY: differential
differential: ## run generated programs on plain DBOS and under Kesita, and fail where Kesita does worse (SEEDS=7, SEEDS=1-100)
	@$(STAGE) differential

.PHONY: llama
llama: ## test the product service against a real llama-server (the first run installs it from conda-forge)
	@$(STAGE) llama

# A mutant counts as caught when its test fails, so the program first checks that the tests pass without it. PASSED skips that check.
.PHONY: mutants
mutants: ## break the code in known ways, and check that a named test fails for each (ONLY=word selects mutants by name)
	@go run ./test/nemesis/mutants $(if $(PASSED),-passed) $(ONLY)

.PHONY: newest
newest: ## test the library with the newest DBOS and PostgreSQL, and a rolling upgrade to that DBOS (DBOS=v1.6.0, POSTGRES=17)
	@$(STAGE) newest

.PHONY: analysis
analysis: ## check the model of the protocol and the queries of the alerts
	@$(STAGE) analysis
