#!/bin/sh
# Writes this environment's scrape jobs, alert rules and console token into the folder of Prometheus's configuration.
set -eu
to="${1:?name the folder of prometheus.yml}/kesita-shop-staging-shop"
get() { kubectl --kubeconfig "$KUBE_CONFIG_PATH" --context 'example' --namespace shop-staging get "$@"; }

root=$(dirname "$0") terraform=terraform
if grep -qs opentofu "$root/.terraform.lock.hcl" && command -v tofu >/dev/null; then terraform=tofu; fi

jobs=$("$terraform" -chdir="$root" output -raw scrape_configs)
rules=$(get configmap shop-alerts -o 'jsonpath={.data.rules\.yml}')
token=$(get secret shop-console -o 'go-template={{.data.token | base64decode}}')
printf '%s\n' "$jobs" >"$to.scrape.yml"
printf '%s\n' "$rules" >"$to.rules.yml"
printf '%s' "$token" >"$to.token"
