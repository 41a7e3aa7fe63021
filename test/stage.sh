#!/usr/bin/env bash
# Runs one stage of the tests, from the repository's root: `bash test/stage.sh race` is what `make race` does. With --list before the stage,
# it prints the arguments of each go test instead. test/check.sh orders the stages, and CONTRIBUTING.md explains them and the build tags.
# shellcheck disable=SC2086,SC2046 # lists of packages are split into words on purpose
set -euo pipefail

# The runner calls go test, reports progress, and prints the command that repeats each failure.
run() { nice -n "${niceness:-0}" go run ./test/harness/run -vet=off "$@"; }
prepare() { "$@"; }
if [ "${1:-}" = --list ]; then
	shift
	run() { echo "$@"; }
	prepare() { :; }
fi

ci=-tags=integration
all=-tags=integration,infrastructure,nightly

# without prints the packages that match the patterns in $1 but not those in $2.
without() { go list -e -find $ci $1 | grep -vxFf <(go list -e -find $ci $2); }

# In each list the longest package comes first, because go test starts them in this order.
# "test" needs nothing but Go, and must stay within five minutes on two cores.
core() { echo "./test/failure/suite ./test/roundtrip $(without './coordination/... ./internal/...' "./coordination ./coordination/workflow/... ./coordination/internal/signin ./internal/postgres")"; }
library='./coordination ./coordination/workflow/... ./worker/migrate ./worker/app ./worker/metrics/... ./worker/hosts ./worker/internal/... ./coordination/internal/signin'
commands="./cmd/kesita/command ./worker/operator/... ./cmd/kesita/deploy ./cmd/kesita/internal/... ./cmd/kesita/release ./infra/verify/... ./internal/postgres"
samples='./worker/product/... ./worker/corpus/... ./worker/document/... ./cmd/provider/... ./test/scenario ./test/scenario/evidence'
documents='./test/documents ./test/documents/policy ./test/documents/alerts ./test/nemesis/mutants'
processes='./test/newcomer ./test/documents/runbooks ./test/failure/differential ./worker/dev'
terraform='./test/deployment/terraform ./test/deployment/azure/terraform ./test/deployment/release ./cmd/kesita/deploy'

# "slow" runs these tests of core, library, commands and samples. They cannot have the tag nightly, because quick tests need their files.
slow_tests='^Test(TheCostOf|AWeakenedGuardIsFoundByTrying|AHoleInTheFence|.*HoweverBusy|Calendar_AgreesWithAClock)|^TestRecovery$/^TenThousand'
# "deployments" runs these tests of terraform. They rehearse whole releases, or repeat an apply for each fault of Azure.
rehearsals='^Test(AReleaseGoesFromAMerge|Kubernetes_AReleaseGoesFromAMerge|AnApplySurvivesWhat|TheNextApplyCompletes)'

status=0
case "${1:-}" in
test) run -p 3 -skip "$slow_tests" -timeout 20m $(core) ;;
suite) run ./test/failure/suite ;;
library | commands | samples | documents) run $ci -p 2 -skip "$slow_tests" -timeout 35m ${!1} ;;
others)
	named="$(core) $library $commands $samples $documents $processes ./test/failure ./test/compat/... ./test/deployment/terraform"
	run $ci -p 2 -timeout 20m $(without ./... "$named")
	;;

modules) run $ci -parallel 2 -timeout 45m ./test/deployment/terraform ;;
compat) run $ci -p 4 -parallel 4 -timeout 30m ./test/compat/... ;; # these mostly wait for workers
failures) run $ci -timeout 30m ./test/failure ;;
processes) run $ci -p 2 -timeout 30m $processes ;;
early) SUITE_EARLY_TAKEOVER=1 run -skip '^TestDefaults_' ./test/failure/suite ;;

