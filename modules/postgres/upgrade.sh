#!/bin/sh
# Upgrades the PostgreSQL server whose ID is RESOURCE from the major version RUNNING to WANTED, and waits for the result.
set -eu
[ "$RUNNING" != "$WANTED" ] || exit 0

api_version=2025-08-01
. ../shared/azure.sh

answer=$(ask "" --include --request PATCH --header 'Content-Type: application/json' --data "{\"properties\": {\"version\": \"$WANTED\"}}") ||
  fail "Azure refused to upgrade ${RESOURCE##*/} to PostgreSQL $WANTED: $answer"
operation=$(printf %s "$answer" | tr -d '\r' | awk 'tolower($1) == "azure-asyncoperation:" { print $2 }')
deadline=$(($(date +%s) + ${KESITA_UPGRADE_SECONDS:-14400}))

while [ -n "$operation" ]; do
  if ! answer=$(authorized "$operation"); then
    token=$(sign_in) # it may have expired
  else
    case $(printf %s "$answer" | jq -r .status) in
      Succeeded) break ;;
      Failed | Canceled) fail "The upgrade of ${RESOURCE##*/} to PostgreSQL $WANTED failed: $answer" ;;
    esac
  fi
  [ "$(date +%s)" -lt "$deadline" ] || fail "The upgrade of ${RESOURCE##*/} is still running. Apply again when it has ended."
  sleep 5
done

version=$(ask "" | jq -r .properties.version)
[ "$version" = "$WANTED" ] || fail "${RESOURCE##*/} runs PostgreSQL $version, not $WANTED. Read its activity log, and apply again."
