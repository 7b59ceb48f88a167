#!/bin/bash
# Starts etcd as Bitnami's image does: a removed member wipes its data and adds itself again.
set -euo pipefail
until getent hosts "$MY_POD_NAME.$ETCD_CLUSTER_DOMAIN"; do sleep 0.5; done
. "${0%/*}/peers.sh"

join_again() {
  local added
  until added=$(ask_others member add "$ETCD_NAME" --peer-urls="$ETCD_INITIAL_ADVERTISE_PEER_URLS"); do
    sleep 2
  done
  rm -rf "$ETCD_DATA_DIR" "$removal_note"
  export $(grep ^ETCD_ <<<"$added" | tr -d '"')
}

if [[ -d $ETCD_DATA_DIR/member && ${ETCD_INITIAL_CLUSTER:-} = *,* ]] && half_are_healthy; then
  id=$(own_id)
  if [[ $(etcd --version) != *"Version: 3.5."* ]]; then
    [ -n "$id" ] || join_again
  elif [ -s "$removal_note" ]; then
    # The images for 3.5 notice only a removal by their own hook.
    join_again
  elif [ -n "$id" ]; then
    ask_others member update "$id" --peer-urls="$ETCD_INITIAL_ADVERTISE_PEER_URLS"
  fi
fi
exec etcd
