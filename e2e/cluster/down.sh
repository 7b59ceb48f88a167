#!/usr/bin/env bash
# down.sh [--keep-logs]: removes the processes, mounts, network, cgroups and files of the cluster RUN.
# It also works after up.sh was killed. --keep-logs copies the logs to .out/cluster-RUN.
set -uo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"

kill_all() {
  local file node left
  for file in "$state"/pids/*.init; do
    [ -e "$file" ] || continue
    node=${file##*/}
    bash "$cluster_dir/node.sh" off "${node%.init}" &
  done
  wait
  for _ in $(seq 600); do
    left=$(cluster_processes)
    [ -n "$left" ] || return 0
    kill -9 $left 2>/dev/null
    sleep 0.05
  done
  say "cannot kill these processes: $left"
  return 1
}

remove_cgroups() {
  local hierarchy left
  for _ in $(seq 300); do
    left=
    for hierarchy in $(cgroup_roots); do
      [ -d "$hierarchy/$cgroup" ] || continue
      remove_groups "$hierarchy/$cgroup"
      [ ! -d "$hierarchy/$cgroup" ] || left+=" $hierarchy/$cgroup"
    done
    [ -n "$left" ] || return 0
    sleep 0.1
  done
  say "cannot remove these cgroups:$left"
  return 1
}

status=0
kill_all || status=1
for link in $(ip -o link show 2>/dev/null | grep -o "q-$RUN-n[0-9]*" | sort -u) "$bridge"; do
  ip link del "$link" 2>/dev/null
done
for_each_family bridge_rule --delete 2>/dev/null
remove_cgroups || status=1
release_cluster_group
umount --lazy "$state/layers" 2>/dev/null
if [ "${1:-}" = --keep-logs ] && [ -d "$state/log" ]; then
  rm -rf "$root_dir/.out/cluster-$RUN"
  mkdir -p "$root_dir/.out" && cp -r "$state/log" "$root_dir/.out/cluster-$RUN"
  say "logs are in $root_dir/.out/cluster-$RUN"
fi
rm -rf --one-file-system "$state" || status=1
say "cluster '$RUN' is down"
exit $status
