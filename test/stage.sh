#!/usr/bin/env bash
# Runs one stage of the tests, from the repository's root: `bash test/stage.sh race` is what `make race` does.
# This file says which packages belong to each stage and how many run at once. test/check.sh says in which order the stages run.
# A package that no stage names is tested by the stage "others". `bash test/stage.sh --list library` prints a stage's packages.
# shellcheck disable=SC2086 # lists of packages are split into words on purpose
set -euo pipefail

# The runner calls go test, reports progress, and prints the command that repeats each failure.
runner=(go run ./test/harness/run)

# without prints the packages that match the patterns in $1 but not those in $2.
without() {
	local wanted unwanted
	wanted=$(go list $1) && unwanted=$(go list $2) && grep -vxF "$unwanted" <<<"$wanted"
}

# "test" needs nothing but Go, and must stay within five minutes on two cores. The failure suite comes first, so that it waits for
# leases to expire while the other packages use the processors. The tests of internal/postgres download servers.
core="./test/failure/suite ./test/roundtrip $(without './coordination/... ./internal/...' './coordination ./coordination/workflow/... ./internal/postgres')"
# A test that starts a worker or migrates a database costs a second or two of processor time, mostly in PostgreSQL, which parses and
# plans each statement again on each new connection. Packages that consist of such tests have stages of their own. The longest package
# of each comes first, because go test starts them in this order.
library='./coordination ./coordination/workflow/... ./worker/migrate ./worker/app ./worker/metrics/... ./worker/hosts ./worker/internal/...'
commands='./cmd/kesita/command ./worker/operator/... ./cmd/kesita/release ./internal/postgres'
samples='./worker/product/... ./worker/corpus/... ./worker/document/... ./cmd/provider/... ./test/scenario ./test/scenario/evidence'
# These take seconds, and fail when a page, an alert or a mutant no longer fits the code.
documents='./test/documents ./test/documents/policy ./test/documents/alerts ./test/nemesis/mutants'

# These tests of the first four lists are run by "slow" instead. They measure costs or memory, create thousands of workflows, try
# every way to weaken the fence, compile programs, or need setpriv.
slow_tests='^Test(TheCostOf|AMigrationKilledAtAny|AFirstMigrationThatIsKilled|ABurstOf|AWeakenedGuardIsFoundByTrying|AHoleInTheFence'
slow_tests+='|ServerTools_|ARealWorkerTellsOfWork|TheDocumentsOfASubfolder|.*HoweverBusy|Calendar_AgreesWithAClock|ALargeValueNeedsAtMost)'
slow_tests+='|^TestRecovery$/^TenThousand'
# So are these packages. They parse the largest documents, start three servers, or step through a page in a browser.
slow_packages='./test/failure/memory ./test/failure/scale ./test/documents/recovery'

# The race detector would learn nothing from these packages. Their tests exercise SQL, single goroutines, or programs that are compiled
# without it. It still sees their code in the tests of the packages that import them.
sequential='
	./coordination/event ./coordination/inspect ./coordination/journal ./coordination/pgerr ./coordination/sqlfile ./coordination/timing
	./coordination/workflow/workflowtest ./cmd/provider/extract
	./worker/corpus/index ./worker/corpus/source ./worker/corpus/split ./worker/document ./worker/hosts ./worker/migrate
	./worker/product ./worker/product/ledger ./worker/product/store ./worker/product/task'

# These need a container engine, or compile the programs as they go into images, which shares nothing with the other builds.
containers='./test/deployment/image ./test/deployment/azure ./test/deployment/azure/replica ./cmd/kesita/image'
# These need Terraform and the mirror of its providers.
terraform='./test/deployment/terraform ./test/deployment/azure/terraform ./test/deployment/release'
# These tests of those packages are run by "deployments" instead. They rehearse whole releases, or repeat an apply for each fault of Azure.
rehearsals='^Test(AReleaseGoesFromAMerge|Kubernetes_AReleaseGoesFromAMerge|AnApplySurvivesWhat|TheNextApplyCompletes)'
# These need both.
staging='./test/deployment/verify'
deployments='./test/deployment/infra/...'
# Like ./test/failure, these hold real workers to deadlines, so they must not run beside a stage that keeps the processors busy.
processes='./test/failure/sdk ./test/documents/runbooks ./worker/dev ./test/newcomer ./test/failure/differential'
# So do these, which run the demo several times over, and in containers.
demos='./test/scenario/usage ./test/scenario/containers'
# These check the model of the protocol and the queries of the alerts. They need no database and have no deadlines.
analysis='./test/nemesis/model ./test/documents/operations'
# Each of these is a stage by itself, or part of "newest".
separate='./test/deployment/kubernetes/suite ./test/failure ./test/nemesis ./test/failure/upgrade ./test/compat/... ./test/llama'

# list prints the packages of a stage of `make test-all`.
list() {
	local named="$core $library $commands $samples $documents $containers $terraform $staging $deployments $processes $demos"
	case "$1" in
	test) go list $core ;;
	library | commands | samples | documents) go list ${!1} ;;
	others) without ./... "$named $slow_packages $analysis $separate" ;;
	*) echo "test/stage.sh: there is no list for the stage '$1'" >&2 && return 2 ;;
	esac
}

case "${1:-}" in
--list)
	list "${2:-}"
	;;
