# Runs each step of .ci/run as a job of its own. For a tag, in the weekly run, or when started by hand, it adds those
# of .ci/run --release. A job that has begun cannot show as skipped, so there a step that cannot run fails.
name: Checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      release:
        type: boolean
        required: true
  workflow_dispatch:
    inputs:
      release:
        description: Add the steps of a release
        type: boolean
        default: true

permissions:
  contents: read

env:
  NETWORKDB_CI_STRICT: 1

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash
        env:
          RUNS: ${{ inputs.release && 'change release' || 'change' }}
        run: |
          for run in $RUNS; do .ci/run --list "$run"; done |
            jq -Rrn '"steps=\([inputs | split(" ")[0]] - ["kubernetes"])"' >> "$GITHUB_OUTPUT"
      - if: inputs.release && vars.KUBERNETES_RUNNER == ''
        run: >-
          echo '::warning title=kubernetes is skipped::A release from this run is not tested on Kubernetes or Compose.
          Run .ci/run kubernetes on a machine with control groups of version 1.'

  step:
    name: ${{ matrix.step }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # The steps install Debian's packages, and make network namespaces as root.
    container:
      image: node:26-bookworm
      options: --init --privileged
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests build the last release from the history
      - run: git config --global --add safe.directory '*'
      - if: contains(fromJSON('["versions", "interop", "scenarios", "workflows"]'), matrix.step)
        uses: actions/setup-go@v7
        with:
          go-version: '1.27'
          cache: false
      - if: matrix.step == 'workflows'
        run: |
          go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
          apt-get update -q
          apt-get install -y -q --no-install-recommends shellcheck
      - if: matrix.step == 'proxies'
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run "$STEP"
        env:
          STEP: ${{ matrix.step }}

  # This step needs control groups of version 1, and GitHub's runners have version 2. The job shows as skipped, unless
  # the variable KUBERNETES_RUNNER has the label of a runner of your own. Pull requests never get to use that machine.
  kubernetes:
    if: inputs.release && vars.KUBERNETES_RUNNER != ''
    runs-on: ${{ vars.KUBERNETES_RUNNER }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/run kubernetes
