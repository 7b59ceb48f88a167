#!/usr/bin/env bash
# prepare.sh [--missing] [PACKAGE...]: installs the named Debian packages if they are missing. The
# default is the packages for the test cluster and its images. It never removes a package.
# With --missing it prints what it would install, one package a line, and changes nothing.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"

only_print=no
if [ "${1:-}" = --missing ]; then
  only_print=yes
  shift
fi
packages=("$@")
[ $# -gt 0 ] || packages=(
  containerd runc containernetworking-plugins # the container runtime
  iproute2 iptables nftables conntrack socat  # the nodes' network; socat is for port-forward
  buildah mmdebstrap debian-archive-keyring   # images, from a base made here
  gcc libc6-dev openssl curl                  # the nodes' init process, certificates, checks
  e2fsprogs util-linux procps                 # volumes of a fixed size; namespaces and locks
  libatomic1                                  # for Node on the host
)

in_path() { type -P "$@" >/dev/null; }

# Whether the package's files are here from another source. Docker's containerd.io, for example, has
# containerd and runc, and conflicts with Debian's packages of those names.
has_substitute() { # PACKAGE
  case $1 in
    containerd) in_path containerd containerd-shim-runc-v2 ctr ;;
    containernetworking-plugins) cni_folder >/dev/null ;;
    docker.io) in_path dockerd docker ;;
    iproute2) in_path ip ;;
    nftables) in_path nft ;;
    debian-archive-keyring) [ -e "$debian_keyring" ] ;;
    libc6-dev) [[ $(gcc -print-file-name=libc.a 2>/dev/null) = /* ]] ;;
    e2fsprogs) in_path mkfs.ext4 ;;
    util-linux) in_path unshare nsenter flock setsid ;;
    procps) in_path sysctl ;;
    libatomic1) [[ $(PATH=$PATH:/sbin ldconfig -p 2>/dev/null) = *libatomic.so.1* ]] ;;
    *) in_path "$1" ;;
  esac
}

missing=()
for package in "${packages[@]}"; do
  status=$(dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null || true)
  grep -qx installed <<<"$status" || has_substitute "$package" || missing+=("$package")
done
[ ${#missing[@]} -gt 0 ] || exit 0
if [ $only_print = yes ]; then
  printf '%s\n' "${missing[@]}"
  exit 0
fi

fail() { echo "prepare: $*" >&2; exit 1; }
in_path apt-get || fail "this machine has no apt-get: install what Debian calls ${missing[*]}"
[ "$(id -u)" = 0 ] || fail "run as root, or install: ${missing[*]}"

# Two callers would otherwise remove each other's policy-rc.d.
exec 9<"$0"
flock 9
echo "prepare: installing ${missing[*]}" >&2
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
log=$(mktemp)
temporary=("$log")
trap 'rm -f "${temporary[@]}"' EXIT
# No service of these packages is wanted on the machine: policy-rc.d 101 keeps them from starting.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  temporary+=("$policy")
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
fi
# The update fails if any source does, also one that has none of these packages.
apt-get update -q >"$log" 2>&1 9<&- || true
if ! apt-get install -y -q --no-remove --no-install-recommends -o DPkg::Lock::Timeout=300 \
  "${missing[@]}" >>"$log" 2>&1 9<&-; then
  tail -n 20 "$log" >&2
  fail "apt-get cannot install ${missing[*]}"
fi
