name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  CI_NO_SKIPS: "1"

jobs:
  # .ci/run installs Debian packages and makes network namespaces, so it runs in a privileged container. The job
  # containers has the steps that need Docker.
  checks:
    runs-on: ubuntu-24.04
    container:
      image: golang:1.27-bookworm
      options: --init --privileged
    env:
      CI_NO_CONTAINERS: "1"
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the checks compare this tree with the commits in .ci/releases
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # MySQL, Node.js 26 and actionlint come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run

  # This job runs the README's test command on macOS and Windows, with only Go installed for it.
  laptops:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-15, windows-2025]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - run: go test work

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - run: sudo apt-get update && sudo apt-get install -y busybox-static
      - run: .ci/step image
      - run: .ci/step containers
