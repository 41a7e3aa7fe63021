# Downloads the Go modules and the Go release that the guide's test needs, because the cluster's network leads nowhere else.
# Run it in the checkout, with a folder for temporary files as $1.
set -eu
export GOTOOLCHAIN=auto
checkout=$PWD
git ls-files 'examples/*/go.mod' | while read -r file; do
	go -C "$(dirname "$file")" mod tidy -diff
done
cp -R examples/shop "$1/shop"
cd "$1/shop"
sh "$checkout/test/deployment/kubernetes/guide/testdata/convert-shop.sh"
