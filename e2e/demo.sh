#!/usr/bin/env bash
# demo.sh: starts three members with TLS, writes keys, takes a verified backup, destroys all members
# and disks, restores them, and reads the keys back.
#
#   npm run demo            on a Kubernetes of one node, which it starts on this machine and leaves
#                           running. If the machine cannot run one, the local form runs instead.
#   npm run demo -- local   the local form: three processes, and nothing is left behind
#   npm run demo -- --self  on Kubernetes, with three members behind its API server instead of one
#   npm run demo -- down    removes the demo
#
# --record FILE also writes the steps of a successful demo to FILE, as an animated SVG.
# With KUBECONFIG and QUOIN_IMAGE set, it uses that cluster and that image instead.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. tools/set-up.sh

refuse() { echo "demo: $*" >&2; exit 2; }
quoted() { printf %q "$1"; }
indent() { sed 's/^/  - /'; }

command=up
store_members=1
record=
while [ $# -gt 0 ]; do
  argument=$1
  shift
  case $argument in
    up | local | down) command=$argument ;;
    --self) store_members=3 ;;
    --record)
      record=${1:-}
      [[ $record = *.svg ]] || refuse "--record needs a file name that ends in .svg, not '$record'"
      [ -w "$(dirname -- "$record")/" ] || refuse "cannot write $record: choose a writable folder that exists"
      shift
      ;;
    *)
      sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' e2e/demo.sh
      [ "$argument" = --help ] || [ "$argument" = -h ] || refuse "unknown argument: $argument"
      exit 0
      ;;
  esac
done
[ -z "$record" ] || [ $command != down ] || refuse "down has nothing to record, so leave out --record"

image=${QUOIN_IMAGE:-quoin:dev}
given_kubeconfig=${KUBECONFIG:-}
has_own_cluster() { [ -z "${QUOIN_IMAGE:-}" ] || [ -z "$given_kubeconfig" ]; }
export RUN=demo PROGRAMS=${PROGRAMS:-ready-made} PATH=$PWD/bin:$PATH

story() { node_modules/.bin/node e2e/demo/main.ts --record="$record" "$@"; }

say_installs() { # DEBIAN_PACKAGES [MORE...]
  local list
  list=$(
    if lacks_npm_packages; then echo "npm packages, into node_modules"; fi
    if [ -n "$1" ]; then echo "Debian packages:" $1; fi
    shift
    for line; do echo "$line"; done
  )
  if [ -z "$list" ]; then echo "It installs nothing."; else echo "It installs:"; indent <<<"$list"; fi
}

# Without root, apt can still download the library's package, with package lists of its own.
unpack_libatomic() {
  local folder=$PWD/.out/libatomic
  local apt=(apt-get -qq -o "Dir::State::Lists=$folder/lists" -o "Dir::Cache=$folder/lists")
  if [ ! -e "$folder/unpacked" ]; then
    mkdir -p "$folder/lists/partial"
    (cd "$folder" && { "${apt[@]}" update || true; } && "${apt[@]}" download libatomic1 &&
      dpkg-deb -x libatomic1_*.deb unpacked) || return 0 # set_up then says what is missing
    rm -r "$folder/lists"
  fi
  LD_LIBRARY_PATH=$(echo "$folder"/unpacked/usr/lib/*-linux-gnu)${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
  export LD_LIBRARY_PATH
}

# Says what the checkout needs, and installs it.
set_up_checkout() {
  if ! lacks_libatomic || ! command -v apt-get >/dev/null; then
    say_installs ""
  elif may_install_packages; then
    say_installs libatomic1
  else
    say_installs "" "the library libatomic, into .out"
    unpack_libatomic
  fi
  set_up
}

run_locally() { # WHY
  echo "The demo runs three local processes, because $1"
  set_up_checkout
  story local
  cat <<END

The members are stopped, and their files are removed.
On Kubernetes, the operator does these steps. That form of the demo needs root on Debian or Ubuntu, outside
a container or in a privileged one, and either Go $(sed -n 's/^go //p' e2e/tools/*/go.mod | sort -V | tail -n 1) or one of micromamba, mamba and conda.
To use a Kubernetes that you have, set KUBECONFIG and QUOIN_IMAGE (docs/quickstart.md).
END
}

check_given_cluster() {
  command -v kubectl >/dev/null || refuse "KUBECONFIG and QUOIN_IMAGE are set, but kubectl is not in PATH"
  local error
  error=$(kubectl get --raw /version --request-timeout=10s 2>&1) ||
    refuse "the cluster of KUBECONFIG=$KUBECONFIG does not answer: ${error##*$'\n'}"
}

