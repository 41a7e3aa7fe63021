# shellcheck shell=sh
# Lets a script ask Azure about the resource whose ID is RESOURCE.
# It signs in with ARM_CLIENT_SECRET if that is set, else with GitHub's OIDC token if ARM_USE_OIDC is true, else as the user of
# `az login`. Secrets reach curl on its standard input, because every process can read arguments.
manager="https://${ARM_METADATA_HOSTNAME:-management.azure.com}"

request() { curl --silent --show-error --fail-with-body --max-time 60 "$@"; }

endpoint() { request "$manager/metadata/endpoints?api-version=2022-09-01" | jq -er "$1"; }

# sign_in prints a token for the API at the address $1, by default for Resource Manager.
sign_in() {
  if [ -n "${ARM_CLIENT_SECRET:-}" ]; then
    printf %s "$ARM_CLIENT_SECRET" | exchange "${1:-$manager}" --data-urlencode client_secret@-
  elif [ "${ARM_USE_OIDC:-}" = true ] && [ -n "${ACTIONS_ID_TOKEN_REQUEST_URL:-}" ]; then
    # GitHub's assertion lasts five minutes, and az cannot renew it, so each sign-in asks for a new one.
    assertion=$(printf 'Authorization: Bearer %s' "$ACTIONS_ID_TOKEN_REQUEST_TOKEN" |
      request --header @- "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=api://AzureADTokenExchange" | jq -er .value) || return
    printf %s "$assertion" | exchange "${1:-$manager}" --data-urlencode client_assertion@- \
      --data client_assertion_type=urn:ietf:params:oauth:client-assertion-type:jwt-bearer
  else
    az account get-access-token --subscription "$(echo "$RESOURCE" | cut -d/ -f3)" ${1:+--resource "$1"} --query accessToken --output tsv
  fi
}

# exchange prints a token for the API at the address $1. The other arguments give curl the credential.
exchange() {
  scope=$1/.default
  shift
  login=$(endpoint .authentication.loginEndpoint) || return
  request "${login%/}/$ARM_TENANT_ID/oauth2/v2.0/token" --data grant_type=client_credentials --data "client_id=$ARM_CLIENT_ID" \
    --data-urlencode "scope=$scope" "$@" | jq -er .access_token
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
