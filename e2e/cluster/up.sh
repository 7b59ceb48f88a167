#!/usr/bin/env bash
# up.sh: brings up a real Kubernetes on this machine and prints the path of its kubeconfig.
#
#   RUN=test|demo|...  the run's id: names and addresses derive from it (settings.sh)
#   NODES=1            1 to 5; node 1 also carries the control plane
#   IMAGES="a.tar ..." images to import into every node, beside the pause image
#   FAMILIES=IPv4      or IPv6; for dual-stack both, the primary one first: IPv6,IPv4
#   DNS_DOMAIN=cluster.local
#   PROGRAMS=go        or ready-made: where Kubernetes and CoreDNS come from (programs.sh)
#   STORE=etcd         the API server's store: etcd, or quoin of this checkout
#   STORE_MEMBERS=1    how many members of it, 1 to 5
#   STORE_FLAGS="..."  more flags for the members
#   API_FLAGS="..."    more flags for kube-apiserver
#   LEADER_ELECT=false true: controllers and scheduler hold leases, as in a replicated control plane
#   SLOWNESS=1         multiplies the timeouts, for an emulated machine
#   OWNER=PID          the cluster belongs to this process and goes down when that has died
#
# If a cluster with this id is running and has no owner, up.sh only prints its kubeconfig.
set -euo pipefail
wanted_store="${STORE:-etcd} ${STORE_MEMBERS:-1}"
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"
. "$cluster_dir/configs.sh"
. "$cluster_dir/control-plane.sh"
NODES=${NODES:-1}
[ "$(id -u)" = 0 ] || { echo "up: namespaces and cgroups need root" >&2; exit 1; }
[ "$NODES" -ge 1 ] && [ "$NODES" -le $max_nodes ] || { echo "up: NODES is 1 to $max_nodes" >&2; exit 2; }

deal_with_predecessor() {
  if [ ! -e "$state" ]; then
    # The bridge and the cgroups belong to the machine, so a run with another HOME can leave them.
    [ -e "/sys/class/net/$bridge" ] || return 0
    if [ -n "$(cluster_processes)" ]; then
      say "cluster '$RUN' is running with another cache folder; choose another RUN"
      exit 1
    fi
  fi
  local owner user
  owner=$(cat "$state/owner" 2>/dev/null || true)
  for user in $owner $(cat "$state/builder" 2>/dev/null); do
    if process_lives "$user" && [ "${user%%:*}" != "${OWNER:-}" ]; then
      say "cluster '$RUN' is in use by process ${user%%:*}; choose another RUN"
      exit 1
    fi
  done
  if [ -z "$owner" ] && [ -e "$state/is-up" ] && apiserver_is_ready; then
    if [ "$STORE $STORE_MEMBERS" != "$wanted_store" ]; then
      say "cluster '$RUN' is up on $STORE with $STORE_MEMBERS members: take it down first (down.sh)"
      exit 1
    fi
    if [ "$families $dns_domain" != "$wanted_network" ]; then
      say "cluster '$RUN' is up with $families and $dns_domain: take it down first (down.sh)"
      exit 1
    fi
    say "cluster '$RUN' is already up"
    echo "$KUBECONFIG"
    exit 0
  fi
  say "removing the remains of an earlier run"
  bash "$cluster_dir/down.sh"
  STORE=${wanted_store% *} STORE_MEMBERS=${wanted_store#* }
  . "$cluster_dir/network.sh"
}

check_addresses_are_free() {
  local taken
  taken=$(ip "-${family#IPv}" route show root "$(run_cidr)")
  if [ -n "$taken" ]; then
    say "$(run_cidr) is in use on this machine ($taken); choose another RUN"
    exit 1
  fi
}

create_bridge() {
  ip link add "$bridge" address "$bridge_mac" type bridge
  ip link set "$bridge" up
  for_each_family address_bridge
}

address_bridge() {
  ip addr add $(address_on "$(machine_ip)" "$bridge")
  ip route add "$(service_cidr)" via "$(node_ip 1)"
  # Docker sets this policy. With br_netfilter it also drops the packets between nodes.
  if [[ $($(by_family iptables ip6tables) -S FORWARD 2>/dev/null) = "-P FORWARD DROP"* ]]; then
    bridge_rule --insert
  fi
}

# containerd keeps images and containers in overlays. If the cache folder cannot hold them, memory does.
provide_layers() {
  holds_overlay "$state" && return
  mkdir "$state/layers"
  mount -t tmpfs -o mode=700 tmpfs "$state/layers"
}

for_each_node() { # STEP: in parallel, all must succeed
  local node pids=() pid
  for node in $(seq "$NODES"); do
    bash "$cluster_dir/node.sh" "$1" "$node" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
}

# With default weights, a busy machine gives the whole cluster the processor time of one process. With
# three nodes the control plane gets a ninth of that, so requests time out and operators lose their
# Lease. These weights give it a third of eight times as much.
weigh_groups() {
  set_cpu_weight "$cgroup" 8
  set_cpu_weight "$cgroup/node1" 2
  set_cpu_weight "$cgroup/node1/system" 4
}

node_is_ready() {
  kubectl get node "node$1" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}' | grep -q True
}