terraform) niceness=19 run $all -p 2 -parallel 2 -skip "$rehearsals" -timeout 35m $terraform ;;
staging) run $all -parallel 8 -timeout 45m ./test/deployment/verify ;;
containers)
	# The Dockerfile builds with the toolchain of releases, and its image is compared with one that the tests build themselves.
	GOTOOLCHAIN="$(sed -n 's/^toolchain //p' go.mod)" run $all -timeout 30m ./test/deployment/{image,azure,azure/replica} ./cmd/kesita/image
	;;
deployments)
	# All deployments run at once, however few processors there are. They mostly wait, and their workers have the highest priority.
	run $all -p 2 -parallel 8 -timeout 45m ./test/deployment/infra/... || status=$?
	run $all -p 2 -parallel 2 -run "$rehearsals" -timeout 35m $terraform
	;;

slow)
	tagged=$(grep -rl '^//go:build nightly' cmd coordination internal worker | xargs sed -n 's/^func \(Test[^(]*\)(.*/^\1$/p' | paste -sd '|' -)
	run $all -p 2 -run "$tagged|$slow_tests" -timeout 20m $(core) $library $commands $samples || status=$?
	run $all -p 2 -timeout 20m ./test/failure/{memory,scale} ./test/documents/recovery
	;;
race)
	# The tests of these packages exercise SQL, single goroutines, a browser, or programs that are compiled without the detector.
	sequential=$(echo ./coordination/{event,inspect,journal,pgerr,sqlfile,timing,workflow/workflowtest} ./cmd/provider/extract \
		./worker/{corpus/{index,source,split},dev,document,hosts,migrate,operator/console,product{,/ledger,/store,/task}})
	run $ci -race -p 2 -timeout 40m $(without './coordination/... ./worker/... ./cmd/kesita/command ./cmd/provider/...' "$sequential")
	;;
demos) run $all -p 2 -timeout 30m ./test/scenario/{usage,containers} ;;
events) run $all -parallel 32 -timeout 30m ./test/documents/events ;; # all at once, because they mostly wait
attacks) run $all -timeout 20m ./test/nemesis ;;
conformance) run $all -timeout 50m ./test/failure/sdk ;;
differential) SEEDS="${SEEDS:-1-24}" run $ci -parallel 2 -run NoWorse -timeout 2h ./test/failure/differential ;; # a seed runs four workers
analysis) niceness=19 run $all -p 2 -timeout 20m ./test/nemesis/model ./test/documents/operations ;;
llama)
	prepare bash test/llama/install.sh
	run $all -parallel 2 -timeout 15m ./test/llama
	;;
newest)
	export HARNESS_POSTGRES="${POSTGRES:-18}"
	prepare sh test/failure/upgrade/modfile.sh bin/newest
	GOFLAGS=$(prepare sh test/failure/upgrade/admit.sh bin/newest)
	export GOFLAGS
	# GOFLAGS passes the same module file to the tests that call go themselves.
	newest="$(go env GOFLAGS) '-modfile=$(pwd -P)/bin/newest.mod'"
	GOFLAGS=$newest run $ci -modfile=bin/newest.mod -p 2 -skip "$slow_tests" -timeout 20m ./coordination/...
	run $all ./test/failure/upgrade
	GOFLAGS=$newest run $all -modfile=bin/newest.mod -run ThroughNewContext -timeout 40m ./test/failure/sdk
	;;
opentofu)
	# The tests that plan and apply, with OpenTofu installed under the name terraform. The modules' own tests (*.tftest.hcl) are left
	# out: OpenTofu's mocks invent values that Terraform's mocks leave unknown in a plan, and the provider refuses an invented ID.
	prepare go build -C test/tools/tofu -o "$(pwd -P)/bin/opentofu/terraform" github.com/opentofu/opentofu/cmd/tofu
	PATH="$(pwd -P)/bin/opentofu:$PATH" run $all -p 1 -parallel 2 -timeout 20m \
		-run 'TestTheEnvironmentsPlansAreSafe|TestTheProviderAppliesChangesHealsAndDestroys' ./test/deployment/{,azure/}terraform
	;;
*)
	echo "test/stage.sh: there is no stage '${1:-}'; CONTRIBUTING.md lists the stages" >&2
	exit 2
	;;
esac
exit $status
