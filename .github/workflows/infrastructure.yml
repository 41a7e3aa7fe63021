# make infrastructure, when the modules, the code that they deploy, the release commands or their tests change. It must not be a required
# check, because a pull request that changes none of them would wait for it for ever.
name: infrastructure

on:
  push:
    branches: [main]
    paths: &deployed
      - modules/**
      - infra/**
      - environments/**
      - examples/**
      - Dockerfile
      - .dockerignore
      - compose.yaml
      - cmd/**
      - coordination/**
      - internal/**
      - worker/**
      - go.mod
      - go.sum
      - Makefile
      - test/harness/**
      - test/deployment/**
      - test/*.sh
      - .github/**
  pull_request:
    paths: *deployed

permissions:
  contents: read

# A newer push makes the older one's tests pointless.
concurrency:
  group: infrastructure-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  infrastructure:
    runs-on: ubuntu-latest
    timeout-minutes: 170
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with: { go-version-file: go.mod }
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with: { terraform_version: 1.11.4, terraform_wrapper: false }
      - uses: ./.github/actions/cluster
      - run: sudo --preserve-env=PATH,CHECK_KUBECONFIG,CHECK_LOAD make infrastructure
