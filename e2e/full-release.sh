#!/usr/bin/env bash
# `npm run test:release`: runs release.e2e.ts for amd64 and arm64 on its own cluster of one node.
# Programs of the other architecture run under qemu-user.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
PATH=$(bash e2e/tools/build.sh k8s etcd helm registry versitygw | paste -sd:):$PATH

# The test uses only the image that it releases.
export RUN=release QUOIN_IMAGE=unused QUOIN_TEST_RELEASE=all KUBECONFIG
KUBECONFIG=$(NODES=1 OWNER=$$ bash e2e/cluster/up.sh)
trap 'bash e2e/cluster/down.sh' EXIT
node_modules/.bin/node --test e2e/release/release.e2e.ts
