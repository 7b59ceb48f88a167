# One job that runs a command of the long tests, with the tools that its last run has built.
name: Run

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    # GitHub allows 360. A first run also builds the tools, which can take over an hour.
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
          # The upgrade tests run earlier commits.
          fetch-depth: 0
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with:
          go-version: 1.27.5
          cache: false
      - uses: actions/cache@668228422ae6a00e4ad889ee87cd7109ec5666a7 # v5.0.4
        with:
          # Root builds the tools and this action saves them, so they are in neither's home.
          path: /tmp/cache/quoin/tools
          # No restore-keys: some tests take any build of a tool that they find, also an outdated one.
          key: tools ${{ inputs.command }} ${{ hashFiles('e2e/tools/**') }}
      - run: npm ci --ignore-scripts
      # The test cluster, loop devices and Debian packages need root.
      - name: ${{ inputs.command }}
        env:
          COMMAND: ${{ inputs.command }}
        run: sudo env "PATH=$PATH" CI=true XDG_CACHE_HOME=/tmp/cache bash -c "$COMMAND"
