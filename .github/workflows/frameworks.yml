# Runs the application tests with the newest release of each framework, on the newest Node. The log lists the versions.
name: Newest frameworks

on:
  schedule:
    - cron: '43 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  apps:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: node:current
      options: --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # a test builds the last release from the history
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: bash .ci/apt-install etcd-server redis-server nats-server nginx-light postgresql python3
      - run: npm ci
      - run: npm run test:apps -- --newest
