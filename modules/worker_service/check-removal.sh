#!/bin/sh
# Fails if the app whose ID is APP would leave work without a worker when only the versions in KEPT_VERSIONS run beside it.
# It runs the replay check, the job RESOURCE, with the container of the app's ready revision: the job itself may already have the
# image of a release that was refused. The other variables are those of run-job.sh.
set -eu
[ -n "$RESOURCE" ] || exit 0 # the replay check is switched off
. ../shared/azure.sh

# read_app reads the app, or the path $1 below it, into $answer. If that does not exist, there is nothing to protect: either
# `terraform destroy` has deleted the app, or it has never run.
read_app() {
  answer=$(RESOURCE=$APP && ask "$1" --write-out '\n%{http_code}' 2>&1) && answer=$(printf '%s\n' "$answer" | sed '$d') && return
  printf '%s\n' "$answer" | grep -q '^404' || fail "Could not read ${APP##*/}: $answer"
  exit 0
}

job=$(ask "")
read_app ""
revision=$(printf %s "$answer" | jq -r '.properties.latestReadyRevisionName // ""')
[ -n "$revision" ] || exit 0
read_app "/revisions/$revision"

template=$(printf '%s\n%s' "$job" "$answer" | jq -cs --arg kept "$KEPT_VERSIONS" '
  map(.properties.template.containers[0]) as [$check, $worker]
  | ($worker.env + [$check.env[] | select(.name == "KESITA_REPLAY")] + [{name: "KESITA_KEPT_VERSIONS", value: $kept}]) as $variables
  | (if any($check.env[]; .name == "KESITA_REPLAY") then $worker.args else $check.args end) as $args
  | {containers: [{name: $check.name, command: $worker.command, args: $args, resources: $check.resources, image: $worker.image, env: $variables}]}')

if [ "$(printf %s "$answer" | jq '.properties.template.containers[0].volumeMounts | length')" = 0 ]; then
  export JOB_TEMPLATE="$template"
  exec sh run-job.sh
fi

# The container of a single execution cannot mount volumes, so a temporary copy of the job holds it. Each removal has a name of its
# own, which the next apply uses again if this script is killed.
copy=$(printf '%s\n%s\n%s' "$job" "$answer" "$template" | jq -cs '
  .[1].properties.template as $running | (.[2] | .volumes = $running.volumes | .containers[0].volumeMounts = $running.containers[0].volumeMounts) as $template
  | .[0] | {location, tags, identity: (.identity | {type, userAssignedIdentities: (.userAssignedIdentities | map_values({}))}),
    properties: (.properties | {environmentId, workloadProfileName, configuration, template: $template})}')
RESOURCE=${RESOURCE%/*}/removal-$(printf %s "$APP $KEPT_VERSIONS" | cksum | cut -d' ' -f1)

delete_copy() {
  { token=$(sign_in) && ask "" --request DELETE >/dev/null; } || echo "The temporary job ${RESOURCE##*/} could not be deleted. Delete it yourself." >&2
}

answer=$(ask "" --request PUT --header 'Content-Type: application/json' --data "$copy") || fail "The job ${RESOURCE##*/} was not created: $answer"
trap delete_copy EXIT
trap 'exit 1' INT TERM

deadline=$(($(date +%s) + ${KESITA_READY_SECONDS:-1200}))
while :; do
  if ! answer=$(ask ""); then
    token=$(sign_in) # it may have expired
  else
    case $(printf %s "$answer" | jq -r .properties.provisioningState) in
      Succeeded) break ;;
      Failed | Canceled) fail "Azure failed to create the job ${RESOURCE##*/}. Read the resource group's activity log, and apply again." ;;
    esac
  fi
  [ "$(date +%s)" -lt "$deadline" ] || fail "Azure is still creating the job ${RESOURCE##*/}. Apply again."
  sleep 2
done
sh run-job.sh
