// Restores one time into a new cluster, and compares that with what the witness saw.

import assert from "node:assert/strict";
import { Client, WatchCanceledError } from "../../src/client/index.ts";
import { assertSame, Restores, TestCluster } from "../rig/index.ts";
import { auth, cluster, rootUser, schedule, storage } from "./site.ts";
import { entryOf, type Witness } from "./witness.ts";

/** The manual promises the second. The archiver's member may apply a write after another one has answered. */
const precisionMs = 1000;

/** Resolves to a line for the report. */
export async function checkRestore(
  name: string,
  timeMs: number,
  witness: Witness,
): Promise<string> {
  const restores = new Restores(cluster.namespace);
  const targetTime = new Date(timeMs).toISOString();
  await restores.make(name, {
    mode: "NewCluster",
    clusterRef: { name },
    source: { scheduleRef: { name: schedule }, targetTime },
    clusterSpec: { replicas: 1, storage, auth },
  });
  const { status } = await restores.reaches(name, "Completed");
  const { revision = 0 } = status?.reached ?? {};
  const sureMs = timeMs - precisionMs;
  const least = witness.ticks.findLast((it) => it.doneMs < sureMs)?.revision ?? Number.NaN;
  const later = witness.ticks.find((it) => it.sentMs > timeMs)?.revision ?? Number.NaN;
  assert.ok(
    least <= revision && revision < later,
    `${targetTime} gave revision ${revision}, outside ${least} to ${later - 1}`,
  );

  const copy = new TestCluster(cluster.namespace, name);
  await copy.settled(1);
  using client = new Client({ ...(await copy.access()), user: rootUser });
  const { kvs } = await client.kv.get("", { fromKey: true, revision: await firstRevision(client) });
  assertSame(new Map(kvs.map(entryOf)), witness.stateAt(revision));
  await copy.delete();
  return `restored ${targetTime}: revision ${revision}, ${kvs.length} keys`;
}

/** The restored state has this revision. Leases may have expired since. */
async function firstRevision(client: Client): Promise<number> {
  const options = { startRevision: 1, signal: AbortSignal.timeout(60_000) };
  const error = await Array.fromAsync(client.watch.watch("any", options)).catch(
    (it: unknown) => it,
  );
  assert.ok(error instanceof WatchCanceledError, `the restore compacted nothing: ${error}`);
  return error.compactRevision;
}
