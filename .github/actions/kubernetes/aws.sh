#!/usr/bin/env bash
# Assumes the IAM role ROLE with the job's OIDC token, for the later steps of the job. The kubeconfig of EKS holds no credential: it calls
# aws, which then finds these. The script also logs in to each registry of ECR in LOGINS, because such a login lasts only 12 hours.
set -euo pipefail
umask 077
: "${AWS_REGION:?must be set as a GitHub variable, beside AWS_ROLE_ARN}"

printf 'Authorization: Bearer %s' "$ACTIONS_ID_TOKEN_REQUEST_TOKEN" |
  curl --silent --show-error --fail --max-time 60 --header @- "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=sts.amazonaws.com" |
  jq --exit-status --join-output .value >"$RUNNER_TEMP/assertion"

# The session is not renewed, so it lasts as long as the longest job may.
aws sts assume-role-with-web-identity --role-arn "$ROLE" --role-session-name "github-$GITHUB_RUN_ID" --duration-seconds 10800 \
  --web-identity-token "file://$RUNNER_TEMP/assertion" --output json |
  jq --raw-output '.Credentials | "[default]", "aws_access_key_id = \(.AccessKeyId)", "aws_secret_access_key = \(.SecretAccessKey)",
    "aws_session_token = \(.SessionToken)"' >"$RUNNER_TEMP/aws"
export AWS_SHARED_CREDENTIALS_FILE="$RUNNER_TEMP/aws"
printf '%s=%s\n' AWS_SHARED_CREDENTIALS_FILE "$AWS_SHARED_CREDENTIALS_FILE" AWS_REGION "$AWS_REGION" >>"$GITHUB_ENV"

config=$RUNNER_TEMP/docker/config.json
for registry in $LOGINS; do
  [[ $registry =~ ^([0-9]+\.dkr\.ecr\.([a-z0-9-]+)\.amazonaws\.com)(/|$) ]] || continue
  mkdir -p "${config%/*}"
  [ -e "$config" ] || echo '{}' >"$config"
  aws ecr get-login-password --region "${BASH_REMATCH[2]}" |
    jq --raw-input --arg host "${BASH_REMATCH[1]}" --slurpfile config "$config" \
      '("AWS:" + . | @base64) as $login | $config[0] | .auths[$host] = {auth: $login}' >"$config.new"
  mv "$config.new" "$config"
  echo "DOCKER_CONFIG=${config%/*}" >>"$GITHUB_ENV"
done
