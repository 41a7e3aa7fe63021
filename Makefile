# `make help` lists the targets that have a comment with ##, and CONTRIBUTING.md the others.
# test/stage.sh says which tests each stage runs, and test/check.sh orders the stages.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# test/setup.sh installs Terraform and OpenTofu here on a machine that lacks them.
INSTALLED := $(or $(KESITA_TOOLS),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/kesita/tools)
export PATH := $(PATH):$(INSTALLED)/terraform/bin:$(INSTALLED)/opentofu/bin

# Tools are pinned in modules of their own.
TOOL := go tool -modfile=test/tools/go.mod
STAGE := bash test/stage.sh
# Not `go run`, because a signal must reach the program itself, which then stops everything that it started.
SCENARIO := bash test/scenario/build.sh full bin/scenario && exec bin/scenario
# The value of a variable if it was written after `make`, and nothing if it was only exported.
given = $(and $(filter command line,$(origin $(1))),$($(1)))

##@ Try it

.PHONY: help
help:
	@awk -f test/help.awk $(MAKEFILE_LIST)
	@printf '\nCONTRIBUTING.md lists the other targets, and the stages of the tests.\n'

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
image:
	@$(SCENARIO) image

.PHONY: fmt
fmt: ## format all Go files
	git ls-files -co --exclude-standard '*.go' | xargs $(TOOL) gofumpt -w

.PHONY: generate
generate: ## rewrite the generated files
	go generate -tags=integration ./...

.PHONY: setup
setup: ## install the tools that the tests need besides Go, or say which are missing (FOR=ci or FOR=kubernetes installs only those of that target)
	@bash test/setup.sh $(call given,FOR)

# Nothing is built where the public registry can be reached.
.PHONY: providers
providers:
	@nice go run ./test/deployment/providers $(call given,FOR)

##@ Test

.PHONY: test
test: ## test the lease, the fence, the journal, both workflow APIs and both services, and kill, freeze and crash real workers; needs only Go
	@$(STAGE) test

.PHONY: suite
suite:
	@$(STAGE) suite

.PHONY: test-all
test-all:
	@bash test/check.sh test-all

.PHONY: ci
ci: ## run what CI runs for each change: the linters, and the tests of the Go code, the modules' guarantees, compatibility and failures
	@bash test/check.sh ci

.PHONY: infrastructure
infrastructure: ## test the Terraform modules, the images and the release commands; needs Terraform, a container engine and a cluster
	@bash test/check.sh infrastructure

.PHONY: check
check:
	@bash test/check.sh check

# Built and not `go run`: a signal must reach the program, which then removes what it created. These variables count only when they are
# written after `make`, so that an exported KUBECONFIG cannot turn the tests against somebody's cluster. GOFLAGS is for the suite,
# which the program compiles.
KUBERNETES = echo 'kubernetes: compiling the program that runs the cluster' >&2 && go build -o bin/kubernetes ./test/deployment/kubernetes && \
	GOFLAGS="$$(go env GOFLAGS) -tags=infrastructure" exec bin/kubernetes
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
guide: ## follow docs/kubernetes.md from a team's repository to production, in a local cluster; needs root
	@$(KUBERNETES) --serve --guide $(if $(call given,ONLY),--only "$$ONLY")

.PHONY: cluster
cluster:
	@$(KUBERNETES) --serve

.PHONY: verify
verify: ## test a release in the simulation of Azure or, with ARM_* set, in your staging environment (docs/verify.md)
	@rm -f .release/report.json
	@echo 'Compiling the suite; the first time takes minutes.' >&2
	@go test -tags=infrastructure -v -count=1 -vet=off -timeout 3h -run TestStaging ./test/deployment/verify -report '$(CURDIR)/.release/report.json' \
		$(if $(ARM_SUBSCRIPTION_ID),-azure) $(if $(FRESH),-fresh) $(own)

.PHONY: bench
bench:
ifdef LONG
	@go test -tags=integration,nightly -v -run '^$$' -bench LongRun -benchtime 1x -timeout 12h ./test/bench \
		-workflows $(LONG) $(if $(KILL),-kill $(KILL))
else
	@go test -tags=integration -v -run '^$$' -bench '$(or $(ONLY),.)' -benchtime 1x -timeout 60m -p 1 ./test/bench ./worker/operator/console
