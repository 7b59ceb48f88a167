# cgroups.sh: the control groups of one test cluster; sourced by settings.sh.
#
#   $cgroup/nodeN/system     the daemons of node N
#   $cgroup/nodeN/kubepods   its pods
#
# In version 2, nodeN is also the root of the node's cgroup namespace. The kubelet and runc then use the
# controllers that they find there. Otherwise they would want every controller of the machine, and would
# enable each one in the machine's root group.

cgroup_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }
systemd_owns_cgroups() { cgroup_v2 && [ -d /run/systemd/system ]; }

cgroup=quoin-$RUN
if systemd_owns_cgroups; then cgroup+=.service; fi
# Holds the processes of a container's root group while any cluster runs.
displaced=/sys/fs/cgroup/quoin.displaced

# The folders under which this machine's cgroup hierarchies keep their groups: one for each
# controller in version 1, a single one in version 2.
cgroup_roots() {
  local folder
  if cgroup_v2; then
    echo /sys/fs/cgroup
    return
  fi
  for folder in /sys/fs/cgroup/*/; do
    folder=${folder%/}
    if [ ! -L "$folder" ] && [ -e "$folder/cgroup.procs" ]; then echo "$folder"; fi
  done
}

# The cgroups list every process of the cluster, including those in pods.
cluster_processes() {
  local hierarchy
  for hierarchy in $(cgroup_roots); do
    [ ! -d "$hierarchy/$cgroup" ] || find "$hierarchy/$cgroup" -name cgroup.procs -exec cat {} + 2>/dev/null
  done | sort -un
}

# Writes + or - before each controller that the cluster uses and the group has. One write changes all
# of them or none.
switch_controllers() { # GROUP SIGN
  grep -owE 'cpu|cpuset|io|memory|pids' "$1/cgroup.controllers" | sed "s/^/$2/" | paste -sd' ' \
    >"$1/cgroup.subtree_control"
}

move_processes() { # FROM TO
  local pid
  for pid in $(<"$1/cgroup.procs"); do echo "$pid" 2>/dev/null >"$2/cgroup.procs" || true; done
}

# Passes a group's controllers on to its children. Version 2 refuses that while the group has processes
# of its own, so they move to LEAF. A process can fork meanwhile, hence the repeats.
pass_controllers_on() { # GROUP LEAF
  for _ in $(seq 20); do
    if switch_controllers "$1" + 2>/dev/null; then return; fi
    mkdir -p "$2"
    move_processes "$1" "$2"
  done
  say "cannot enable the cgroup controllers in $1"
  return 1
}

create_cluster_group() {
  cgroup_v2 || return 0
  if systemd_owns_cgroups; then
    # systemd leaves the inside of a delegated unit alone. The unit lasts as long as its command.
    systemd-run --quiet --collect --unit="$cgroup" --slice=-.slice --service-type=exec \
      --property=Delegate=yes --property=TasksMax=infinity sleep infinity
  else
    mkdir "/sys/fs/cgroup/$cgroup"
    pass_controllers_on /sys/fs/cgroup "$displaced"
  fi
  pass_controllers_on "/sys/fs/cgroup/$cgroup" "/sys/fs/cgroup/$cgroup/unit"
}

# Undoes create_cluster_group, once the cluster's groups are gone.
release_cluster_group() {
  if systemd_owns_cgroups; then
    systemctl stop "$cgroup" 2>/dev/null || true
  elif [ -d "$displaced" ] && ! compgen -G '/sys/fs/cgroup/quoin-*' >/dev/null; then
    # This fails if another program, such as Docker, has begun to use the controllers.
    switch_controllers /sys/fs/cgroup - 2>/dev/null || return 0
    for _ in $(seq 20); do
      move_processes "$displaced" /sys/fs/cgroup
      if rmdir "$displaced" 2>/dev/null; then return; fi
    done
  fi
}

remove_groups() { find "$1" -depth -type d -exec rmdir {} \; 2>/dev/null; } # FOLDER

# Moves the calling subshell to where node N's init process starts. After that start, call
# settle_node_group.
join_new_node_group() {
  cgroup_v2 || { join_cgroup "$1"; return; }
  local group=/sys/fs/cgroup/$cgroup/node$1
  # The group of the node's last boot has children, so it cannot take a process.
  [ ! -d "$group" ] || remove_groups "$group"
  mkdir "$group"
  echo "$BASHPID" >"$group/cgroup.procs"
}

settle_node_group() {
  local group=/sys/fs/cgroup/$cgroup/node$1
  if cgroup_v2; then pass_controllers_on "$group" "$group/system"; fi
}

# Node N's group, as the node sees it.
node_cgroup_root() { if cgroup_v2; then echo /; else echo "/$cgroup/node$1"; fi; }

# Moves the calling subshell into node N's group of daemons, in every hierarchy.
join_cgroup() {
  local hierarchy group
  for hierarchy in $(cgroup_roots); do
    [ "${hierarchy##*/}" != unified ] || continue
    for group in "$cgroup" "$cgroup/node$1" "$cgroup/node$1/system"; do
      group=$hierarchy/$group
      [ -d "$group" ] || mkdir -p "$group"
      if [ "${hierarchy##*/}" = cpuset ]; then
        cat "${group%/*}/cpuset.cpus" >"$group/cpuset.cpus"
        cat "${group%/*}/cpuset.mems" >"$group/cpuset.mems"
      fi
    done
    echo "$BASHPID" >"$hierarchy/$cgroup/node$1/system/cgroup.procs"
  done
}

set_cpu_weight() { # GROUP FACTOR: times the default
  if ! cgroup_v2; then
    echo $((1024 * $2)) >"/sys/fs/cgroup/cpu/$1/cpu.shares"
  elif systemd_owns_cgroups && [ "$1" = "$cgroup" ]; then
    systemctl set-property --runtime "$cgroup" CPUWeight=$((100 * $2))
  else
    echo $((100 * $2)) >"/sys/fs/cgroup/$1/cpu.weight"
  fi
}
