#!/usr/bin/env bash
# Builds what a benchmark needs and runs it. bench/README.md describes the methods.
#
#   run.sh                  rates and backup
#   run.sh FLAGS            rates beside etcd, or of the v2 API with --v2 (bench/run.ts)
#   run.sh everyday [FLAGS] light load, bursts and rest, beside etcd (bench/everyday/main.ts)
#   run.sh tls [FLAGS]      only the rates with TLS
#   run.sh threads [FLAGS]  rates without and with client threads (bench/threads.ts)
#   run.sh costs [FLAGS]    rates with 1000 quotas, and beside earlier commits (bench/costs.ts)
#   run.sh old-age [FLAGS]  rates of an old cluster beside a young one (bench/old-age.ts)
#   run.sh backup [FLAGS]   snapshots and restores, beside etcd (bench/backup.ts)
#   run.sh jobs [FLAGS]     memory of encrypted backup Jobs, for each kind of storage (bench/jobs.ts)
#   run.sh archive [FLAGS]  what continuous backup costs, and the rate of a replay (bench/archive.ts)
#   run.sh undo [FLAGS]     time and memory of diff, undo and du (bench/undo.ts)
#   run.sh heavy [FLAGS]    waits during heavy operations, beside etcd (bench/heavy.ts)
#   run.sh breadth [FLAGS]  many kinds of operations, small and large, beside etcd (bench/breadth/main.ts)
#   run.sh sick [FLAGS]     a member with a hung or slow disk, beside etcd (bench/sick/main.ts)
#   run.sh bad-days [FLAGS] clients during many kinds of trouble, beside etcd (bench/bad-days/main.ts)
#   run.sh noisy [FLAGS]    a quiet client beside an abusive one, beside etcd (bench/noisy/main.ts)
#   run.sh fleet [FLAGS]    thousands of clients with little each, beside etcd (bench/fleet/main.ts)
#   run.sh sizing [FLAGS]   a member's memory and disk (bench/sizing.ts)
#   run.sh memory [FLAGS]   memory at rest and restarts, beside etcd (bench/memory.ts)
#   run.sh operator [FLAGS] the operator with many idle clusters (bench/operator.ts)
#   run.sh summary          no measurement: docs/performance.md from bench/RESULTS.md (bench/summary.ts)
#
# These need a test cluster that is up:
#
#   run.sh disaster [FLAGS]   a restore after the loss of all volumes (e2e/timings/disaster.ts)
#   run.sh losses [FLAGS]     the writes that a disaster loses (e2e/timings/losses.ts)
#   run.sh recovery [FLAGS]   a first start, and a recovery from the same files (e2e/timings/recovery.ts)
#   run.sh promotion [FLAGS]  a standby's promotion (e2e/timings/promotion.ts)
#   run.sh switchover [FLAGS] the pause in a switchover (e2e/timings/switchover.ts)
#   run.sh waits [FLAGS]      a recovery beside clusters that wait (e2e/timings/waits.ts)
#
# Each file lists its flags at the top. --docs records the figures.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ -x node_modules/.bin/node ] || npm ci --ignore-scripts --no-fund --no-audit >&2
node=node_modules/.bin/node
[ "${1:-}" != tls ] || set -- --only TLS "${@:2}"
[ "${1:-}" != operator ] || bash e2e/tools/build.sh etcd k8s >/dev/null
case "${1:-}" in everyday | sick | bad-days | noisy | fleet | breadth) exec $node "bench/$1/main.ts" "${@:2}" ;; esac
case "${1:-}" in costs | old-age | threads | backup | jobs | archive | undo | heavy | sizing | memory | operator | summary) exec $node "bench/$1.ts" "${@:2}" ;; esac
case "${1:-}" in disaster | losses | promotion | recovery | switchover | waits) exec $node "e2e/timings/$1.ts" "${@:2}" ;; esac
$node bench/run.ts "$@"
if [ $# = 0 ]; then $node bench/backup.ts; fi
