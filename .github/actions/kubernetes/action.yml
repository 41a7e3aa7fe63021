name: kubernetes
description: Gives Terraform, kubectl and kesita the credentials of the job's environment
inputs:
  kubeconfig:
    description: The content of a kubeconfig file, if the job needs the cluster
  registries:
    description: The content of a Docker config.json, if the job needs a registry
  aws-role:
    description: The IAM role to assume with the job's OIDC token, for EKS and ECR
  aws-region:
    description: The region in which that role is assumed
  logins:
    description: The registries that the job uses, separated by spaces. With aws-role, the job logs in to those of ECR.
runs:
  using: composite
  steps:
    # The runner empties RUNNER_TEMP when the job ends.
    - shell: bash
      env:
        KUBECONFIG_FILE: ${{ inputs.kubeconfig }}
        DOCKER_CONFIG_FILE: ${{ inputs.registries }}
      run: |
        umask 077
        if [ -n "$KUBECONFIG_FILE" ]; then
          printf '%s\n' "$KUBECONFIG_FILE" >"$RUNNER_TEMP/kubeconfig"
          printf '%s=%s\n' KUBECONFIG "$RUNNER_TEMP/kubeconfig" KUBE_CONFIG_PATH "$RUNNER_TEMP/kubeconfig" >>"$GITHUB_ENV"
        fi
        if [ -n "$DOCKER_CONFIG_FILE" ]; then
          mkdir -p "$RUNNER_TEMP/docker"
          printf '%s\n' "$DOCKER_CONFIG_FILE" >"$RUNNER_TEMP/docker/config.json"
          echo "DOCKER_CONFIG=$RUNNER_TEMP/docker" >>"$GITHUB_ENV"
        fi
    # The sign-in to another cloud belongs here too. Every job that calls this action has id-token: write.
    - if: ${{ inputs.aws-role != '' }}
      shell: bash
      env:
        ROLE: ${{ inputs.aws-role }}
        AWS_REGION: ${{ inputs.aws-region }}
        LOGINS: ${{ inputs.logins }}
      run: bash "$GITHUB_ACTION_PATH/aws.sh"
