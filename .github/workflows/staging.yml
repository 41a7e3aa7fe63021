# A merge is built, deployed to staging, tested there and proposed for production: docs/release-pipeline.md.
name: staging

on:
  push:
    branches: [main]
    paths-ignore: ["environments/*/*/release.auto.tfvars.json", "environments/*/*/evidence.json"]

permissions:
  contents: read

defaults:
  run:
    shell: bash # with pipefail

# Staging runs one release until its tests are over.
concurrency: staging

env:
  PLATFORM: ${{ vars.PLATFORM }}
  WORKERS: ${{ vars.PLATFORM == 'kubernetes' && 'environments/kubernetes/staging' || 'environments/staging/workers' }}

jobs:
  # A repository that has no deployment skips everything.
  build:
    if: ${{ vars.STAGING_REGISTRY != '' }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    environment: signing
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/tools
      - run: kesita release build --out release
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
          logins: ${{ vars.STAGING_REGISTRY }}
      - env:
          KESITA_SIGNING_KEY: ${{ secrets.KESITA_SIGNING_KEY }}
          REGISTRY: ${{ vars.STAGING_REGISTRY }}
        run: |
          [ "$PLATFORM" = kubernetes ] || az acr login --name "${REGISTRY%%.*}"
          kesita release push --from release --registry "$REGISTRY" --sign
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with: { name: release, path: release/release.auto.tfvars.json }

  deploy:
    needs: [build]
    runs-on: ubuntu-latest
    timeout-minutes: 180 # longer than the modules wait for a migration, a replay check and the rollouts
    environment: staging
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/tools
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with: { name: release, path: release }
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
          cp release/release.auto.tfvars.json "$WORKERS"
          terraform -chdir="$WORKERS" init -input=false -backend-config=backend.hcl
          terraform -chdir="$WORKERS" apply -input=false -auto-approve

  # It runs tests, so it has no signing key. Its runner is in staging's network: the database has no public address.
  verify:
    needs: [deploy]
    runs-on: ${{ vars.STAGING_RUNNER }}
    timeout-minutes: 180 # the tests apply too
    environment: staging
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/tools
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with: { name: release, path: release }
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
      - env:
          ALERTS: ${{ vars.VERIFY_ALERTS }}
          SOURCE: ${{ vars.VERIFY_SOURCE }}
        run: |
          cp release/release.auto.tfvars.json "$WORKERS"
          if [ "$PLATFORM" = kubernetes ]; then
            make kubernetes KUBECONFIG="$KUBE_CONFIG_PATH" DEPLOYED=1 ALERTS="$ALERTS"
          else
            make verify ALERTS="$ALERTS"
          fi
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with: { name: report, path: .release/report.json, include-hidden-files: true }

  propose:
    needs: [verify]
    runs-on: ubuntu-latest
    timeout-minutes: 40
    environment: signing
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/tools
      # The same commit gives the same digests. An artifact would not do, because the job that runs tests could replace it.
      - run: kesita release build --out release
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with: { name: report, path: .release }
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
      # The workflow production does the other half of the promotion, so that no job has both the key and the state.
      - env:
          KESITA_SIGNING_KEY: ${{ secrets.KESITA_SIGNING_KEY }}
          REGISTRY: ${{ vars.PRODUCTION_REGISTRY }}
        run: |
          [ "$PLATFORM" = kubernetes ] || az acr login --name "${REGISTRY%%.*}"
          git switch --force-create release refs/remotes/origin/main
          kesita release promote --only sign --from release --registry "$REGISTRY" --production "${WORKERS/staging/production}" |
            sed 's/^/    /' | tee .release/summary
      # Not with the job's own token: its pull requests start no checks. A newer release replaces one that still waits.
      - env:
          GH_TOKEN: ${{ secrets.RELEASE_TOKEN }}
        run: |
          title="environments: release ${GITHUB_SHA:0:12}"
          cp release/release.auto.tfvars.json "$WORKERS"
          git add environments
          git -c user.name=kesita -c user.email=kesita@users.noreply.github.com commit --message "$title"
          gh auth setup-git
          git push --force origin release
          if [ -z "$(gh pr list --head release)" ]; then
            gh pr create --head release --title "$title" --body-file .release/summary
          else
            gh pr edit release --title "$title" --body-file .release/summary
          fi
