#!/usr/bin/env bash
# store.sh COMMAND: the members of the store behind the API server, processes of node 1.
#
#   create       starts the members of a new store; up.sh calls it
#   kill N       kill -9 of member N
#   start N      starts it again on its data
#   pid N        its process id on this machine
#   urls         client URLs, separated by commas
#   ctl ARG...   etcdctl with the certificates and, unless given, all endpoints. It is the real one,
#                except on a cluster that was started with STORE=quoin and PROGRAMS=ready-made.
#
# STORE_FLAGS="..." are more flags for the members that are started.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"
command=$1
shift

real_programs() { bash "$root_dir/e2e/tools/build.sh" etcd; }
store_programs() { if [ "$STORE" = etcd ]; then real_programs; else echo "$state/quoin/bin"; fi; }

create() {
  echo "$STORE $STORE_MEMBERS" >"$state/store"
  [ "$STORE" = etcd ] || pack
  local member programs
  programs=$(store_programs)
  for member in $(seq "$STORE_MEMBERS"); do start "$member"; done
  for member in $(seq "$STORE_MEMBERS"); do
    wait_until 180 "member $member of the store" "1.store$member" \
      etcdctl_of "$programs" --endpoints "$(client_url "$member")" endpoint health
  done
}

# The members run a bundle, so that edits to the checkout do not affect a restarted member.
pack() {
  local package=$state/quoin
  mkdir -p "$package"
  ln -s "$root_dir/node_modules" "$package/node_modules"
  cp -r "$root_dir/bin" "$root_dir/package.json" "$package"
  npm --prefix "$root_dir" run --silent bundle -- "--outdir=$package/dist/bin"
}

start() { # MEMBER
  local member cluster= program
  program=$(store_programs)/etcd
  for member in $(seq "$STORE_MEMBERS"); do
    cluster+=${cluster:+,}member$member=$(peer_url "$member")
  done
  member=$1
  mkdir -p -m 700 "$state/members"
  # --unsafe-no-fsync would survive kill -9, but it would make the timings unrealistic.
  start_daemon 1 "store$member" "$program" --name "member$member" \
    --data-dir "$state/members/$member" --log-level "${STORE_LOG_LEVEL:-info}" \
    --listen-client-urls "$(client_url "$member")" --advertise-client-urls "$(client_url "$member")" \
    --listen-peer-urls "$(peer_url "$member")" \
    --initial-advertise-peer-urls "$(peer_url "$member")" --initial-cluster "$cluster" \
    --cert-file "$pki/etcd-server.crt" --key-file "$pki/etcd-server.key" \
    --client-cert-auth --trusted-ca-file "$pki/etcd-ca.crt" \
    --peer-cert-file "$pki/etcd-server.crt" --peer-key-file "$pki/etcd-server.key" \
    --peer-client-cert-auth --peer-trusted-ca-file "$pki/etcd-ca.crt" ${STORE_FLAGS:-}
}

# The recorded process is nsenter. The member is its child.
pid() { # MEMBER
  local parent
  parent=$(cut -d: -f1 "$state/pids/1.store$1")
  tr -d ' ' <"/proc/$parent/task/$parent/children"
}

ctl() { # ARG...
  local programs
  case $(cat "$state/programs") in
    ready-made) programs=$(store_programs) ;;
    *) programs=$(real_programs) ;;
  esac
  etcdctl_of "$programs" "$@"
}

etcdctl_of() { # FOLDER ARG...
  local program=$1/etcdctl
  shift
  # etcdctl merges repeated --endpoints flags.
  [[ " $* " == *" --endpoints"* ]] || set -- --endpoints "$(store_urls)" "$@"
  "$program" --cacert "$pki/etcd-ca.crt" \
    --cert "$pki/etcd-client.crt" --key "$pki/etcd-client.key" "$@"
}

kill_member() { # MEMBER
  local mark
  mark=$(cat "$state/pids/1.store$1")
  kill -9 "$(pid "$1")"
  while process_lives "$mark"; do sleep 0.02; done
}

case $command in
  create | start | pid | ctl) "$command" "$@" ;;
  kill) kill_member "$1" ;;
  urls) store_urls ;;
  *) sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2; exit 2 ;;
esac
