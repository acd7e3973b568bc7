name: Nightly

# Each group of .ci/nightly is a job. A part that cannot run fails its job.
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      group:
        description: A group that ".ci/nightly --groups" lists. The default is all of them.

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        shell: bash
        env:
          GROUP: ${{ inputs.group }}
        run: |
          names=${GROUP:-$(.ci/nightly --groups | cut -d' ' -f1)}
          echo "groups=$(jq -cRn '[inputs]' <<<"$names")" >>"$GITHUB_OUTPUT"

  group:
    name: ${{ matrix.group }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.list.outputs.groups) }}
    # The group k8s needs cgroup v1, which GitHub's own runners lack. The variable KUBERNETES_RUNNER names a Debian or
    # Ubuntu runner that has it.
    runs-on: ${{ matrix.group == 'k8s' && vars.KUBERNETES_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: ${{ contains(fromJSON('["endurance", "year"]'), matrix.group) && 300 || 150 }}
    env:
      GROUP: ${{ matrix.group }}
      CI_NO_SKIPS: "1"
      STARTS_CONTAINERS: ${{ contains(fromJSON('["docker", "swarm", "k8s"]'), matrix.group) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # several parts build the commits in .ci/releases
          persist-credentials: false
      # MySQL, PostgreSQL 18, Kubernetes and Node.js 26 come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      # The parts install Debian packages and make network namespaces, so they run in a privileged container.
      - if: env.STARTS_CONTAINERS == 'false'
        run: |
          # shellcheck disable=SC2016 # The container's shell expands the variable.
          docker run --rm --init --privileged -e GROUP -e CI_NO_SKIPS -v "$PWD:/src" -w /src \
            -v "$(command -v micromamba):/usr/local/bin/micromamba:ro" golang:1.27-bookworm \
            sh -c 'git config --global --add safe.directory /src && .ci/nightly --group "$GROUP"'

      # Groups that start containers themselves run directly on the runner.
      - if: env.STARTS_CONTAINERS == 'true'
        uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - if: env.STARTS_CONTAINERS == 'true'
        run: sudo env "PATH=$PATH" "CI_NO_SKIPS=$CI_NO_SKIPS" .ci/nightly --group "$GROUP"
