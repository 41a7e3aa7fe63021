# modfile.sh PATH: writes PATH.mod and PATH.sum, which are go.mod and go.sum with the latest release of DBOS, or with the one
# in $DBOS. They are made anew each time, so they follow every change of go.mod.
set -eu
root="$(dirname "$0")/../../.."
mkdir -p "$(dirname "$1")"
cp "$root/go.mod" "$1.mod"
cp "$root/go.sum" "$1.sum"
go get -modfile="$1.mod" "github.com/dbos-inc/dbos-transact-golang/dbos@${DBOS:-latest}"
