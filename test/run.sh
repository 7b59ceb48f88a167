#!/usr/bin/env bash
# run.sh [ARGUMENT...]: what `npm test` does. Installs missing dependencies, and runs the tests.
# docs/testing.md describes the arguments.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. tools/set-up.sh
set_up
exec node_modules/.bin/node tools/test-runner/main.ts "$@"
