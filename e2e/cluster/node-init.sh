#!/usr/bin/env bash
# node-init.sh N: the init process of node N. It sets up the mounts and then reaps orphans. The node
# writes only below $state/nodes/N.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"
disk=$state/nodes/$1

hostname "node$1"
# Mounts propagate between the node and its pods, but not to or from the host.
mount --make-rprivate /
mount --make-rshared /

mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/netns /run/lock /run/containerd
for folder in lib log; do
  mkdir -p "$disk/var/$folder"
  mount --bind "$disk/var/$folder" "/var/$folder"
done
mkdir -p /var/lib/static-pods
if [ -d "$state/layers" ]; then # see provide_layers in up.sh
  mkdir -p "$state/layers/$1" /var/lib/containerd
  mount --bind "$state/layers/$1" /var/lib/containerd
fi
if cgroup_v2; then # a new mount shows the node's own cgroup namespace
  umount --lazy /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
fi

# The kubelet and kube-proxy would change these sysctls for the whole host. The mounted files already
# show the values that they want, so they change nothing.
mkdir -p "$state/sysctl"
while read -r name value; do
  [ -e "/proc/sys/$name" ] || continue
  echo "$value" >"$state/sysctl/${name//\//.}"
  mount --bind "$state/sysctl/${name//\//.}" "/proc/sys/$name"
done <<END
vm/overcommit_memory 1
vm/panic_on_oom 0
kernel/panic 10
kernel/panic_on_oops 1
kernel/keys/root_maxkeys 1000000
kernel/keys/root_maxbytes 25000000
END

touch "$disk/ready"
exec "$state/pause"
