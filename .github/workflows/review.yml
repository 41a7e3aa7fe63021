# A pull request that changes production's workers gets its plan as a comment, and the required check: docs/release-pipeline.md.
name: review

# Without a filter of paths: other pull requests would wait for the required check for ever.
on: pull_request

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
  changes:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      production: ${{ steps.diff.outputs.production }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - id: diff
        run: if git diff --quiet refs/remotes/origin/main...HEAD -- "$WORKERS"; then echo production=unchanged >>"$GITHUB_OUTPUT"; fi

  # GitHub counts a skipped check as passed, so this one also runs when the job before it failed.
  check:
    name: kesita release check
    needs: [changes]
    if: ${{ always() && vars.PRODUCTION_REGISTRY != '' && needs.changes.outputs.production != 'unchanged' }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    environment: review
    permissions: { contents: read, id-token: write, pull-requests: write }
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
      # A refresh needs the right to list the apps' secrets, and nobody has reviewed this code yet. Data sources are still read.
      - run: |
          [ "$PLATFORM" = kubernetes ] || az acr login --name "${REGISTRY%%.*}"
          terraform -chdir="$WORKERS" init -input=false -backend-config=backend.hcl
          terraform -chdir="$WORKERS" plan -input=false -refresh=false -lock=false -out=plan
          terraform -chdir="$WORKERS" show -json plan >plan.json
      - env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.number }}
        run: |
          terraform -chdir="$WORKERS" show -no-color plan | sed 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY" |
            tail -c 60000 | gh pr comment "$NUMBER" --body-file -
      - run: kesita release check --plan plan.json --registry "$REGISTRY"
