# The tests of .ci/run, as parallel jobs.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # As a newcomer runs it: in a shallow clone, and without root.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version: 26
          package-manager-cache: false
      - run: npm test

  rest:
    strategy:
      fail-fast: false
      matrix:
        stage: [unit, sim, compat, process, charts, kube, e2e]
    uses: ./.github/workflows/run.yml
    with:
      command: npm test -- --rest ${{ matrix.stage }}
