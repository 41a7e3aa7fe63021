#!/bin/sh
# Waits until the newest revision of the Container App whose ID is RESOURCE is ready, and fails unless it runs IMAGE.
set -eu
. ./azure.sh

app=${RESOURCE##*/}
group=$(echo "$RESOURCE" | cut -d/ -f5)
log="Its log: union ContainerAppSystemLogs, ContainerAppConsoleLogs | where ContainerAppName == '$app'"
deadline=$(($(date +%s) + ${KESITA_READY_SECONDS:-1200}))

while :; do
  if ! answer=$(ask ""); then
    token=$(sign_in) # it may have expired
  elif [ "$(printf %s "$answer" | jq -r .properties.provisioningState)" = Failed ]; then
    # Azure can store a change without creating its revision. The plan is then empty, and the newest revision is the old one.
    fail "Azure failed to carry out the last change of $app. Deploy a corrected release, or run 'az containerapp revision copy -g $group -n $app' and apply again. $log"
  elif [ "$(printf %s "$answer" | jq '.properties | .provisioningState == "Succeeded" and .latestRevisionName > "" and .latestRevisionName == .latestReadyRevisionName')" = true ]; then
    printf %s "$answer" | jq -e --arg image "$IMAGE" 'any(.properties.template.containers[]; .image == $image)' >/dev/null ||
      fail "$app does not run $IMAGE. It was changed during the apply, for example by 'az containerapp revision copy'. Apply the release that should run."
    exit 0
  fi
  [ "$(date +%s)" -lt "$deadline" ] || break
  sleep 5
done
fail "The newest revision of $app is not ready. $log"
