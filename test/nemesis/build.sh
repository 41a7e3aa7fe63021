#!/usr/bin/env bash
# Builds bin/nemesis, from the repository's root.
#
# The nemesis moves the wall clock of a single worker (see clock.go). To make that possible, this build replaces the standard library's
# time.go with a copy in which time.Now adds an offset.
set -euo pipefail
clock="$(pwd -P)/bin/_clock"
mkdir -p "$clock"

# A toolchain that the go command has downloaded is in the module cache, where overlays do not apply. A link gives it a path outside.
root="$clock/go"
ln -sfn "$(go env GOROOT)" "$root"

original="$root/src/time/time.go"
sed 's/sec, nsec, mono := runtimeNow()/&; sec += wallOffset/' "$original" >"$clock/time.go"
if ! grep -q 'sec += wallOffset' "$clock/time.go"; then
	echo "time.Now has changed in this version of Go: adapt the substitution in $0 to $original" >&2
	exit 1
fi
printf '\n//go:linkname wallOffset\nvar wallOffset int64\n' >>"$clock/time.go"
printf '{"Replace": {"%s": "%s"}}' "$original" "$clock/time.go" >"$clock/overlay.json"

echo 'Building the nemesis; the first time takes a minute or two.' >&2
GOROOT="$root" GOTOOLCHAIN=local "$root/bin/go" build -overlay bin/_clock/overlay.json -o bin/nemesis ./test/nemesis
