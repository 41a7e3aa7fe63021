# Turns the copy of examples/shop in the current folder into an application with golang-migrate, a subcommand and its own Dockerfile.
set -eu
here=$(dirname "$0")
rm -r migrations
cp -R "$here/shop/." .
sed -i 's/err := run(context/err := runSubcommand(context/' main.go
grep -q runSubcommand main.go
go mod edit -replace "github.com/kesita/platform=$(git -C "$here" rev-parse --show-toplevel)" -require github.com/golang-migrate/migrate/v4@v4.19.0
go mod tidy
