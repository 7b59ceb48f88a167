# `npm run test:all`, as parallel jobs.
name: All tests

on:
  workflow_call:

permissions:
  contents: read

jobs:
  all:
    strategy:
      fail-fast: false
      matrix:
        stage: [static, unit, sim, compat, process, suite, charts, kube, e2e]
    uses: ./.github/workflows/run.yml
    with:
      command: npm run test:all -- ${{ matrix.stage }}
