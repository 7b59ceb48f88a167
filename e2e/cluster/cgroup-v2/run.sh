#!/usr/bin/env bash
# run.sh [systemd] [container]: tests the cluster's scripts on cgroup version 2, whichever version this
# machine has. It boots Debian with systemd in qemu and runs guest.sh there, by default for both
# surroundings. It needs root on x86-64. The guest has no network. PROGRAMS is passed to programs.sh.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../settings.sh"
[ $# -gt 0 ] || set -- systemd container
for surrounding; do
  [[ $surrounding =~ ^(systemd|container)$ ]] || { say "no '$surrounding': use systemd or container"; exit 2; }
done
system=$cache_dir/cgroup-v2-$(cksum <"$cluster_dir/prepare.sh" | cut -d' ' -f1)
work=$(mktemp -d -p /var/tmp)
trap 'rm -rf --one-file-system "$work"' EXIT

# The guest's kernel and root disk. prepare.sh installs its packages, as on any other machine.
make_system() {
  say "making the guest's Debian"
  mmdebstrap --quiet --variant=apt --keyring="$debian_keyring" \
    --include=linux-image-cloud-amd64,systemd-sysv --dpkgopt=force-unsafe-io \
    --customize-hook="copy-in $cluster_dir /tmp" --chrooted-customize-hook="bash /tmp/cluster/prepare.sh" \
    bookworm "$work/root" ${DEBIAN_MIRROR:-}
  mkdir "$work/root/data" "$work/system"
  echo "/dev/vdb /data ext4 defaults" >"$work/root/etc/fstab"
  cp -L "$work/root"/{vmlinuz,initrd.img} "$work/system"
  mkfs.ext4 -q -d "$work/root" "$work/system/disk" 2G >/dev/null
  mv -T "$work/system" "$system"
}

# The scripts, and a cache that has everything that up.sh would build.
make_data_disk() {
  local data=$work/data folders folder
  folders=$(bash "$cluster_dir/programs.sh" k8s coredns && bash "$root_dir/e2e/tools/build.sh" etcd)
  bash "$cluster_dir/images.sh" pause
  mkdir -p "$data"/{checkout/e2e,cache/quoin,bin}
  cp -r "$root_dir"/{package.json,bin} "$data/checkout"
  cp -r "$root_dir"/e2e/{cluster,tools} "$data/checkout/e2e"
  for folder in $folders "$pause_program"{,.tar}; do
    (cd "$cache_dir" && cp -r --parents "${folder#"$cache_dir"/}" "$data/cache/quoin")
  done
  # programs.sh looks into the cache of ready-made programs only if it finds a conda. It will not run it.
  if [ "$(bash "$cluster_dir/programs.sh" --source)" = conda-forge ]; then ln -s /bin/false "$data/bin/conda"; fi
  mkfs.ext4 -q -d "$data" "$work/data.disk" 12G >/dev/null
}

boot() { # SURROUNDING...
  local guest="/bin/bash /data/checkout/e2e/cluster/cgroup-v2/guest.sh $*"
  # Some virtual machines have a /dev/kvm without the processor's support. Debian's kernel hangs on it.
  local engine=(-accel tcg -cpu Westmere)
  if [ -w /dev/kvm ] && grep -qwE 'vmx|svm' /proc/cpuinfo; then engine=(-accel kvm -cpu host); fi
  timeout --foreground 3600 qemu-system-x86_64 "${engine[@]}" -smp 2 -m 6G \
    -nodefaults -display none -serial stdio -no-reboot \
    -drive "file=$system/disk,format=raw,if=virtio,snapshot=on" \
    -drive "file=$work/data.disk,format=raw,if=virtio,cache=unsafe" \
    -kernel "$system/vmlinuz" -initrd "$system/initrd.img" \
    -append "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off systemd.run=\"$guest\"
      systemd.run_success_action=poweroff-force systemd.run_failure_action=poweroff-force" </dev/null
}

bash "$cluster_dir/prepare.sh"
bash "$cluster_dir/prepare.sh" qemu-system-x86
mkdir -p "$cache_dir"
[ -d "$system" ] || make_system
make_data_disk
say "booting"
boot "$@" | tee "$work/console"
grep -q "^passed: $*" "$work/console"
