#!/usr/bin/env bash
# Builds the program in this folder, and counts the compiled packages on standard error. Prints nothing if none needs compiling.
#
#   build.sh demo FILE    only what make demo uses
#   build.sh full FILE    also up, down and image
#
# No flag may change how packages are compiled, or the build would not share its cache with make test. A tag changes only the
# packages whose files it selects, and those that import them.
set -eu -o pipefail

case "$#:${1-}" in
2:demo) tags=kesita_demo ;;
2:full) tags= ;;
*)
	echo "usage: $0 demo|full FILE" >&2
	exit 64
	;;
esac
folder=$(CDPATH='' cd "$(dirname "$0")" && pwd)

# progress reads the output of go build -v, which names each package as it starts to compile it. On a terminal it redraws one line.
# In a log it adds a line for each tenth.
progress() {
	local total=$1 count=0 tenths=-1 erase='' line
	if [[ -t 1 && ${TERM-} != dumb ]]; then erase=$'\r\033[K'; fi
	while IFS= read -r line; do
		if [[ ! $line =~ ^[[:alnum:]_./~+-]+$ ]]; then # no import path, so a message of the compiler
			printf '%s%s\n' "$erase" "$line"
			continue
		fi
		((++count <= total)) || total=$count # a file has changed since the packages were counted
		if [[ $erase ]]; then
			printf '%sCompiling package %d of %d' "$erase" "$count" "$total"
		elif ((count * 10 / total > tenths)); then
			tenths=$((count * 10 / total))
			printf 'Compiling package %d of %d\n' "$count" "$total"
		fi
	done
	if ((count > 0)); then printf '%s' "$erase"; fi
}

stale=$(go list -tags="$tags" -deps -f '{{if .Stale}}{{.ImportPath}}{{end}}' "$folder" | wc -l)
go build -v -tags="$tags" -ldflags='-s -w' -o "$2" "$folder" 2>&1 | progress "$((stale))" >&2
