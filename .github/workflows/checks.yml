# Runs each step of .ci/run as a job of its own.
name: Checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        shell: bash
        run: .ci/run --list | jq -Rrn '"steps=\([inputs | split(" ")[0]])"' >> "$GITHUB_OUTPUT"

  step:
    name: ${{ matrix.step }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # The steps install Debian's packages, and make network namespaces as root.
    container:
      image: node:20-bookworm
      options: --init --privileged
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases from the history
      - run: git config --global --add safe.directory '*'
      - if: matrix.step == 'etcd' || matrix.step == 'interop'
        uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          cache: false
      - run: .ci/run "$STEP"
        env:
          STEP: ${{ matrix.step }}
