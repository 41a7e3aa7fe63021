#!/usr/bin/env bash
# Runs the stages of `make test-all`, `make ci`, `make infrastructure` or `make check`, from the repository's root. The argument is the
# target's name. Each stage is a target of the Makefile. Every stage runs, also after one has failed; the end lists how long each took and
# the commands that repeat the failures. With --list before the target, it prints the stages instead.
#
# The stages "kubernetes", "pipeline" and "autoscaling" each start a cluster, which needs cgroup v1. On other machines, set CHECK_KUBECONFIG
# and CHECK_LOAD to what test/deployment/README.md describes as KUBECONFIG and LOAD.
set -uo pipefail
unset MAKEFLAGS

export FAILURES="$PWD/test-results/failures" # test/harness/run and test/nemesis/start.sh append to it
durations="$PWD/test-results/durations"

# stages runs targets one after the other.
stages() {
	local target began start result variables
	for target; do
		began=$(date +%T) start=$SECONDS result= variables=()
		if [[ $target =~ ^(kubernetes|pipeline|autoscaling)$ && -n ${CHECK_KUBECONFIG:-} ]]; then
			variables=("KUBECONFIG=$CHECK_KUBECONFIG" "LOAD=${CHECK_LOAD:-}")
		fi
		nice -n "${priority:-0}" make --no-print-directory "$target" "${variables[@]}" || result=', FAILED'
		printf '%s %3dm%02ds  %s\n' "$began" $(((SECONDS - start) / 60)) $(((SECONDS - start) % 60)) "$target$result" >>"$durations"
	done
}

# together runs each of its arguments, which is a list of targets, beside the others.
together() {
	local list running=()
	for list; do
		# shellcheck disable=SC2086 # the list is split into its targets
		stages $list &
		running+=($!)
	done
	wait "${running[@]}"
}

trap 'kill $(jobs -p) 2>/dev/null; exit 130' INT TERM

# install ends the run if it fails, because the following stages would only fail for the same reason.
install() { bash test/setup.sh "$@" || exit; }

# Many tests of "library" wait for a deadline, which leaves the processors to the other stages.
remaining_tests() {
	together library 'commands samples others documents'
}

ci() {
	stages test # first, to show that it needs nothing of what is installed next
	install ci
	stages compiled # otherwise stages that run side by side would each compile the packages that they share
	remaining_tests
	# These have no deadlines, and use the processor time that the following stages leave while they wait for workers.
	priority=10 stages style vulnerabilities modules &
	stages compat processes
	wait
	# The failure tests start dozens of workers at once. Beside a compiler or a linter, those would miss their deadlines.
	ADOPTED=false together failures nemesis
	# Alone, because its workers have half a second to connect through TLS and PgBouncer, which a busy machine does not allow.
	ADOPTED=true stages nemesis
}

infrastructure() {
	install
	stages providers terraform
	together staging containers
	stages kubernetes pipeline deployments
	if [ -z "${CHECK_KUBECONFIG:-}" ]; then
		stages guide
	else
		echo 'make guide was left out: it cannot use the cluster of CHECK_KUBECONFIG.'
	fi
}

nightly() {
	stages early slow events demos race attacks conformance differential llama autoscaling
	FORMATS=1 stages compat
	# A mutant counts as dead when a test fails, so the tests must pass without it. PASSED says that the stages above have shown that.
	grep -q FAILED "$durations" || export PASSED=1
	together 'mutants' 'newest analysis'
}

run() {
	case "${1:-}" in
	test-all) stages test; install ci; remaining_tests ;;
	ci | infrastructure) "$1" ;;
	check) ci; infrastructure; nightly ;;
	*) echo "test/check.sh: the argument must be test-all, ci, infrastructure or check" >&2 && exit 2 ;;
	esac
}

if [ "${1:-}" = --list ]; then
	stages() { echo "$@"; }
	install() { :; }
	durations=/dev/null run "${2:-}"
	exit
fi

mkdir -p test-results
: >"$FAILURES"
: >"$durations"
run "${1:-}"

printf '\nbegan       took  stage\n'
sort "$durations"
printf '%12dm%02ds  in all\n' $((SECONDS / 60)) $((SECONDS % 60))
if grep -q FAILED "$durations"; then
	printf '\n%s\nThe stages marked FAILED did not pass.\n' "$(cat "$FAILURES")"
	exit 1
fi
