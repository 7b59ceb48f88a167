#!/usr/bin/env bash
# run.sh [--quick|--ci|--all] [STAGE...]: what `npm test` does. Installs missing dependencies,
# and runs the tests. CONTRIBUTING.md describes the sizes and the stages.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. tools/set-up.sh
set_up
exec node_modules/.bin/node tools/test-runner/main.ts "$@"