wait_for_nodes() {
  local node
  for node in $(seq "$NODES"); do
    wait_until 180 "node$node" "$node.kubelet" node_is_ready "$node"
  done
  say "$NODES node(s) Ready"
  for node in $(seq "$NODES"); do
    wait_until 120 "kube-proxy" "$node.kube-proxy" in_node "$node" curl -fs --max-time 10 http://127.0.0.1:10256/healthz
  done
  wait_until 120 "service accounts" 1.kube-controller-manager kubectl get serviceaccount default --request-timeout=10s
  wait_until 120 "DNS" 1.coredns in_node 1 curl -fs --max-time 10 http://127.0.0.1:8182/ready
  wait_until 120 "addresses of Services" 1.kube-proxy \
    curl -fs --max-time 10 --cacert "$pki/ca.crt" "https://$(url_host "$(service_api_ip)")/version"
}

deal_with_predecessor
bash "$cluster_dir/prepare.sh"
folders=$(bash "$cluster_dir/programs.sh" k8s coredns)
K8S_BIN=${folders%$'\n'*} COREDNS_BIN=${folders#*$'\n'}
[ "$STORE" = quoin ] || bash "$root_dir/e2e/tools/build.sh" etcd >/dev/null
export K8S_BIN
kubectl() { "$K8S_BIN/kubectl" "$@"; }
bash "$cluster_dir/images.sh" pause
for_each_family check_addresses_are_free

mkdir -p "$cache_dir/cluster"
mkdir "$state"
process_mark $$ >"$state/builder"
mkdir "$state"/{pids,log,cfg,nodes}
# From here on a failure, or a signal, leaves nothing behind.
trap 'status=$?; [ $status = 0 ] || { bash "$cluster_dir/down.sh" --keep-logs; exit $status; }' EXIT
trap 'exit 130' INT TERM HUP
if [ -n "${OWNER:-}" ]; then
  process_mark "$OWNER" >"$state/owner"
  # The mark keeps the test runner from killing the guard before it has cleaned up.
  TEST_MARK=spared setsid bash "$cluster_dir/guard.sh" "$(cat "$state/owner")" </dev/null >/dev/null 2>&1 &
fi
echo "$wanted_network" >"$state/network"
echo "$K8S_BIN" >"$state/k8s-bin"
echo "${PROGRAMS:-go}" >"$state/programs"
cp "$pause_program" "$state/pause"
modprobe -a overlay br_netfilter nf_tables 2>/dev/null || true # built in on some machines
bash "$cluster_dir/pki.sh"
create_bridge
create_cluster_group
provide_layers
for_each_node boot
weigh_groups
say "namespaces, network, certificates"
bash "$cluster_dir/store.sh" create
start_apiserver
for_each_node runtime
say "containerd runs, images are imported"
wait_until 180 "the API" 1.kube-apiserver apiserver_is_ready
say "the API answers"
start_controllers
start_scheduler
start_dns
for_each_node agents
kubectl apply --server-side -f "$cluster_dir/base.yaml" >/dev/null
wait_for_nodes
touch "$state/is-up"
say "cluster '$RUN' is up: KUBECONFIG=$KUBECONFIG"
echo "$KUBECONFIG"
