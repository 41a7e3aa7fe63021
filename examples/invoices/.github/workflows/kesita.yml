# A push to main is built, deployed to staging, verified, and promoted on the branch kesita-release. Merge that branch, and start
# this workflow by hand to deploy production. Set it up as in https://github.com/kesita/platform/blob/main/docs/release.md#on-github.
name: kesita

on:
  push:
    branches: [main]
    paths-ignore: [deploy/**/release.auto.tfvars.json, deploy/**/evidence.json, deploy/**/namespace.json]
  workflow_dispatch:

permissions: { contents: read }
concurrency: kesita-${{ github.event_name }}
defaults: { run: { shell: bash } }

env:
  REGISTRY: registry.example.com/acme

jobs:
  # The digest is this job's output, which no later job can change. So a test cannot choose what is signed.
  build:
    if: ${{ github.event_name == 'push' && vars.KESITA_DEPLOY == 'true' }}
    runs-on: ubuntu-latest
    environment: staging
    outputs: { release: "${{ steps.built.outputs.release }}" }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0 }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version-file: go.mod, cache: false }
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with: { terraform_version: 1.11.4, terraform_wrapper: false }
      - name: Sign in
        env: { CLUSTER: "${{ secrets.KUBECONFIG_FILE }}", LOGINS: "${{ secrets.DOCKER_CONFIG_FILE }}" }
        run: |
          echo "$CLUSTER" >"$RUNNER_TEMP/kubeconfig"
          echo "$LOGINS" >"$RUNNER_TEMP/config.json"
          printf '%s\n' "KUBE_CONFIG_PATH=$RUNNER_TEMP/kubeconfig" "DOCKER_CONFIG=$RUNNER_TEMP" >>"$GITHUB_ENV"
      - run: |
          go tool kesita release build invoices --platform linux/amd64 --registry "$REGISTRY" --to deploy/staging
      - id: built
        run: echo "release=$(jq -c . deploy/staging/release.auto.tfvars.json)" >>"$GITHUB_OUTPUT"

  staging:
    needs: [build]
    runs-on: ubuntu-latest # it must reach staging's cluster, database and Prometheus
    environment: staging
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0 }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version-file: go.mod, cache: false }
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with: { terraform_version: 1.11.4, terraform_wrapper: false }
      - name: Sign in
        env: { CLUSTER: "${{ secrets.KUBECONFIG_FILE }}", LOGINS: "${{ secrets.DOCKER_CONFIG_FILE }}" }
        run: |
          echo "$CLUSTER" >"$RUNNER_TEMP/kubeconfig"
          echo "$LOGINS" >"$RUNNER_TEMP/config.json"
          printf '%s\n' "KUBE_CONFIG_PATH=$RUNNER_TEMP/kubeconfig" "DOCKER_CONFIG=$RUNNER_TEMP" >>"$GITHUB_ENV"
      - env: { RELEASE: "${{ needs.build.outputs.release }}" }
        run: jq . <<<"$RELEASE" >deploy/staging/release.auto.tfvars.json
      - run: terraform -chdir=deploy/staging init -input=false
      - run: terraform -chdir=deploy/staging apply -input=false -auto-approve
      - run: go -C deploy/staging test -v -tags staging -timeout 1h
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with: { name: report, path: .release/report.json, include-hidden-files: true }

  promotion:
    needs: [build, staging]
    runs-on: ubuntu-latest
    environment: promotion
    permissions: { contents: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0 }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version-file: go.mod, cache: false }
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with: { terraform_version: 1.11.4, terraform_wrapper: false }
      - name: Sign in
        env: { CLUSTER: "${{ secrets.KUBECONFIG_FILE }}", LOGINS: "${{ secrets.DOCKER_CONFIG_FILE }}" }
        run: |
          echo "$CLUSTER" >"$RUNNER_TEMP/kubeconfig"
          echo "$LOGINS" >"$RUNNER_TEMP/config.json"
          printf '%s\n' "KUBE_CONFIG_PATH=$RUNNER_TEMP/kubeconfig" "DOCKER_CONFIG=$RUNNER_TEMP" >>"$GITHUB_ENV"
      - env: { RELEASE: "${{ needs.build.outputs.release }}" }
        run: jq . <<<"$RELEASE" >deploy/staging/release.auto.tfvars.json
      # Not into .release, where the command would take other files of the artifact for a build.
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with: { name: report, path: .release/tested }
      - env: { KESITA_SIGNING_KEY: "${{ secrets.KESITA_SIGNING_KEY }}" }
        run: |
          go tool kesita release promote --registry "$REGISTRY" --production deploy/production --report .release/tested/report.json |
            sed 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY"
      - run: |
          git add deploy/{staging,production}/*.json
          git -c user.name=kesita -c user.email=kesita@users.noreply.github.com commit --message "Release ${GITHUB_SHA:0:12}"
          git push --force origin HEAD:refs/heads/kesita-release

  production:
    if: ${{ github.event_name == 'workflow_dispatch' }}
    runs-on: ubuntu-latest
    environment: production
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0 }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version-file: go.mod, cache: false }
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with: { terraform_version: 1.11.4, terraform_wrapper: false }
      - name: Sign in
        env: { CLUSTER: "${{ secrets.KUBECONFIG_FILE }}", LOGINS: "${{ secrets.DOCKER_CONFIG_FILE }}" }
        run: |
          echo "$CLUSTER" >"$RUNNER_TEMP/kubeconfig"
          echo "$LOGINS" >"$RUNNER_TEMP/config.json"
          printf '%s\n' "KUBE_CONFIG_PATH=$RUNNER_TEMP/kubeconfig" "DOCKER_CONFIG=$RUNNER_TEMP" >>"$GITHUB_ENV"
      - run: go tool kesita release promote --only plan --registry "$REGISTRY" --production deploy/production
      - run: terraform -chdir=deploy/production apply -input=false plan
