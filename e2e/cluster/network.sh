# network.sh: the addresses and the DNS domain of one test cluster; sourced by settings.sh.
#
#             IPv4            IPv6
#   node N    10.S.0.N        fd71:S::N
#   machine   10.S.0.254      fd71:S::254
#   its pods  10.S.16+N.0/24  fd71:S:1:N::/64
#   Services  10.S.32.0/20    fd71:S:2::/112
#
# S is the run's slot. Each function answers for $family, which is the first of FAMILIES by default.

case $RUN in
  demo) slot=60 ;;
  test) slot=61 ;;
  *) slot=$((62 + $(cksum <<<"$RUN" | cut -d' ' -f1) % 60)) ;;
esac

# A cluster that is up keeps the network that it was made with.
wanted_network="${FAMILIES:-IPv4} ${DNS_DOMAIN:-cluster.local}"
read -r families dns_domain <<<"$(cat "$state/network" 2>/dev/null || echo "$wanted_network")"
[[ $families =~ ^(IPv4|IPv6|IPv4,IPv6|IPv6,IPv4)$ ]] || {
  echo "FAMILIES=$families: use IPv4 or IPv6, or both with a comma between" >&2
  exit 2
}
family=${families%,*}

by_family() { if [ "$family" = IPv4 ]; then echo "$1"; else echo "$2"; fi; }
node_ip() { by_family "10.$slot.0.$1" "fd71:$slot::$1"; }
machine_ip() { node_ip 254; }
pod_subnet() { by_family "10.$slot.$((16 + $1)).0/24" "fd71:$slot:1:$1::/64"; }
pod_gateway() { by_family "10.$slot.$((16 + $1)).1" "fd71:$slot:1:$1::1"; }
pod_cidr() { by_family "10.$slot.16.0/20" "fd71:$slot:1::/48"; }
service_cidr() { by_family "10.$slot.32.0/20" "fd71:$slot:2::/112"; }
service_api_ip() { by_family "10.$slot.32.1" "fd71:$slot:2::1"; }
run_cidr() { by_family "10.$slot.0.0/16" "fd71:$slot::/32"; }
url_host() { by_family "$1" "[$1]"; }
node_url() { echo "https://$(url_host "$(node_ip "$1")"):$2"; } # NODE PORT

bridge_rule() { $(by_family iptables ip6tables) --wait "$1" FORWARD -i "$bridge" -o "$bridge" -j ACCEPT; } # VERB

for_each_family() { # COMMAND...
  local family
  for family in ${families/,/ }; do "$@"; done
}

# The command's answers for all families, separated by commas.
of_all_families() { for_each_family "$@" | paste -sd,; }

# The arguments of `ip addr add`. Without nodad an IPv6 address cannot be used for a second or two.
address_on() { by_family "$1/24 dev $2" "$1/64 dev $2 nodad"; } # ADDRESS DEVICE
