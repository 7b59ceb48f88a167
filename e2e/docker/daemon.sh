#!/usr/bin/env bash
# daemon.sh: runs a Docker daemon, and prints its address. The daemon has namespaces of its own, so it
# changes none of the machine's links and packet rules, and reaches no registry. When the input ends,
# also because the test was killed, the script removes the daemon with its containers and volumes.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../cluster/settings.sh"
mkdir -p "$cache_dir"
folder=$(mktemp -d -p "$cache_dir" docker-XXXXXX)
cgroup=quoin-${folder##*/}

clean_up() {
  find /sys/fs/cgroup -depth -type d -path "*/$cgroup*" -delete 2>/dev/null || true
  rm -rf --one-file-system "$folder"
}
trap clean_up EXIT

# The empty folders hide the sockets and the settings of a Docker that the machine runs. The end of a
# PID namespace's first process kills all others. containerd's shims ignore the log level.
unshare --net --mount --pid --fork --mount-proc bash -euc '
  mount -t tmpfs none /run
  [ ! -d /etc/docker ] || mount -t tmpfs none /etc/docker
  ip link set lo up
  dockerd --host "unix://$1/socket" --data-root "$1/data" --cgroup-parent "/$2" \
    --exec-opt native.cgroupdriver=cgroupfs --log-level fatal 2>&1 |
    grep --line-buffered -vE "level=(info|warning)" >&2 &
  echo "unix://$1/socket"
  cat >/dev/null' - "$folder" "$cgroup"
