#!/usr/bin/env bash
# Installs what `make check` needs besides Go, on Debian and Ubuntu; elsewhere it names what is missing. `make test` needs none of it.
# With the argument "ci", it installs only what `make test-all` and `make ci` need, and with "kubernetes" only what the targets that
# start a cluster need.
set -euo pipefail
PATH="$PATH:/usr/sbin:/usr/local/sbin" # Debian keeps pgbouncer there
case "${1:-}" in
'' | ci | kubernetes) ;;
*)
	echo "setup: FOR takes only ci or kubernetes, and not $1" >&2
	exit 2
	;;
esac

# Each line: a command, and the packages that bring it.
needed='git git
openssl openssl
jq jq'
if [ "${1:-}" != kubernetes ]; then
	needed+=$'\npsql postgresql-client\npgbouncer pgbouncer\ncurl curl'
	# Pages are tested in a real browser; machines of GitHub have Chrome, and no package of Chromium.
	command -v google-chrome >/dev/null || needed+=$'\nchromium chromium fonts-liberation'
fi
# The cluster of `make kubernetes` runs only on Linux.
if [ "${1:-}" != ci ] && [ "$(uname -s)" = Linux ]; then
	needed+=$'\ncontainerd containerd\nrunc runc\nip iproute2\niptables iptables\nnsenter util-linux'
	needed+=$'\ndockerd docker.io' # make guide starts an engine in the cluster's network
fi
if [ -z "${1:-}" ]; then
	# A C compiler turns cgo on, after which Go compiles nearly everything again. Only the race detector and the model checker need one.
	needed+=$'\ngcc gcc libc6-dev\ndocker-compose docker-compose\nnode nodejs\nnpm npm\nspin spin'
fi

missing=()
while read -r command packages; do
	command -v "$command" >/dev/null || read -r -a missing <<<"${missing[*]} $packages"
done <<<"$needed"

sudo=$([ "$(id -u)" = 0 ] || echo sudo)
# A machine that has just started may still install its own updates.
update() { $sudo apt-get -o DPkg::Lock::Timeout=300 update -q </dev/null >/dev/null; }

if [ "${#missing[@]}" -gt 0 ]; then
	echo "setup: installing ${missing[*]}"
	{ update &&
		$sudo env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -q -y --no-install-recommends "${missing[@]}" </dev/null; } || {
		echo "setup: install these packages, or what your system has in their place: ${missing[*]}" >&2
		exit 1
	}
fi

# The other programs go to the user's cache, where the Makefile and package test/deployment/kubernetes/tools find them.
tools=${KESITA_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/kesita/tools}
mkdir -p "$tools"
conda=$(command -v micromamba || command -v mamba || command -v conda || true)

# from_conda installs packages of conda-forge into the folder $1 of the cache, unless they are there. It returns 1 on a machine that has
# no client for conda-forge, and ends the script if the installation fails.
from_conda() {
	local folder=$tools/$1
	shift
	[ ! -e "$folder/complete" ] || return 0
	[ -n "$conda" ] || return 1
	echo "setup: installing $* into $folder"
	rm -rf "$folder"
	"$conda" create --quiet --yes --prefix "$folder" --override-channels --channel conda-forge "$@" </dev/null >/dev/null || exit
	touch "$folder/complete"
}

# conda-forge's only 1.11 is 1.11.2, whose mock providers fail on write-only arguments.
command -v terraform >/dev/null || from_conda terraform terraform=1.13 || {
	echo "setup: install Terraform 1.11.4 or newer (developer.hashicorp.com/terraform/install), or micromamba, which then fetches it" >&2
	exit 1
}
# `make modules` installs the provider for Kubernetes itself. Change this version and that in test/deployment/terraform together.
azurerm=4.74.0
if [ "${1:-}" != kubernetes ]; then
	from_conda "azurerm-$azurerm" "terraform-provider-azurerm=$azurerm" --no-deps ||
		echo "setup: micromamba is not installed, so Terraform will ask its registry for azurerm"
fi

[ "$(uname -s)" = Linux ] || {
	echo "setup: put promtool, prometheus, alertmanager and kubectl on the PATH"
	exit 0
}

# These packages are unpacked and not installed, because installing them would start servers that listen on the network.
if ! command -v apt-get >/dev/null; then
	echo "setup: put etcd, prometheus, promtool and alertmanager on the PATH, and the CNI plugins into /opt/cni/bin"
elif [ ! -d "$tools/debian" ]; then
	packages=(etcd-server containernetworking-plugins prometheus prometheus-alertmanager)
	echo "setup: unpacking ${packages[*]} into $tools/debian"
	fresh=$(mktemp -d "$tools/debian.XXXXXX")
	trap 'rm -rf "$fresh"' EXIT
	update
	# Newer releases of Debian and Ubuntu have promtool in a package of its own.
	[[ $(apt-cache show promtool 2>/dev/null) != Package:* ]] || packages+=(promtool)
	(cd "$fresh" && apt-get -q -o APT::Sandbox::User="$(id -un)" download "${packages[@]}" </dev/null >/dev/null)
	for package in "$fresh"/*.deb; do dpkg-deb --extract "$package" "$fresh/root"; done
	mv "$fresh/root" "$tools/debian"
fi

[ "${1:-}" != ci ] || exit 0

[ -n "${1:-}" ] || command -v tofu >/dev/null || from_conda opentofu opentofu=1.11.5 ||
	echo "setup: make terraform needs OpenTofu 1.11 or newer; install it, or micromamba, which then fetches it" >&2

# Debian has no Kubernetes servers, so they come from conda-forge. Change the version here and in the package tools together.
kubernetes=1.34.3
from_conda "kubernetes-$kubernetes" "kubernetes-server=$kubernetes" "kubernetes-client=$kubernetes" || {
	echo "setup: install micromamba, which fetches Kubernetes $kubernetes from conda-forge, and run make setup again." >&2
	echo "setup: until then, make kubernetes can only use a cluster that you name (test/deployment/README.md)." >&2
}
