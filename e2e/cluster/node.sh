#!/usr/bin/env bash
# node.sh COMMAND N: one node, which is a set of namespaces on this machine.
#
#   on N          power on: namespaces, network, containerd, kubelet, kube-proxy, volumes
#   off N         power off: kills its processes and keeps its disk
#   check N       fail unless it is on
#   exec N CMD... run a command in it
#   cut N         disconnect it from the network
#   reconnect N   connect it again (also: mend)
#   load N TAR... import images into it
#
# up.sh uses the steps of `on` one by one: boot, runtime, agents.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"
. "$cluster_dir/configs.sh"
command=$1
node=$2
shift 2

check() {
  node_is_on "$node" || { say "node$node is off: start it with node.sh on $node, or the cluster with up.sh"; exit 1; }
}

boot() {
  local disk=$state/nodes/$node starter init
  node_is_on "$node" && { say "node$node is already on"; exit 1; }
  mkdir -p "$disk"
  rm -f "$disk/ready"
  (
    join_new_node_group "$node"
    exec setsid unshare --pid --mount --net --uts $(cgroup_v2 && echo --cgroup) --fork --kill-child --mount-proc \
      bash "$cluster_dir/node-init.sh" "$node"
  ) >>"$state/log/$node.init.log" 2>&1 </dev/null &
  starter=$!
  process_mark $starter >"$state/pids/$node.starter"
  wait_until 120 "node$node's init" "$node.starter" test -e "$disk/ready"
  settle_node_group "$node"
  init=$(tr -d ' ' <"/proc/$starter/task/$starter/children")
  process_mark "$init" >"$state/pids/$node.init"
  connect "$init"
}

# Connects the node to the bridge and adds its routes. The link is removed with the node.
connect() {
  local init=$1 link
  link=$(link_of "$node")
  ip link add "$link" master "$bridge" type veth peer name eth0 netns "$init"
  ip link set "$link" up
  for_each_family route_to_pods

  in_netns() { nsenter -t "$init" -n -- "$@"; }
  if [[ $families = *IPv6* ]]; then
    in_node "$node" sysctl -qw net.ipv6.conf.{all,default,eth0}.accept_dad=0 \
      net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-ip6tables=1
  fi
  in_netns ip link set lo up
  in_netns ip link set eth0 up
  in_netns ip link add cni0 address "$bridge_mac" type bridge
  in_netns ip link set cni0 up
  for_each_family address_node
  in_node "$node" sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
}

route_to_pods() { ip route replace "$(pod_subnet "$node")" via "$(node_ip "$node")"; }

address_node() {
  local other
  in_netns ip addr add $(address_on "$(node_ip "$node")" eth0)
  in_netns ip route add default via "$(machine_ip)" # addresses of Services need a route to be rewritten
  in_netns ip addr add $(address_on "$(pod_gateway "$node")" cni0)
  for other in $(seq $max_nodes); do
    [ "$other" = "$node" ] ||
      in_netns ip route replace "$(pod_subnet "$other")" via "$(node_ip "$other")"
  done
}

runtime() {
  write_cni_config "$node"
  write_containerd_config "$node"
  start_daemon "$node" containerd containerd -c "$state/cfg/containerd$node.toml"
  wait_until 120 "containerd on node$node" "$node.containerd" \
    in_node "$node" ctr version
  if [ ! -e "$state/nodes/$node/images-loaded" ]; then
    load "$pause_program.tar" ${IMAGES:-}
    touch "$state/nodes/$node/images-loaded"
  fi
}

load() {
  local archive
  for archive in "$@"; do
    # Two test files can bring the same layers at once.
    (
      flock 9
      in_node "$node" ctr -n k8s.io images import "$archive" >/dev/null
    ) 9>"$state/load$node.lock"
  done
}

agents() {
  write_kubelet_config "$node"
  write_proxy_config "$node"
  start_daemon "$node" kubelet "$K8S_BIN/kubelet" --config "$state/cfg/kubelet$node.yaml" \
    --kubeconfig "$pki/kubelet$node.conf" --hostname-override "node$node" \
    --node-ip "$(of_all_families node_ip "$node")" --root-dir /var/lib/kubelet
  start_daemon "$node" kube-proxy "$K8S_BIN/kube-proxy" --config "$state/cfg/proxy$node.yaml"
  start_daemon "$node" volumes "$root_dir/node_modules/.bin/node" "$cluster_dir/volumes.ts" \
    "$(node_url 1 6443)" "$pki" "node$node"
}

off() {
  local mark file
  # Killing init kills every process in its namespace. Its parent exits when all of them are gone.
  if node_is_on "$node"; then kill -9 "$(node_init "$node")"; fi
  for file in "$state/pids/$node."*; do
    [ -e "$file" ] || continue
    mark=$(cat "$file")
    for _ in $(seq 1200); do process_lives "$mark" && sleep 0.05 || break; done
    rm -f "$file"
  done
  ip link del "$(link_of "$node")" 2>/dev/null || true
}

K8S_BIN=${K8S_BIN:-$(cat "$state/k8s-bin" 2>/dev/null || true)}
case $command in
  boot | runtime | agents | off | check) "$command" ;;
  # The test runner kills what a test file has started, but a node belongs to the cluster.
  on) export TEST_MARK=spared; boot; runtime; agents ;;
  exec) check && in_node "$node" "$@" ;;
  cut) ip link set "$(link_of "$node")" down ;;
  reconnect | mend) ip link set "$(link_of "$node")" up && for_each_family route_to_pods ;;
  load) load "$@" ;;
  *) echo "node.sh: no command $command" >&2; exit 2 ;;
esac
