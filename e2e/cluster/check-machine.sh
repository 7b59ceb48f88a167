#!/usr/bin/env bash
# check-machine.sh: tells whether this machine can run the test cluster, before anything is installed or
# built. If it cannot, the script prints one line for each missing thing and exits with 1. PROGRAMS has
# the same meaning as for programs.sh.
set -uo pipefail
[ "$(uname -s)" = Linux ] || { echo "Linux (this is $(uname -s))"; exit 1; }
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"
source=$(bash "$cluster_dir/programs.sh" --source) || exit

# The cache folder may not exist yet.
disk=$cache_dir
while [ ! -d "$disk" ]; do disk=$(dirname "$disk"); done

disk_gb=5 memory_gb=3 status=0
lacks() { echo "$*"; status=1; }
has() { type -P "$1" >/dev/null; }
at_least() { printf '%s\n' "$2" "$1" | sort -CV; } # VERSION MINIMUM
isolated() { unshare --pid --mount --net --uts --fork --mount-proc "$@" >/dev/null 2>&1; }

check_system() {
  [[ $(uname -m) =~ ^(x86_64|aarch64)$ ]] || lacks "an x86-64 or arm64 processor (this is $(uname -m))"
  at_least "$(uname -r)" 5.13 || lacks "Linux 5.13 or later, for kube-proxy (this is $(uname -r))"
  has apt-get && return
  local missing
  missing=$(bash "$cluster_dir/prepare.sh" --missing | paste -sd' ')
  [ -z "$missing" ] || lacks "apt-get, or what Debian calls $missing"
}

check_go() {
  local needed version toolchain alternative=
  needed=$(sed -n 's/^go //p' "$root_dir"/e2e/tools/{k8s,coredns,helm}/go.mod | sort -V | tail -n 1)
  if [ "${PROGRAMS:-} $(uname -m)" = "ready-made x86_64" ]; then alternative="micromamba, mamba, conda or "; fi
  has go || { lacks "${alternative}Go $needed in PATH"; return; }
  read -r -d '' version toolchain < <(cd / && go env GOVERSION GOTOOLCHAIN 2>/dev/null)
  # With GOTOOLCHAIN=auto, Go downloads the version that a module needs.
  [[ $toolchain = *auto ]] || at_least "${version#go}" "$needed" ||
    lacks "${alternative}Go $needed in PATH (this is ${version:-an older one})"
}

check_room() {
  local free memory limit
  free=$(df -Pk "$disk" | awk 'NR == 2 { print int($4 / 1e6) }')
  [ "$free" -ge $disk_gb ] || lacks "$disk_gb GB of free disk in $disk ($free GB are free)"
  memory=$(awk '$1 == "MemTotal:" { print int($2 / 1e6) }' /proc/meminfo)
  # In a container, the root group has the container's limit.
  for limit in $(cat /sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes} 2>/dev/null); do
    if [ "$limit" != max ] && [ $((limit / 10 ** 9)) -lt "$memory" ]; then memory=$((limit / 10 ** 9)); fi
  done
  [ "$memory" -ge $memory_gb ] || lacks "$memory_gb GB of memory (there are $memory GB)"
}

can_make_group() { mkdir "$1/quoin-check-$$" 2>/dev/null && rmdir "$1/quoin-check-$$"; }

check_cgroups() {
  local root=/sys/fs/cgroup controller absent=
  if cgroup_v2; then
    can_make_group $root || lacks "a writable $root"
    for controller in cpu cpuset memory pids; do
      grep -qw $controller $root/cgroup.controllers || absent+=" $controller"
    done
  else
    for controller in cpu cpuacct cpuset devices freezer memory pids; do
      can_make_group $root/$controller || absent+=" $controller"
    done
  fi
  [ -z "$absent" ] || lacks "writable cgroups with these controllers:$absent"
}

# A trial in a namespace shows what the kernel permits. If its program is not installed yet, the
# feature is taken for granted.
check_network() {
  isolated sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward' || lacks "a writable /proc/sys/net"
  if has ip; then
    isolated ip link add trial type bridge || lacks "network bridges (the kernel module bridge)"
    isolated ip link add trial type veth peer name peer || lacks "veth links (the kernel module veth)"
  fi
  if has nft; then
    isolated nft 'add table ip trial; add chain ip trial nat { type nat hook output priority 0; }' ||
      lacks "nftables with NAT (the kernel modules nf_tables and nft_chain_nat)"
  fi
  # The kernel loads the other modules on demand, also for a container without /lib/modules.
  [ -d /proc/sys/net/bridge ] || modprobe --dry-run br_netfilter 2>/dev/null ||
    lacks "the kernel module br_netfilter (for a container, run 'modprobe br_netfilter' on its host)"
}

# If the cache folder cannot hold overlays, the scripts keep them in memory.
check_overlay() {
  holds_overlay "$disk" && return
  memory_gb=$((memory_gb + 2))
  isolated bash -c "$(declare -f holds_overlay)
    mount -t tmpfs tmpfs /tmp && holds_overlay /tmp" || lacks "overlay file systems (the kernel module overlay)"
}

check_privileges() {
  if [ "$(id -u)" != 0 ]; then
    lacks "root (this is user $(id -u))"
  elif ! grep -q ' 4294967295$' /proc/self/uid_map 2>/dev/null && [ -e /proc/self/uid_map ]; then
    lacks "the machine's own root (this is the root of a user namespace, as in a rootless container)"
  elif ! isolated mount -t tmpfs tmpfs /tmp; then
    lacks "permission to make namespaces and mounts (a container needs --privileged)"
  else
    [ -w "$disk" ] || lacks "a writable $disk"
    check_cgroups
    check_network
    check_overlay
  fi
}

check_privileges
check_system
if [ "$source" = go ]; then
  check_go
  disk_gb=10
fi
check_room
exit $status
