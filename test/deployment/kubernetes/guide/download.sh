# Downloads the Go modules and the Go release that the guide's test needs, because the cluster's network leads nowhere else.
# Run it in the checkout, with a folder for temporary files as $1.
set -eu
export GOTOOLCHAIN=auto
checkout=$PWD
for module in examples/invoices examples/shop/deploy/staging; do
	cp "$module/go.mod" "$1/copy.mod"
	go -C "$module" mod tidy -modfile "$1/copy.mod"
done
cp -R examples/shop "$1/shop"
cd "$1/shop"
sh "$checkout/test/deployment/kubernetes/guide/testdata/convert-shop.sh"
