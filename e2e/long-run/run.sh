#!/usr/bin/env bash
# `npm run test:long`: runs main.ts on its own test cluster. See docs/testing.md#the-long-run.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PATH=$(bash e2e/tools/build.sh k8s etcd versitygw | paste -sd:):$PATH

export RUN=long QUOIN_IMAGE KUBECONFIG
image=$(bash e2e/cluster/images.sh build)
QUOIN_IMAGE=$(tail -1 <<<"$image")
KUBECONFIG=$(IMAGES=$(head -1 <<<"$image") NODES=3 OWNER=$$ bash e2e/cluster/up.sh)
trap 'bash e2e/cluster/down.sh --keep-logs' EXIT
node_modules/.bin/node e2e/long-run/main.ts "$@"
