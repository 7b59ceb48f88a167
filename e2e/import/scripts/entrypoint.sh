#!/bin/bash
# Starts etcd as Bitnami's image does. ../README.md lists the cases.
set -euo pipefail
until getent hosts "$MY_POD_NAME.$ETCD_CLUSTER_DOMAIN"; do sleep 0.5; done
[[ ${ETCD_INITIAL_CLUSTER:-} = *,* ]] || exec etcd
. "${0%/*}/peers.sh"

# A refused try leaves this file empty, so the next start does not take the volume for a new one.
answer=$ETCD_DATA_DIR/added

add_self() {
  mkdir -p "$ETCD_DATA_DIR"
  ask_others member add "$ETCD_NAME" --peer-urls="$ETCD_INITIAL_ADVERTISE_PEER_URLS" | grep ^ETCD_ >"$answer"
}

use_answer() { set -a && . "$answer"; }

# One try: a refusal ends the container, and the data is gone by then.
join_again() {
  rm -rf "$ETCD_DATA_DIR" "$removal_note"
  add_self
  use_answer
}

if [ ! -d "$ETCD_DATA_DIR" ]; then
  if [ "$ETCD_INITIAL_CLUSTER_STATE" = existing ]; then
    until half_are_healthy; do sleep 2; done
    [ -n "$(own_id)" ] || until add_self; do sleep 2; done
    # Fails if somebody else has added the member.
    use_answer
  fi
elif half_are_healthy; then
  id=$(own_id)
  if [[ $(etcd --version) != *"Version: 3.5."* ]]; then
    [ -n "$id" ] || join_again
  elif [[ -s $removal_note || (-z $id && ! -d $ETCD_DATA_DIR/member) ]]; then
    # While they have data, the images for 3.5 notice only a removal by their own hook.
    join_again
  elif [ -n "$id" ]; then
    ask_others member update "$id" --peer-urls="$ETCD_INITIAL_ADVERTISE_PEER_URLS"
  fi
fi
exec etcd
