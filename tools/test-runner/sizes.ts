// Which test files run in `npm test`, in `.ci/run` and in `npm run test:all`.

import { matchesGlob } from "node:path";

/** From the smallest. Each size includes the sizes before it. */
const sizes = ["quick", "ci", "all"] as const;
export type Size = (typeof sizes)[number];

/**
 * The first pattern that matches a file gives the smallest size that runs it. Files of size `quick`
 * need no root, Go, git or system package, and most take under three seconds of processor time.
 * .out/durations.tsv shows what each file costs.
 */
export const sizeRules: readonly (readonly [pattern: string, size: Size])[] = [
  ["test/{operator,sim,storage}/**/mutants.test.ts", "all"],
  ["test/sim/{all-families,cli,contenders,families,handover,memory-alarm}.test.ts", "ci"],
  ["test/sim/{recent-log,rota,shares,sick,v2}.test.ts", "ci"],
  ["test/**/*.sweep.test.ts", "ci"],

  // Unit tests that need root or git.
  ["test/{backup/directory,docs/printed,storage/power-loss}.test.ts", "ci"],
  ["tools/test-runner/test/passes.test.ts", "ci"],

  // Slow unit tests.
  ["test/server/replay/kills.test.ts", "all"],
  ["test/api/{archive,digest-page,gateway-bounds,handover,lost-login}.test.ts", "ci"],
  ["test/api/{metric-labels,waiting-reads}.test.ts", "ci"],
  ["test/api/{callers/abandon,callers/depth,tenants/space-throttle}.test.ts", "ci"],
  ["test/backup/{archive/expiry,archive/segments,damage-model,download,long-log}.test.ts", "ci"],
  ["test/core/mvcc/{in-turns,key-tree,key-tree.oracle,watch-catch-up}.test.ts", "ci"],
  ["test/operator/{auth/plan,conditions,convergence,import/move}.test.ts", "ci"],
  ["test/operator/{life,recovery/recovery,rollout,status/problems}.test.ts", "ci"],
  ["test/operator/pair/upgrade.test.ts", "ci"],
  ["test/operator/tls/{certificates,kept-authority,switch,waits}.test.ts", "ci"],
  ["test/operator/{health,retire,sizes,switchover,waits}/**", "ci"],
  ["test/{plugin,server/boot,server/snapshots}/**", "ci"],
  ["test/server/{apply/reclaimer,cluster,cluster/corruption}.test.ts", "ci"],
  ["test/server/{kv/quota-compactor,kv/reads,replay/finish,replay/replay}.test.ts", "ci"],
  ["test/server/{offline/new-identity,offline/new-identity.fuzz}.test.ts", "ci"],
  ["test/storage/{backend/reclaim,snapshot/bolt,snapshot/import,tables/tables}.test.ts", "ci"],
  ["test/{assembly/threads,proxy/watches,rpc/attacks,rpc/fuzz,trust/dial}.test.ts", "ci"],
  ["tools/{bundle/test/bundle,release/test/single-file}.test.ts", "ci"],
  ["tools/test-runner/test/processes.test.ts", "ci"],

  ["test/compat/{compat,auth/walk,corners/watch,gateway/gateway,metrics/names}.test.ts", "ci"],
  ["test/compat/{ctl/etcdctl,ctl/migration,storage/snapshot,storage/wal}.test.ts", "ci"],
  ["test/compat/convert/{certificates,folders,matrix/known}.test.ts", "ci"],
  ["test/compat/{rpc/lists/quick,tracing/spans}.test.ts", "ci"],
  ["test/compat/proxy/{cluster,gateway,grpc-proxy}.test.ts", "ci"],
  ["test/compat/backup/{cloud,lineage,older-claims,s3}.test.ts", "ci"],
  ["test/compat/config/file-keys.test.ts", "ci"],
  ["test/compat/encodings/{entries,mixed}.test.ts", "ci"],
  ["test/compat/{tls/drawn/handshakes,v2/tls}.test.ts", "ci"],
  ["test/compat/**", "all"],

  ["test/process/{backup/restore-access,cluster/quorum-loss,readme}.test.ts", "quick"],
  ["test/process/backup/{copied-snapshot,jobs}.test.ts", "ci"],
  [
    "test/process/cluster/{fake-members,first-auth,kept-authority,mixed-cluster,paused-leader}.test.ts",
    "ci",
  ],
  ["test/process/cluster/{sick,three-members,upgrade}.test.ts", "ci"],
  ["test/process/disk/{damage,defrag,moved-folders,read-ahead}.test.ts", "ci"],
  ["test/process/{archive/page,start-stop/systemd-page,switchover/page}.test.ts", "ci"],
  ["test/process/{demo,older-etcd/names,own-calls,strangers/chains}.test.ts", "ci"],
  ["test/process/{tenants/members,undo/manual}.test.ts", "ci"],
  ["tools/site/test/process/site.test.ts", "ci"],
  ["**/test/process/**", "all"],

  ["test/charts/first-row/**", "all"],
  ["test/charts/**", "ci"],

  ["test/kube/{operator,backup,restore}.test.ts", "ci"],
  ["test/kube/**", "all"],

  ["e2e/{backup/backup,backup/disaster,members/quorum-loss,quickstart,upgrade}.e2e.ts", "ci"],
  ["e2e/**/*.e2e.ts", "all"],

  ["**/test/**", "quick"],
];

/** This size and the smaller ones. */
export const sizesUpTo = (size: Size): Size[] => sizes.slice(0, sizes.indexOf(size) + 1);

/** The smallest size that runs the file, which is relative to the checkout. */
export function sizeOf(file: string): Size {
  return sizeRules.find(([pattern]) => matchesGlob(file, pattern))?.[1] ?? "all";
}
