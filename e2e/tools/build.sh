#!/usr/bin/env bash
# build.sh NAME...: builds the Go programs of e2e/tools/NAME and prints the folder that holds them,
# one line per name. Progress goes to stderr.
#
#   etcd        etcd, etcdctl, etcdutl
#   k8s         kube-apiserver, kube-controller-manager, kube-scheduler, kubelet, kube-proxy, kubectl
#   k8s-oldest  kube-apiserver of the oldest Kubernetes that is supported
#   k8s-next    kube-apiserver of the release after k8s, which may be a release candidate
#   kubeadm     kubeadm, from the same modules as k8s, so that Go compiles little again
#   coredns     coredns
#   helm        helm
#   flux-apply  flux-apply, which applies a folder and judges its health as Flux does
#   clientv2    clientv2, the same as clientv3 for etcd's Go client of the v2 API
#   clientv3    clientv3, which tests a server with etcd's Go client
#   application application, which writes, watches and holds locks while members are replaced
#   tls-peer    tls-peer, one end of a TLS connection as etcd sets it up
#   h2spec      h2spec, conformance tests of HTTP/2
#   cert-manager  cert-manager, its controllers for issuers SelfSigned and CA
#   kube-router kube-router, whose firewall enforces NetworkPolicies
#   versitygw   versitygw, an S3 server on a folder
#   fake-gcs-server  fake-gcs-server, an emulator of Google Cloud Storage
#   azurite     node_modules/azurite, an emulator of Azure Blob Storage (from npm, without Go)
#   ceph        Ceph's monitor, OSD and S3 gateway (from Debian, without Go)
#   patroni     Patroni and PostgreSQL (from Debian and PyPI, without Go)
#   registry    registry, the OCI registry of the distribution project
#   containerd  containerd, containerd-shim-runc-v2, ctr (only where the distribution has none)
#   etcd-suite  common/common.test, etcd's tests for any etcd and etcdctl, and their fixtures
#
# Any other folder here with a go.mod works too. The script builds its `tool` lines. If the folder has
# Go files, they become a program with the folder's name. If it has a file `tests`, the script compiles
# the test packages listed there instead (PACKAGE FILE [TAGS]) and applies deadlines.sed to their module.
# Results are cached outside the checkout, under a hash of the folder's files.
# If two callers build the same tool, the second waits for the first.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/quoin/tools

say() { printf 'tools: %s\n' "$*" >&2; }

# Writes "NAME: still building" every 15 s until it is killed.
report_progress() {
  local started=$SECONDS
  while sleep 15; do say "$1: building for $((SECONDS - started)) s"; done
}

linker_flags() {
  local flags="-s -w"
  if [[ $1 = k8s* || $1 = kubeadm ]]; then
    # Without these every program calls itself v0.0.0-master+$Format:%H$, which charts refuse.
    local version package
    version=$(awk '$1 == "k8s.io/kubernetes" { print $2 }' go.mod)
    for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
      flags+=" -X $package.gitVersion=$version -X $package.gitTreeState=clean"
      flags+=" -X $package.gitMajor=1 -X $package.gitMinor=$(cut -d. -f2 <<<"$version")"
    done
  fi
  printf '%s' "$flags"
}

# Copies the package's module, applies deadlines.sed to the copy, and writes $1/go.mod to use it. Go's
# -overlay cannot replace files in the module cache. Fails if a line of the script matches nothing.
change_deadlines() {
  local folder=$1 package=$2 tags=$3 path source line
  path=$(go list -tags "$tags" -f '{{.Module.Path}}' "$package") &&
    source=$(go list -tags "$tags" -f '{{.Module.Dir}}' "$package") &&
    cp -rT --no-preserve=mode "$source" "$folder/module" &&
    cp go.mod go.sum "$folder/" &&
    go mod edit -replace "$path=$folder/module" "$folder/go.mod" || return 1
  while read -r line; do
    [ -n "$(find "$source" -name '*.go' -exec sed -E -n "${line}p" {} +)" ] && continue
    say "no line of $path is changed by this one of deadlines.sed: $line"
    return 1
  done < <(grep -v '^#' deadlines.sed)
  find "$folder/module" -name '*.go' -exec sed -E -i -f deadlines.sed {} +
}

