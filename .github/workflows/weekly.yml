# What is too long for each change: all tests, and a search with fresh seeds.
name: Weekly

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test-all.yml

  search:
    uses: ./.github/workflows/run.yml
    with:
      # The storm's clock jumps need libfaketime.
      command: bash e2e/cluster/prepare.sh libfaketime && npm run search -- --minutes 180