run_on_given_cluster() {
  check_given_cluster
  echo "The demo runs on the Kubernetes of KUBECONFIG=$KUBECONFIG, because QUOIN_IMAGE=$image is set too."
  echo "It installs the operator there, unless there is one. It creates and destroys only the EtcdCluster quoin-demo."
  set_up_checkout
  hint_at_exit "export KUBECONFIG=$(quoted "$KUBECONFIG")" "QUOIN_IMAGE=$(quoted "$image") npm run demo -- down"
  story kubernetes "$image"
}

# Runs in a subshell, so that the caller can go on after a failure.
start_kubernetes() {
  # In a process group of its own, the download or build can be ended as a whole.
  set -m
  bash "$cluster_dir/programs.sh" k8s coredns helm </dev/null >/dev/null &
  set +m
  local programs=$! built
  trap "kill -- -$programs 2>/dev/null || true" EXIT
  bash "$cluster_dir/prepare.sh"
  built=$(bash "$cluster_dir/images.sh" build "$image")
  wait $programs
  STORE=quoin STORE_MEMBERS=$store_members NODES=1 bash "$cluster_dir/up.sh" >/dev/null
  bash "$cluster_dir/node.sh" load 1 "${built%%$'\n'*}"
}

run_on_own_cluster() {
  . e2e/cluster/settings.sh
  local programs="Kubernetes, CoreDNS and Helm, which Go builds in about 15 minutes on two cores"
  if [ "$(bash "$cluster_dir/programs.sh" --source)" = conda-forge ]; then
    programs="Kubernetes, CoreDNS and Helm from conda-forge"
  fi
  echo "The demo runs on a Kubernetes of one node, because this machine can run a kubelet."
  say_installs "$(bash "$cluster_dir/prepare.sh" --missing)" \
    "$programs, into $cache_dir (first run only)" "Quoin's image, into the same folder"
  echo
  set_up
  trap 'exit 130' INT # Ctrl-C must not lead to the local form
  # As the condition of `if`, the subshell would ignore errexit.
  set +e
  (set -e; start_kubernetes)
  local status=$?
  set -e
  if [ $status != 0 ]; then
    [ $store_members = 1 ] || exit 1
    echo
    run_locally "Kubernetes did not start. The reason is above."
    return
  fi
  local folders
  folders=$(bash "$cluster_dir/programs.sh" k8s helm | paste -sd:)
  PATH=$folders:$PATH
  say "Kubernetes is ready, and its API server stores its data in Quoin"
  hint_at_exit "export KUBECONFIG=$(quoted "$KUBECONFIG") PATH=$(quoted "$folders:$PWD/bin"):\$PATH" "npm run demo -- down"
  story kubernetes "$image"
  if [ $store_members = 3 ]; then
    printf '\nThe members behind the API server, and what they hold for the operator:\n\n'
    bash "$cluster_dir/store.sh" ctl endpoint status
    bash "$cluster_dir/store.sh" ctl get --prefix --keys-only /registry/quoin.dev/ | grep .
  fi
}

# A story that fails or is interrupted also leaves something to remove.
hint_at_exit() { trap "hint $(quoted "$1") $(quoted "$2")" EXIT; }

hint() { # FIRST_COMMAND REMOVING_COMMAND
  cat <<END

The demo is still running. Try these commands:

  $1
  kubectl get etcdcluster,etcdbackup,etcdrestore
  kubectl exec quoin-demo-etcdctl -- etcdctl get greeting
  kubectl scale etcdcluster quoin-demo --replicas 5

To remove it:

  $2
END
}

if [ $store_members = 3 ] && [ $command != down ]; then
  [ $command = up ] || refuse "--self needs Kubernetes, so leave out either --self or local"
  has_own_cluster || refuse "--self starts its own Kubernetes cluster: unset KUBECONFIG and QUOIN_IMAGE"
fi

if [ $command = local ]; then
  run_locally "you asked for the local form."
elif [ $command = down ] && has_own_cluster; then
  bash e2e/cluster/down.sh
  [ -z "$given_kubeconfig" ] || echo "To remove the demo from a Kubernetes of your own, set QUOIN_IMAGE too."
elif [ $command = down ]; then
  check_given_cluster
  set_up
  story remove "$image"
elif ! has_own_cluster; then
  run_on_given_cluster
else
  [ -z "$given_kubeconfig" ] || echo "KUBECONFIG is not used. Set QUOIN_IMAGE too to run the demo on that cluster."
  [ -z "${QUOIN_IMAGE:-}" ] || echo "Set KUBECONFIG too to run $image on a Kubernetes of your own."
  if missing=$(bash e2e/cluster/check-machine.sh); then
    run_on_own_cluster
  elif [ $store_members = 3 ]; then
    refuse "--self needs Kubernetes, and this machine lacks:"$'\n'"$(indent <<<"$missing")"
  else
    run_locally "Kubernetes needs what this machine lacks:"$'\n'"$(indent <<<"$missing")"
  fi
fi
