// The order of the e2e files: the quickstart, those that can share the test cluster, the others one by one.

import { basename } from "node:path";
import type { Run } from "./stages.ts";
import { runTestFiles } from "./test-files.ts";

/**
 * Files that change nothing outside their namespace, the longest first. Each gets its own operator, which it
 * may kill. A file that drains or stops nodes, or changes the definitions, must not be listed.
 */
const sideBySide = [
  "pairs-password",
  "pairs-certificates",
  "pairs-open",
  "continuous",
  "point-in-time",
  "disaster",
  "backup",
  "found-again",
  "tls-switch",
  "change",
  "life",
  "full-volumes",
  "backup-copy",
  "undo",
  "tls",
  "users",
  "quorum-loss",
  "long-work",
  "pod",
  "monitoring",
  "helm",
  "platform",
  "outside",
  "scale",
  "refuse",
];
/** Enough to keep two processors busy. More would only bring the tests nearer to their deadlines. */
const filesAtOnce = 3;
const inTurn = { concurrency: 1, timeoutMs: 30 * 60_000, keepsOrder: true };

/** Runs the files on the test cluster, which is up. */
export async function runE2eFiles(files: string[], run: Run): Promise<void> {
  const shared = sideBySide.flatMap((name) =>
    files.filter((file) => basename(file, ".e2e.ts") === name),
  );
  // The quickstart's `helm install` needs a Kubernetes on which Quoin was never installed.
  const first = files.filter((file) => basename(file) === "quickstart.e2e.ts");
  const alone = files.filter((file) => !shared.includes(file) && !first.includes(file));
  await runTestFiles(first, run, inTurn);
  process.env["E2E_SIDE_BY_SIDE"] = "true";
  await runTestFiles(shared, run, { ...inTurn, concurrency: filesAtOnce });
  process.env["E2E_SIDE_BY_SIDE"] = "false";
  await runTestFiles(alone, run, inTurn);
}
