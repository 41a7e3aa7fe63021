# shellcheck shell=sh
# Lets a script ask Azure about the resource whose ID is RESOURCE.
# It signs in with ARM_CLIENT_SECRET if that is set, else as the user of `az login`. Secrets reach curl on its standard input,
# because every process can read arguments.
manager="https://${ARM_METADATA_HOSTNAME:-management.azure.com}"

request() { curl --silent --show-error --fail-with-body --max-time 60 "$@"; }

endpoint() { request "$manager/metadata/endpoints?api-version=2022-09-01" | jq -er "$1"; }

# sign_in prints a token for the API at the address $1, by default for Resource Manager.
sign_in() {
  if [ -z "${ARM_CLIENT_SECRET:-}" ]; then
    az account get-access-token --subscription "$(echo "$RESOURCE" | cut -d/ -f3)" ${1:+--resource "$1"} --query accessToken --output tsv
    return
  fi
  login=$(endpoint .authentication.loginEndpoint)
  printf %s "$ARM_CLIENT_SECRET" | request "${login%/}/$ARM_TENANT_ID/oauth2/v2.0/token" --data grant_type=client_credentials \
    --data "client_id=$ARM_CLIENT_ID" --data-urlencode "scope=${1:-$manager}/.default" --data-urlencode client_secret@- | jq -er .access_token
}

authorized() { printf 'Authorization: Bearer %s' "$token" | request --header @- "$@"; }

ask() {
  below=$1
  shift
  authorized "$@" "$manager$RESOURCE$below?api-version=${api_version:-2025-07-01}"
}

fail() {
  echo "$*" >&2
  exit 1
}

token=$(sign_in)