# A test program expects its fixtures beside its working directory. Each command checks its own status,
# because bash ignores errexit in a function whose status is tested.
compile_tests() {
  local out=$1 package file tags changed
  while read -r package file tags; do
    mkdir -p "$out/$(dirname "$file")"
    changed=$out/changed
    mkdir "$changed"
    change_deadlines "$changed" "$package" "$tags" || return 1
    CGO_ENABLED=0 GOFLAGS="-buildvcs=false" nice -n 10 go test -c -modfile "$changed/go.mod" \
      -tags "$tags" -ldflags "-s -w" -o "$out/$file" "$package" >&2 || return 1
    if [ -d "$changed/module/fixtures" ]; then cp -rT "$changed/module/fixtures" "$out/fixtures"; fi
    rm -r "$changed"
  done < <(grep -v '^#' tests)
}

# Runs in the folder of the tool; $2 is where the programs go.
compile() {
  local name=$1 out=$2
  if [ -f tests ]; then
    compile_tests "$out"
    return
  fi
  if [ -f install.sh ]; then
    bash install.sh "$out" >&2
    return
  fi
  if [ -f package.json ]; then
    cp package.json package-lock.json "$out/" &&
      npm ci --prefix "$out" --ignore-scripts --no-audit --no-fund >&2
    return
  fi
  local what=()
  if grep -q '^tool' go.mod; then what+=(tool); fi
  if compgen -G '*.go' >/dev/null; then what+=(.); fi
  # Go names the program of "." after the last element of the module path, which is the folder's name.
  CGO_ENABLED=0 GOFLAGS="-buildvcs=false" nice -n 10 \
    go build -ldflags "$(linker_flags "$name")" -o "$out/" "${what[@]}" >&2
  # etcd's main package is server/v3, so Go names the program "server".
  if [ -e "$out/server" ]; then mv "$out/server" "$out/etcd"; fi
}

build() {
  local name=$1 key folder started=$SECONDS
  [ -f "$here/$name/go.mod" ] || [ -f "$here/$name/package.json" ] || [ -f "$here/$name/install.sh" ] ||
    { say "no such tool: $name"; return 2; }
  cd "$here/$name"
  key=$(find . -type f | LC_ALL=C sort | xargs sha256sum | sha256sum | cut -c1-16)
  folder=$cache/$name-$key
  if [ ! -d "$folder" ]; then
    [ ! -f go.mod ] || command -v go >/dev/null || { say "$name needs Go (https://go.dev/dl); none in PATH"; return 3; }
    mkdir -p "$cache"
    exec 9>"$cache/$name-$key.lock"
    if ! flock -n 9; then
      say "$name: waiting for another build of it"
      flock 9
    fi
    if [ ! -d "$folder" ]; then
      rm -rf "$folder.part"
      mkdir "$folder.part"
      say "$name: building (this can take minutes; cached in $folder)"
      report_progress "$name" 9>&- &
      local reporter=$!
      local status=0
      compile "$name" "$folder.part" 9>&- || status=$?
      kill "$reporter" 2>/dev/null || true
      wait "$reporter" 2>/dev/null || true
      if [ "$status" != 0 ]; then
        say "$name: the build failed after $((SECONDS - started)) s"
        return 1
      fi
      mv -T "$folder.part" "$folder"
      say "$name: built in $((SECONDS - started)) s"
    fi
    exec 9>&-
  fi
  printf '%s\n' "$folder"
}

[ $# -gt 0 ] || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2; exit 2; }
for name in "$@"; do build "$name"; done
