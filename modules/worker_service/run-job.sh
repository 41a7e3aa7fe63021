#!/bin/sh
# Starts the Container Apps job whose ID is RESOURCE, and waits up to TIMEOUT_SECONDS until it has succeeded.
# Otherwise it prints the end of the job's output and the sentence FAILURE. ENVIRONMENT is the ID of the job's environment.
# JOB_TEMPLATE, if set, replaces the job's containers for this execution.
set -eu
. ../shared/azure.sh

# print_output reads the lines that $query selects from Log Analytics. They can take minutes to arrive, so it waits until two
# answers agree. It fails if there is no workspace, or if the caller may not read it.
print_output() {
  api=$(endpoint .logAnalyticsResourceId) && token=$(sign_in "$api") || return
  body=$(jq -n --arg query "$query | order by TimeGenerated asc | project Log" '{query: $query}')
  deadline=$(($(date +%s) + ${KESITA_LOG_SECONDS:-300}))
  lines=
  while :; do
    answer=$(authorized --header 'Content-Type: application/json' --data "$body" "${api%/}/v1$ENVIRONMENT/query") || return
    before=$lines
    lines=$(printf %s "$answer" | jq -r '.tables[0].rows[][0]') || return
    [ -z "$lines" ] || [ "$lines" != "$before" ] || break
    [ "$(date +%s)" -lt "$deadline" ] || break
    sleep 5
  done
  printf '%s\n' "$lines" | tail -c 6000 # Terraform repeats only the last 8 KiB in its error
}

answer=$(ask /start --header 'Content-Type: application/json' --data "${JOB_TEMPLATE:-}") || fail "The job ${RESOURCE##*/} did not start: $answer"
execution=$(printf %s "$answer" | jq -er .name)
deadline=$(($(date +%s) + TIMEOUT_SECONDS))
status=Unknown

while [ "$(date +%s)" -lt "$deadline" ]; do
  sleep 2
  if ! answer=$(ask "/executions/$execution"); then
    token=$(sign_in) # it may have expired
    continue
  fi
  status=$(printf %s "$answer" | jq -r .properties.status)
  case $status in
    Succeeded) exit 0 ;;
    Failed | Stopped | Degraded) break ;;
  esac
done

query="ContainerAppConsoleLogs | where ContainerGroupName startswith '$execution'"
print_output || echo "The job's output could not be read."
fail "$FAILURE The job has the status $status. Its whole log: $query"
