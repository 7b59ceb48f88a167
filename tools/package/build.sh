#!/bin/sh
# build.sh prepare|quoin|client: compiles a package before npm or pnpm packs it.
# This is a shell script because it installs Quoin's own Node, which runs the rest.
# docs/decisions/007-npm-packages.md has the reasons for each step.
set -eu
cd "$(dirname "$0")/../.."
package=$1

# For `npm install -g GIT-URL`, npm runs `npm install` in a temporary clone and passes -g on to it.
# That replaces the package's folder with a link to the clone, which npm deletes afterwards.
restore_global_folder() {
  case $PWD in */_cacache/tmp/git-clone*) ;; *) return 0 ;; esac
  folder=${npm_config_global_prefix:-}/lib/node_modules/quoin
  if [ -L "$folder" ] && [ "$(readlink -f "$folder")" = "$(pwd -P)" ]; then
    rm "$folder"
    mkdir "$folder"
  fi
}

if [ "$package" = prepare ]; then
  # npm runs `prepare` after every install in a checkout too. It sets this variable to a folder
  # only when it packs that folder.
  [ -d "${npm_package_resolved:-}" ] || exit 0
  # When a checkout is packed by one of these commands, `prepack` has compiled it already.
  case ${npm_command:-} in pack | publish) [ ! -e dist/bin/quoin.js ] || exit 0 ;; esac
  restore_global_folder
  package=quoin
fi

if [ ! -x node_modules/.bin/node ] || [ ! -x node_modules/.bin/tsc ]; then
  # The flags override settings that the outer npm passes down in the environment.
  npm ci --prefix "$PWD" --global=false --location=project --dry-run=false \
    --include=dev --include=optional --ignore-scripts >&2
fi
exec node_modules/.bin/node tools/package/cli.ts "$package" >&2
