# .ci/run for each pull request and on main, make check each night. The protection of main requires the job "check".
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# A newer push makes the older one's tests pointless.
concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 345
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version-file: go.mod }
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with: { terraform_version: 1.11.4, terraform_wrapper: false }
      - if: ${{ github.event_name == 'push' || github.event_name == 'pull_request' }}
        run: sudo --preserve-env=PATH .ci/run
      - if: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
        uses: ./.github/actions/cluster
      - if: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
        run: sudo --preserve-env=PATH,CHECK_KUBECONFIG,CHECK_LOAD make check
      - if: ${{ always() }}
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with: { name: pages, path: test-results/pages }
