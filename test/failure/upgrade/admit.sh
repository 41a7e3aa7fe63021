# admit.sh PATH: prints the GOFLAGS under which the release of DBOS in PATH.mod counts as reviewed. Every worker would otherwise refuse
# a new release, and the tests would show nothing about it. Run it in the root of the repository. It changes no source file.
set -eu
entry=$(go run -modfile="$1.mod" ./test/failure/upgrade/admit)
if [ -z "$entry" ]; then
	exec go env GOFLAGS
fi
list=internal/reviewed/releases.go
echo "This release of DBOS is only being tried. To admit it, review it and add this entry to $list: $entry" >&2
awk -v entry="$entry" '$0 == "\t}" && !added { print entry; added = 1 } { print }' "$list" >"$1.releases"
printf '{"Replace": {"%s": "%s"}}\n' "$PWD/$list" "$PWD/$1.releases" >"$1.overlay"
echo "$(go env GOFLAGS) '-overlay=$PWD/$1.overlay'"
