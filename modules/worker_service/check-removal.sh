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

JOB_TEMPLATE=$(printf '%s\n%s' "$job" "$answer" | jq -cs --arg kept "$KEPT_VERSIONS" '
  map(.properties.template.containers[0]) as [$check, $worker]
  | ($worker.env + [$check.env[] | select(.name == "KESITA_REPLAY")] + [{name: "KESITA_KEPT_VERSIONS", value: $kept}]) as $variables
  | {containers: [{name: $check.name, args: $check.args, resources: $check.resources, image: $worker.image, env: $variables}]}')
export JOB_TEMPLATE
exec sh run-job.sh
