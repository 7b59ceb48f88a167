#!/usr/bin/env bash
# run.sh [--serve] [--port N]: what `npm run site` does. The generator has its own
# package.json, so that the checkout's `npm ci` does not install it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. tools/set-up.sh
# Of the checkout's packages, the site needs only Node.
node_modules/.bin/node --version &>/dev/null || set_up
if [ tools/site/package-lock.json -nt tools/site/node_modules/.package-lock.json ]; then
  echo "installing the site's generator" >&2
  npm ci --prefix tools/site --loglevel=error >&2
fi
exec node_modules/.bin/node tools/site/cli.ts "$@"
