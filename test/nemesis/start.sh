#!/usr/bin/env bash
# Starts bin/nemesis with the variables of `make nemesis` as flags: SEED=7 becomes -seed 7. `bin/nemesis -h` explains the flags.
set -euo pipefail

for variable in SEED DURATION REPLICAS VERSIONS TIMING GAP RATE ONLY WITHOUT STRIKES; do
	if [ -n "${!variable:-}" ]; then
		set -- "$@" "-$(tr '[:upper:]' '[:lower:]' <<<"$variable")" "${!variable}"
	fi
done

# test/check.sh prints the file FAILURES at the end of a run, where the broken promises are easy to find.
copy_violations() {
	trap '' INT # the nemesis still prints while it stops
	while IFS= read -r line; do
		printf '%s\n' "$line"
		case "$line" in VIOLATION* | kept:*) printf 'nemesis: %s\n' "$line" >>"$FAILURES" ;; esac
	done
}
if [ -n "${FAILURES:-}" ]; then
	exec > >(copy_violations)
fi

# With exec, a signal reaches the nemesis itself, which then stops everything that it started.
exec bin/nemesis "$@"
