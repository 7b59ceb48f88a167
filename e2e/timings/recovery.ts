// Times the first start of a cluster of one member, without a schedule, and its recovery from the same
// files after the loss of its namespace. Run it on a test cluster that is up (e2e/cluster/README.md):
//
//   npm run bench -- recovery [--commit 4fc6df1b] [--rounds 3]
//
// With --commit, the definitions, the operator and the image are those of that commit.

import { parseArgs } from "node:util";
import {
  Backups,
  createNamespace,
  deleteNamespace,
  installOperator,
  installRelease,
  loadRelease,
  removeOperator,
  secondsSince,
  TestCluster,
  TestS3,
} from "../rig/index.ts";

const { commit, rounds } = parseArgs({
  options: { commit: { type: "string" }, rounds: { type: "string", default: "3" } },
}).values;
const namespace = "e2e-timings";
const cluster = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, cluster.name);
const spec = { replicas: 1, storage: { size: "1Gi" } };

await Promise.all([createNamespace(namespace), removeOperator()]);
if (commit === undefined) await installOperator(undefined, "--force-conflicts");
else await installRelease(commit, await loadRelease(commit), namespace);
await using s3 = await TestS3.start(["vault"]);
const destination = s3.destination("vault");

/** Applies files to a new namespace, and prints the time until the cluster is available. */
async function time(title: string, apply: () => Promise<unknown>): Promise<void> {
  await createNamespace(namespace);
  await s3.putSecret(namespace);
  const begun = performance.now();
  await apply();
  await cluster.reaches("Available", "True");
  console.log(`${secondsSince(begun).padStart(8)}  ${title}`);
}

/** Names the storage twice, because every release accepts that. */
function applyWithSchedule(): Promise<unknown> {
  const restore = { ifNoBackup: "StartEmpty", source: { location: destination } };
  return Promise.all([
    cluster.apply({ ...spec, bootstrap: { restore } }),
    backups.makeSchedule("nightly", { schedule: "@yearly", continuous: {}, destination }),
  ]);
}

try {
  for (let round = 0; round < Number(rounds); round++)
    await time("a first start without a schedule", () => cluster.apply(spec));
  for (let round = 0; round <= Number(rounds); round++) {
    await time(round === 0 ? "a first start with a schedule" : "a recovery", applyWithSchedule);
    await backups.archived("nightly");
  }
} finally {
  await deleteNamespace(namespace);
}
