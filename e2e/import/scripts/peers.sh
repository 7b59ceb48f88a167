# How a pod of the stand-in reaches the others. It knows only the pods of its own StatefulSet.

removal_note=/bitnami/etcd/member_removal.log
pods=$(getent ahosts "$ETCD_CLUSTER_DOMAIN" | grep -c STREAM || true)
others=()
for ((i = 0; i < pods; i++)); do
  [ "$MY_STS_NAME-$i" = "$MY_POD_NAME" ] || others+=("$MY_STS_NAME-$i.$ETCD_CLUSTER_DOMAIN:2379")
done

ask() { etcdctl --user="root:$ETCD_ROOT_PASSWORD" --dial-timeout=10s --endpoints="$1" "${@:2}"; }
ask_others() { ask "$(IFS=, && echo "${others[*]}")" "$@"; }

# Empty if this pod is no member.
own_id() {
  ask_others member list | awk -F', ' -v url="$ETCD_INITIAL_ADVERTISE_PEER_URLS" '$4 == url { print $1 }'
}

half_are_healthy() {
  local other healthy=0
  for other in "${others[@]}"; do
    if ask "$other" endpoint health; then healthy=$((healthy + 1)); fi
  done
  ((healthy > 0 && 2 * healthy >= pods))
}
