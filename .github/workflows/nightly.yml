# Every night, plays campaign seeds that no earlier run has played. A failure prints the command that repeats it.
# Every Sunday, also runs the steps of a release, so that a fault in them is not first found by a tag.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
    - cron: '17 6 * * 0'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-steps:
    if: github.event.schedule == '17 6 * * 0'
    uses: ./.github/workflows/checks.yml
    with:
      release: true

  campaign:
    name: ${{ matrix.name }}
    if: github.event.schedule != '17 6 * * 0'
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: this release
            options: --seeds 3000
          - name: with the last release
            options: --seeds 1000 --mixed
          - name: beside sick members
            options: --seeds 1000 --liveness
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm run sim -- campaign --seed "$((GITHUB_RUN_NUMBER * 10000))" --jobs 4 ${{ matrix.options }}
