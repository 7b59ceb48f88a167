# settings.sh: names, addresses and small functions of one test cluster; to be sourced.
#
# RUN is the run's id (default: test). All names, addresses and cgroups derive from it, so clusters
# of different ids live side by side on one machine.

cluster_dir=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root_dir=$(cd "$cluster_dir/../.." && pwd)
cache_dir=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/quoin

RUN=${RUN:-test}
[[ $RUN =~ ^[a-z][a-z0-9]{0,7}$ ]] || { echo "RUN=$RUN: use up to 8 letters and digits" >&2; exit 2; }

max_nodes=5

bridge=q-$RUN
# A bridge without its own MAC address borrows that of a port. When that pod or node goes, the others
# lose their gateway until their ARP entries expire. No two bridges share a link, so one address serves all.
bridge_mac=02:00:00:00:00:01
link_of() { echo "q-$RUN-n$1"; }
state=$cache_dir/cluster/$RUN     # everything of this cluster; down.sh removes it
images_dir=$cache_dir/images
pki=$state/pki
pause_image=localhost/pause:1
pause_program=$images_dir/pause-$(cksum <"$cluster_dir/pause.c" | cut -d' ' -f1)
debian_keyring=/usr/share/keyrings/debian-archive-keyring.gpg
export KUBECONFIG=$state/kubeconfig
. "$cluster_dir/network.sh"
. "$cluster_dir/cgroups.sh"

# Prints the folder of the CNI plugins, which depends on who installed them.
cni_folder() {
  local folder
  for folder in /usr/lib/cni /usr/libexec/cni /opt/cni/bin; do
    if ls "$folder"/{bridge,host-local,loopback,portmap} >/dev/null 2>&1; then
      echo "$folder"
      return
    fi
  done
  return 1
}

# Whether an overlay can keep its changes in FOLDER. It cannot on another overlay, such as the root
# file system of a container.
holds_overlay() { # FOLDER
  local trial status=0
  trial=$(mktemp -d -p "$1") || return 1
  mkdir "$trial"/{lower,upper,work,merged}
  (cd "$trial" && unshare --mount mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay merged) \
    2>/dev/null || status=1
  rm -rf "$trial"
  return $status
}

started_at=${started_at:-$(date +%s%N)}
export started_at
say() {
  local ms=$((($(date +%s%N) - started_at) / 1000000))
  printf '%s %4d.%ds  %s\n' "[$RUN]" $((ms / 1000)) $((ms % 1000 / 100)) "$*" >&2
}

# Identifies a process as "pid:start time", which stays unique when the pid is reused.
process_mark() { echo "$1:$(sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | cut -d' ' -f20)"; }
process_lives() { # MARK
  local state_letter
  [ "$(process_mark "${1%%:*}")" = "$1" ] || return 1
  state_letter=$(sed 's/.*) //' "/proc/${1%%:*}/stat" 2>/dev/null | cut -d' ' -f1)
  [ "$state_letter" != Z ] && [ -n "$state_letter" ]
}

node_init() { cut -d: -f1 "$state/pids/$1.init"; }
node_is_on() { [ -e "$state/pids/$1.init" ] && process_lives "$(cat "$state/pids/$1.init")"; }

# Runs a command in the namespaces of node N. (Not `ip netns exec`: that hides the cgroups.)
in_node() {
  local node=$1
  shift
  nsenter -t "$(node_init "$node")" -p -m -n -u -C -- "$@"
}

# The API server's store (store.sh) is etcd or quoin, with STORE_MEMBERS members. They run on node 1 and
# are reachable from the host. A running cluster keeps the values that it was made with.
STORE=$(cat "$state/store" 2>/dev/null || echo "${STORE:-etcd} ${STORE_MEMBERS:-1}")
STORE_MEMBERS=${STORE#* }
STORE=${STORE% *}
[[ "$STORE $STORE_MEMBERS" =~ ^(etcd|quoin)\ [1-5]$ ]] || {
  echo "STORE=$STORE STORE_MEMBERS=$STORE_MEMBERS: use etcd or quoin, 1 to 5 members" >&2
  exit 2
}
client_url() { node_url 1 $((2369 + 10 * $1)); }
peer_url() { node_url 1 $((2370 + 10 * $1)); }
store_urls() { # separated by commas
  local member urls=
  for member in $(seq "$STORE_MEMBERS"); do urls+=${urls:+,}$(client_url "$member"); done
  echo "$urls"
}

# Starts NAME on node N as a daemon of that node; its log is $state/log/N.NAME.log.
start_daemon() {
  local node=$1 name=$2
  shift 2
  (
    join_cgroup "$node"
    # Trade memory for processor time: make Kubernetes collect garbage less often.
    if [[ $name = kube* ]]; then export GOGC=400 GOMEMLIMIT=1500MiB; fi
    exec setsid nsenter -t "$(node_init "$node")" -p -m -n -u -C -- "$@"
  ) >>"$state/log/$node.$name.log" 2>&1 </dev/null &
  process_mark $! >"$state/pids/$node.$name"
}

# wait_until SECONDS WHAT DAEMON COMMAND...: repeats the command until it succeeds. After the timeout,
# or as soon as the daemon (N.NAME) has died, it shows the end of the daemon's log and fails. Use long
# timeouts, because a busy machine is many times slower than an idle one. SLOWNESS multiplies the
# timeout and the pause between tries.
wait_until() {
  local slowness=${SLOWNESS:-1}
  local seconds=$(($1 * slowness)) what=$2 daemon=$3 deadline
  shift 3
  deadline=$(($(date +%s) + seconds))
  until "$@" >/dev/null 2>&1; do
    if ! process_lives "$(cat "$state/pids/$daemon")"; then
      say "$what: $daemon died:"
    elif [ "$(date +%s)" -ge "$deadline" ]; then
      say "$what: not within $seconds s; $daemon says:"
    else
      sleep "${slowness}e-1"
      continue
    fi
    tail -n 8 "$state/log/$daemon.log" >&2
    return 1
  done
}