endif

# The scanner uses the checks that are built into its release, and downloads none.
.PHONY: scan
scan:
	GOEXPERIMENT=jsonv2 go tool -modfile=test/tools/trivy/go.mod trivy config --quiet --skip-check-update --skip-version-check \
		--ignorefile test/tools/trivy/accepted.yaml --skip-dirs test,.release --exit-code 1 .

.PHONY: opentofu
opentofu: providers
	@$(STAGE) opentofu

# Further stages of make test-all

.PHONY: library
library:
	@$(STAGE) library

.PHONY: commands
commands:
	@$(STAGE) commands

.PHONY: samples
samples:
	@$(STAGE) samples

.PHONY: others
others:
	@$(STAGE) others

.PHONY: documents
documents:
	@$(STAGE) documents

# Further stages of make ci

# The compiler and the linters are quicker when they collect their garbage less often.
style compiled: export GOGC = 300

.PHONY: style
style:
	$(TOOL) golangci-lint run --allow-parallel-runners ./...
	$(TOOL) golangci-lint run --allow-parallel-runners --build-tags kesita_demo,integration ./test/scenario ./worker/operator ./worker/corpus/source
	go tool -modfile=test/tools/actionlint/go.mod actionlint -shellcheck= -pyflakes=
	for folder in modules infra environments examples; do \
		(cd $$folder && go tool -modfile="$(CURDIR)/test/tools/tflint/go.mod" tflint --recursive --config="$(CURDIR)/.tflint.hcl"); done

.PHONY: vulnerabilities
vulnerabilities:
	@bash test/tools/govulncheck/run.sh

.PHONY: compat
compat:
	@$(STAGE) compat

.PHONY: modules
modules:
	@$(STAGE) modules

# The second command shows that the tests of a plain `go test ./...` need nothing from a file with a tag.
.PHONY: compiled
compiled: bin/nemesis
	@echo 'Compiling the tests.'
	@go list -tags=integration -export -test -deps ./... >/dev/null
	@go list -export -test -deps ./... >/dev/null

.PHONY: failures
failures:
	@$(STAGE) failures

.PHONY: bin/nemesis
bin/nemesis:
	@bash test/nemesis/build.sh

# The adopted database's default seed has a crash and a promotion within its 30 s.
.PHONY: nemesis
nemesis: bin/nemesis
	@$(if $(filter true,$(ADOPTED)),:,exec bash test/nemesis/start.sh)
	@$(if $(filter false,$(ADOPTED)),:,exec bash test/nemesis/start.sh -adopted -seed $(or $(SEED),11) -duration $(or $(DURATION),30s))

.PHONY: processes
processes:
	@$(STAGE) processes

# Further stages of make infrastructure, which also runs make kubernetes

.PHONY: terraform
terraform: providers
	@$(STAGE) terraform

.PHONY: staging
staging: providers
	@$(STAGE) staging

.PHONY: containers
containers:
	@$(STAGE) containers

.PHONY: deployments
deployments: providers
	@$(STAGE) deployments

.PHONY: pipeline
pipeline:
	@$(KUBERNETES) --part pipeline $(named)

# Further stages of make check

.PHONY: autoscaling
autoscaling:
	@$(KUBERNETES) --part autoscaling $(named)

.PHONY: early
early:
	@$(STAGE) early

.PHONY: slow
slow:
	@$(STAGE) slow

.PHONY: demos
demos:
	@$(STAGE) demos

.PHONY: race
race:
	@$(STAGE) race

.PHONY: attacks
attacks:
	@$(STAGE) attacks

.PHONY: conformance
conformance:
	@$(STAGE) conformance

.PHONY: differential
differential:
	@$(STAGE) differential

.PHONY: llama
llama:
	@$(STAGE) llama

# A mutant counts as caught when its test fails, so the program first checks that the tests pass without it. PASSED skips that check.
.PHONY: mutants
mutants:
	@go run ./test/nemesis/mutants $(if $(PASSED),-passed) $(ONLY)

.PHONY: newest
newest:
	@$(STAGE) newest

.PHONY: events
events:
	@$(STAGE) events

.PHONY: analysis
analysis:
	@$(STAGE) analysis