test)
	"${runner[@]}" -vet=off -p 3 -skip "$slow_tests" -timeout 20m $core
	;;
library | commands | samples)
	"${runner[@]}" -vet=off -p 2 -skip "$slow_tests" -timeout 20m ${!1}
	;;
documents | others)
	packages=$(list "$1")
	"${runner[@]}" -vet=off -p 2 -timeout 20m $packages
	;;
slow)
	status=0
	"${runner[@]}" -vet=off -p 2 -run "$slow_tests" -timeout 20m $core $library $commands $samples || status=$?
	"${runner[@]}" -vet=off -p 2 -timeout 20m $slow_packages
	exit $status
	;;
suite)
	"${runner[@]}" -vet=off -timeout 10m ./test/failure/suite
	;;
early)
	SUITE_EARLY_TAKEOVER=1 "${runner[@]}" -vet=off -timeout 10m ./test/failure/suite
	;;
compat)
	# These packages mostly wait for workers, so several run at a time.
	"${runner[@]}" -vet=off -p 4 -parallel 4 -timeout 30m ./test/compat/...
	;;
race)
	# The console's tests need a browser, and those of the dev command start servers and workers.
	packages=$(without './coordination/... ./worker/... ./cmd/kesita/command ./cmd/provider/...' "$sequential ./worker/operator/console ./worker/dev")
	# The detector's own memory would count in the test of resident memory, which "slow" runs.
	"${runner[@]}" -race -vet=off -p 2 -skip '^TestALargeValueNeedsAtMost' -timeout 40m $packages
	;;
failures)
	"${runner[@]}" -vet=off -timeout 30m ./test/failure
	;;
processes)
	"${runner[@]}" -vet=off -p 2 -skip ThroughNewContext -timeout 30m $processes
	;;
conformance)
	"${runner[@]}" -vet=off -run ThroughNewContext -timeout 40m ./test/failure/sdk
	;;
differential)
	# The stage "processes" plays two fixed seeds. Each seed runs four workers, so only two seeds are played at a time.
	SEEDS="${SEEDS:-1-24}" "${runner[@]}" -vet=off -parallel 2 -run NoWorse -timeout 2h ./test/failure/differential
	;;
attacks)
	"${runner[@]}" -vet=off -timeout 20m ./test/nemesis
	;;
llama)
	bash test/llama/install.sh
	"${runner[@]}" -vet=off -parallel 2 -timeout 15m ./test/llama
	;;
analysis)
	nice -n 19 "${runner[@]}" -vet=off -p 2 -timeout 20m $analysis
	;;
containers)
	# The Dockerfile builds with the toolchain of releases, and its image is compared with one that the tests build themselves.
	GOTOOLCHAIN="$(sed -n 's/^toolchain //p' go.mod)" "${runner[@]}" -vet=off -timeout 30m $containers
	;;
terraform)
	# Two packages run at a time, with two tests each, because every test starts a provider and then mostly waits for it.
	nice -n 19 "${runner[@]}" -vet=off -p 2 -parallel 2 -skip "$rehearsals" -timeout 35m $terraform
	;;
staging)
	"${runner[@]}" -vet=off -parallel 8 -timeout 45m $staging
	;;
deployments)
	status=0
	# All deployments run at once, however few processors there are. They mostly wait, and their workers have the highest priority.
	"${runner[@]}" -vet=off -p 2 -parallel 8 -timeout 45m $deployments || status=$?
	"${runner[@]}" -vet=off -p 2 -parallel 2 -run "$rehearsals" -timeout 35m $terraform
	exit $status
	;;
demos)
	"${runner[@]}" -vet=off -p 2 -timeout 30m $demos
	;;
newest)
	export HARNESS_POSTGRES="${POSTGRES:-18}"
	sh test/failure/upgrade/modfile.sh bin/newest
	GOFLAGS=$(sh test/failure/upgrade/admit.sh bin/newest)
	export GOFLAGS
	# GOFLAGS passes the same module file to the tests that call go themselves.
	newest="$(go env GOFLAGS) '-modfile=$(pwd -P)/bin/newest.mod'"
	GOFLAGS=$newest "${runner[@]}" -modfile=bin/newest.mod -vet=off -p 2 -skip "$slow_tests" -timeout 20m ./coordination/...
	"${runner[@]}" -vet=off -timeout 10m ./test/failure/upgrade
	GOFLAGS=$newest "${runner[@]}" -modfile=bin/newest.mod -vet=off -run ThroughNewContext -timeout 40m ./test/failure/sdk
	;;
opentofu)
	# The tests that plan and apply, with OpenTofu installed under the name terraform. The modules' own tests (*.tftest.hcl) are left
	# out: OpenTofu's mocks invent values that Terraform's mocks leave unknown in a plan, and the provider refuses an invented ID.
	go build -C test/tools/tofu -o "$(pwd -P)/bin/opentofu/terraform" github.com/opentofu/opentofu/cmd/tofu
	PATH="$(pwd -P)/bin/opentofu:$PATH" "${runner[@]}" -p 1 -parallel 2 -timeout 20m \
		-run 'TestTheEnvironmentsPlansAreSafe|TestTheProviderAppliesChangesHealsAndDestroys' \
		./test/deployment/terraform ./test/deployment/azure/terraform
	;;
*)
	echo "test/stage.sh: there is no stage '${1:-}'; make help lists the stages" >&2
	exit 2
	;;
esac
