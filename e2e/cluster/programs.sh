#!/usr/bin/env bash
# programs.sh NAME...: gets the programs of k8s, coredns, helm, compose, minio or seaweedfs, and prints their
# folder, one line per name. Progress goes to stderr.
# programs.sh --source: prints where they come from, conda-forge or go.
#
# By default Go builds the newest versions (e2e/tools/build.sh). With PROGRAMS=ready-made they come from
# conda-forge, if micromamba, mamba or conda is in PATH. The last three come only from there.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"

declare -A packages=(
  [k8s]="kubernetes-server=1.34.3 kubernetes-node=1.34.3 kubernetes-client=1.34.3"
  [coredns]="coredns=1.8.4"
  [helm]="kubernetes-helm=4.2.0"
  [compose]="docker-compose=5.5.1"
  [minio]="minio-server=2025.01.20.14.49.07"
  [seaweedfs]="seaweedfs=4.18"
)
declare -A programs=(
  [k8s]="kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl"
  [coredns]=coredns
  [helm]=helm
  [compose]=docker-compose
  [minio]=minio
  [seaweedfs]=weed
)
store=$cache_dir/programs

folder_of() { echo "$store/$1-${packages[$1]##*=}"; }

# Installs the packages in one transaction, because each transaction reads the channel's whole index.
# The programs need only the C library, so they leave the environment and the rest is removed.
install_missing() { # NAME...
  local name names=() specs=() program folder started=$SECONDS
  for name; do
    [ -d "$(folder_of "$name")" ] || names+=("$name") specs+=(${packages[$name]})
  done
  [ ${#names[@]} -gt 0 ] || return 0
  echo "programs: installing ${specs[*]} from conda-forge" >&2
  scratch=$store/scratch
  rm -rf "$scratch"
  mkdir "$scratch"
  trap 'rm -rf "$scratch"' EXIT
  # With this HOME, conda writes nothing into the user's. It still reads the user's proxy and mirror.
  if [ -e "${HOME:-}/.condarc" ]; then export CONDARC=${CONDARC:-$HOME/.condarc}; fi
  if ! env -u XDG_CACHE_HOME -u XDG_CONFIG_HOME -u XDG_DATA_HOME HOME="$scratch" \
    MAMBA_ROOT_PREFIX="$scratch/root" CONDA_PKGS_DIRS="$scratch/packages" \
    "$conda" create --yes --quiet --prefix "$scratch/env" --override-channels --channel conda-forge \
    "${specs[@]}" >"$scratch/log" 2>&1 9>&-; then
    tail -n 20 "$scratch/log" >&2
    echo "programs: $conda failed; without it in PATH, Go builds the programs" >&2
    exit 1
  fi
  for name in "${names[@]}"; do
    folder=$scratch/$name
    mkdir "$folder"
    for program in ${programs[$name]}; do mv "$scratch/env/bin/$program" "$folder/"; done
    mv -T "$folder" "$(folder_of "$name")"
  done
  echo "programs: installed in $((SECONDS - started)) s" >&2
}

conda=
case ${PROGRAMS:-go} in
  go) ;;
  # The pinned packages are those for x86-64.
  ready-made) [ "$(uname -m)" != x86_64 ] || conda=$(type -P micromamba mamba conda | sed -n 1p) || true ;;
  *) echo "PROGRAMS=$PROGRAMS: use ready-made or go" >&2; exit 2 ;;
esac

[ $# -gt 0 ] || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2; exit 2; }
if [ "$1" = --source ]; then
  if [ -n "$conda" ]; then echo conda-forge; else echo go; fi
  exit
fi
for name; do
  [ -n "${packages[${name:-?}]:-}" ] || { echo "programs: no '$name': use k8s, coredns, helm, compose, minio or seaweedfs" >&2; exit 2; }
done
[ -n "$conda" ] || exec bash "$root_dir/e2e/tools/build.sh" "$@"

mkdir -p "$store"
for name; do
  if [ ! -d "$(folder_of "$name")" ]; then
    (
      flock 9
      install_missing $(printf '%s\n' "$@" | sort -u)
    ) 9>"$store/lock"
  fi
  folder_of "$name"
done
