# What main says about production is planned, checked, approved and applied: docs/release-pipeline.md.
name: production

on:
  push:
    branches: [main]
    paths: ["environments/production/workers/**", "environments/kubernetes/production/**"]
  workflow_dispatch:
    inputs:
      approve:
        description: The ID of the run whose plan you have read and want applied. Without it, the workflow only plans.

permissions:
  contents: read

defaults:
  run:
    shell: bash # with pipefail

env:
  PLATFORM: ${{ vars.PLATFORM }}
  WORKERS: ${{ vars.PLATFORM == 'kubernetes' && 'environments/kubernetes/production' || 'environments/production/workers' }}
  REGISTRY: ${{ vars.PRODUCTION_REGISTRY }}
  KESITA_TRUSTED_KEYS: ${{ vars.KESITA_TRUSTED_KEYS }}

jobs:
  plan:
    if: ${{ vars.PRODUCTION_REGISTRY != '' && inputs.approve == '' }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: production-plan
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/tools
      - uses: ./.github/actions/azure
        if: ${{ vars.PLATFORM != 'kubernetes' }}
        with: { variables: "${{ toJSON(vars) }}" }
      - uses: ./.github/actions/kubernetes
        if: ${{ vars.PLATFORM == 'kubernetes' }}
        with:
          kubeconfig: ${{ secrets.KUBECONFIG_FILE }}
          registries: ${{ secrets.DOCKER_CONFIG_FILE }}
          aws-role: ${{ vars.AWS_ROLE_ARN }}
          aws-region: ${{ vars.AWS_REGION }}
          logins: ${{ vars.PRODUCTION_REGISTRY }}
      - run: |
          [ "$PLATFORM" = kubernetes ] || az acr login --name "${REGISTRY%%.*}"
          kesita release promote --only plan --registry "$REGISTRY" --production "$WORKERS" |
            sed 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY"
      - run: printf '\nTo approve this plan, run the workflow production with the ID %s\n' "$GITHUB_RUN_ID" >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with: { name: plan, path: "${{ env.WORKERS }}/plan", retention-days: 7 }

  # The approval is a run by hand with the ID of the run that saved the plan, because a private repository can have required reviewers
  # only on GitHub Enterprise. Terraform refuses a saved plan once the state has changed.
  apply:
    if: ${{ inputs.approve != '' }}
    runs-on: ubuntu-latest
    timeout-minutes: 180 # longer than the modules wait for a migration, a replay check and the rollouts
    environment: production
    permissions: { actions: read, contents: read, id-token: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/tools
      # A plan contains code, and any run can upload an artifact of that name, even that of a pull request.
      - name: This workflow saved and checked the plan, and main still wants it
        env:
          APPROVED: ${{ inputs.approve }}
          GH_TOKEN: ${{ github.token }}
        run: |
          refuse() { echo "$1 Run the workflow production without an ID to get a new plan."; exit 1; }
          [[ $APPROVED =~ ^[0-9]+$ ]] || refuse 'The ID of a run is the number at the end of its summary.'
          run="$(gh api "repos/$GITHUB_REPOSITORY/actions/runs/$APPROVED")" || refuse "The run $APPROVED cannot be read."
          commit="$(jq --raw-output 'select(.path == ".github/workflows/production.yml" and .head_branch == "main" and .conclusion == "success"
            and (.event == "push" or .event == "workflow_dispatch")) | .head_sha' <<<"$run")"
          main=refs/remotes/origin/main # a tag named origin/main would take precedence over the short name
          { [ -n "$commit" ] && git merge-base --is-ancestor "$commit" "$main"; } || refuse "$APPROVED is not a successful run of this workflow on main."
          git diff --exit-code "$commit" "$main" -- "$WORKERS" || refuse "Main has changed since the run $APPROVED."
          git checkout --quiet "$commit" # an apply reads the modules' files and scripts
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with: { name: plan, path: "${{ env.WORKERS }}", run-id: "${{ inputs.approve }}", github-token: "${{ github.token }}" }
      - uses: ./.github/actions/azure
        if: ${{ vars.PLATFORM != 'kubernetes' }}
        with: { variables: "${{ toJSON(vars) }}" }
      - uses: ./.github/actions/kubernetes
        if: ${{ vars.PLATFORM == 'kubernetes' }}
        with:
          kubeconfig: ${{ secrets.KUBECONFIG_FILE }}
          registries: ${{ secrets.DOCKER_CONFIG_FILE }}
          aws-role: ${{ vars.AWS_ROLE_ARN }}
          aws-region: ${{ vars.AWS_REGION }}
      - run: |
          terraform -chdir="$WORKERS" init -input=false -backend-config=backend.hcl
          terraform -chdir="$WORKERS" apply -input=false plan
