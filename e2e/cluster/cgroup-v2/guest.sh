#!/usr/bin/env bash
# guest.sh SURROUNDING...: the part of run.sh that runs in the virtual machine. In each surrounding it
# starts a node, runs a pod with a memory limit, and checks that down.sh leaves the cgroups as they were.
set -euo pipefail
exec >/dev/console 2>&1
export XDG_CACHE_HOME=/data/cache PATH=$PATH:/data/bin PROGRAMS=ready-made RUN=vm
export SLOWNESS=20 NODE_GRACE=20m # qemu may have to emulate the processor
. "$(dirname "${BASH_SOURCE[0]}")/../settings.sh"
limit_bytes=$((64 << 20))

expect() { # WHAT ACTUAL EXPECTED
  say "$1: $2"
  [ "$2" = "$3" ] || { say "expected: $3"; exit 1; }
}

# The root's groups and controllers. systemd switches the controllers that it knows as its units need them.
root_group() {
  local ignored='^$'
  if systemd_owns_cgroups; then ignored='cpu|cpuset|io|memory|pids'; fi
  echo "groups [$(cd /sys/fs/cgroup && compgen -G 'quoin*')]," \
    "controllers [$(xargs -n 1 </sys/fs/cgroup/cgroup.subtree_control | grep -vxE "$ignored" | xargs)]"
}

run_pod() {
  local kubectl id
  kubectl=$(cat "$state/k8s-bin")/kubectl
  "$kubectl" create -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: limited}
spec:
  containers: [{name: main, image: "$pause_image", resources: {limits: {memory: "$limit_bytes"}}}]
END
  "$kubectl" wait pod/limited --for=condition=Ready --timeout=600s
  "$kubectl" get nodes,pods -o wide
  id=$("$kubectl" get pod limited -o 'jsonpath={.status.containerStatuses[0].containerID}')
  group=$(find "/sys/fs/cgroup/$cgroup" -name "${id#*//}")
}

test_cluster() {
  local before group
  cgroup_v2
  before=$(root_group)
  bash "$cluster_dir/check-machine.sh"
  bash "$cluster_dir/up.sh"
  trap 'tail -n 20 "$state"/log/1.{containerd,kubelet}.log' EXIT
  run_pod
  # A reload makes systemd write the settings of all its groups again.
  if systemd_owns_cgroups; then systemctl daemon-reload; fi
  expect "$group/memory.max" "$(cat "$group/memory.max")" $limit_bytes
  # A node must boot again although its last boot has left groups.
  for _ in 1 2; do
    bash "$cluster_dir/node.sh" boot 2
    bash "$cluster_dir/node.sh" off 2
  done
  trap - EXIT
  bash "$cluster_dir/down.sh"
  expect "the root group after down.sh" "$(root_group)" "$before"
}

# Does what a container runtime does. The runtime itself stays outside the container's group.
start_container() {
  local scope
  scope=/sys/fs/cgroup$(cut -d: -f3 /proc/self/cgroup)
  pass_controllers_on "$scope" "$scope/runtime"
  mkdir "$scope/container"
  unshare --mount --net --pid --fork --mount-proc \
    sh -ec 'echo $$ >"$1/cgroup.procs"; exec unshare --cgroup bash "$0" become_container' \
    "$0" "$scope/container"
}

# What a privileged container has: a cgroup namespace with processes in its root, no systemd, no kernel
# modules, and its files on an overlay.
become_container() {
  umount /sys/fs/cgroup
  mount -t sysfs sysfs /sys
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mount -t tmpfs tmpfs /run
  mount -t tmpfs tmpfs /lib/modules
  mkdir /data/{upper,work}
  mount -t overlay -o lowerdir=/data/cache,upperdir=/data/upper,workdir=/data/work overlay /data/cache
  ip link set lo up
  exec bash "$0" test_cluster
}

# The steps into the container are processes of their own, so the script calls itself for each.
for step; do
  case $step in
    systemd)
      say "under systemd, on Linux $(uname -r)"
      test_cluster
      ;;
    container)
      say "in a container"
      modprobe br_netfilter
      systemd-run --quiet --scope --property=Delegate=yes bash "$0" start_container
      ;;
    start_container | become_container | test_cluster)
      "$step"
      exit
      ;;
  esac
done
echo "passed: $*"
