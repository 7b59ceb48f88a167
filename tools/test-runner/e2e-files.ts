// The order of the e2e files: the quickstart, those that can share the test cluster, the others one by one.

import { basename } from "node:path";
import type { Tally } from "./tally.ts";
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
const timeoutMs = 30 * 60_000;

/** Runs the files on the test cluster, which is up. */
export async function runE2eFiles(
  tally: Tally,
  files: string[],
  signal: AbortSignal,
): Promise<void> {
  const shared = sideBySide.flatMap((name) =>
    files.filter((file) => basename(file, ".e2e.ts") === name),
  );
  // The quickstart's `helm install` needs a Kubernetes on which Quoin was never installed.
  const first = files.filter((file) => basename(file) === "quickstart.e2e.ts");
  const alone = files.filter((file) => !shared.includes(file) && !first.includes(file));
  await runTestFiles(tally, "e2e", first, { concurrency: 1, timeoutMs, signal });
  process.env["E2E_SIDE_BY_SIDE"] = "true";
  await runTestFiles(tally, "e2e", shared, { concurrency: filesAtOnce, timeoutMs, signal });
  process.env["E2E_SIDE_BY_SIDE"] = "false";
  await runTestFiles(tally, "e2e", alone, { concurrency: 1, timeoutMs, signal });
}
