#!/usr/bin/env bash
# build.sh PACKAGE: compiles a package of Kubernetes' test/integration, and prints the path of the program.
# The program must run in its own folder.
#
# The versions and flags are those of e2e/tools/k8s, so Go compiles only what the tests add.
set -euo pipefail
package=${1:?name a package of test/integration, such as garbagecollector}
module=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../e2e/tools/k8s" && pwd)
cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/quoin/kubernetes-suite/$(sha256sum <"$module/go.mod" | cut -c1-16)
program=$cache/tree/test/integration/$package/suite.test
export CGO_ENABLED=0 GOFLAGS="-buildvcs=false -mod=mod"

source_of() { go mod download "$1" && go list -m -f '{{.Dir}}' "$1"; }

if [ ! -f "$program" ]; then
  mkdir -p "$cache/tree/staging/src/k8s.io" "$cache/tree/test"
  cd "$cache"
  exec 9>lock
  flock 9
  # Go adds the tests' own modules to this copy, in the versions that Kubernetes pins.
  cp "$module"/go.{mod,sum} .
  tests=$(source_of k8s.io/kubernetes)/test/integration
  if ! compgen -G "$tests/$package/*_test.go" >/dev/null; then
    echo "no tests in the package \"$package\"; name a folder of $tests" >&2
    exit 2
  fi
  # Tests read fixtures by their paths in Kubernetes' repository, whose staging folder the module lacks.
  cp -rsf --no-preserve=mode "$tests" tree/test/
  api=$(source_of k8s.io/api)
  ln -sfT "$api" tree/staging/src/k8s.io/api
  echo "building $package (this can take minutes)" >&2
  nice -n 10 go test -c -vet=off -ldflags "-s -w" -o "$program.part" "k8s.io/kubernetes/test/integration/$package" >&2
  mv "$program.part" "$program"
fi
printf '%s\n' "$program"
