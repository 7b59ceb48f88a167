// Which test files run in `npm test`, in `.ci/run` and in `npm run test:all`.

import { matchesGlob } from "node:path";

/** From the smallest. Each size includes the sizes before it. */
const sizes = ["quick", "ci", "all"] as const;
export type Size = (typeof sizes)[number];

/**
 * The first pattern that matches a file gives the smallest size that runs it. Files of size `quick`
 * pass without root, and need no system package. .out/durations.tsv shows what each file costs.
 */
export const sizeRules: readonly (readonly [pattern: string, size: Size])[] = [
  ["test/sim/**/mutants.test.ts", "all"],
  ["test/{**/*.sweep,sim/all-families,operator/convergence}.test.ts", "ci"],

  ["test/server/replay/kills.test.ts", "all"],

  ["test/compat/{compat,auth/walk,corners/watch,gateway/gateway,metrics/names}.test.ts", "quick"],
  ["test/compat/{ctl/etcdctl,ctl/migration,storage/snapshot,storage/wal}.test.ts", "quick"],
  ["test/compat/convert/{certificates,folders,matrix/known}.test.ts", "ci"],
  ["test/compat/tracing/spans.test.ts", "quick"],
  ["test/compat/proxy/{cluster,gateway,grpc-proxy}.test.ts", "ci"],
  ["test/compat/backup/{cloud,lineage,s3}.test.ts", "ci"],
  ["test/compat/config/file-keys.test.ts", "ci"],
  ["test/compat/encodings/mixed.test.ts", "ci"],
  ["test/compat/v2/tls.test.ts", "ci"],
  ["test/compat/**", "all"],

  ["test/process/{backup-jobs,demo,quorum-loss,readme,restore-access}.test.ts", "quick"],
  ["test/process/{damage,fake-members,mixed-cluster,three-members,upgrade}.test.ts", "quick"],
  ["test/process/undo/manual.test.ts", "quick"],
  ["test/process/{continuous-backup-page,switchover/page,tenants/members,sick}.test.ts", "ci"],
  ["test/process/{copied-snapshot,defrag,moved-folders,systemd-page}.test.ts", "ci"],
  ["tools/site/test/process/site.test.ts", "ci"],
  ["**/test/process/**", "all"],

  ["test/charts/**", "ci"],

  ["test/kube/{operator,backup,noisy,restore}.test.ts", "ci"],
  ["test/kube/**", "all"],

  ["e2e/{quickstart,backup,disaster,upgrade}.e2e.ts", "ci"],
  ["e2e/{import-single,outside,quorum-loss}.e2e.ts", "ci"],
  ["e2e/*.ts", "all"],

  ["**/test/**", "quick"],
];

/** This size and the smaller ones. */
export const sizesUpTo = (size: Size): Size[] => sizes.slice(0, sizes.indexOf(size) + 1);

/** The smallest size that runs the file, which is relative to the checkout. */
export function sizeOf(file: string): Size {
  return sizeRules.find(([pattern]) => matchesGlob(file, pattern))?.[1] ?? "all";
}
