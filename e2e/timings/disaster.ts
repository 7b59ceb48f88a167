// Times a new cluster of three on Kubernetes, and then a disaster: all members and volumes are lost, and an
// EtcdRestore brings 500 MB back. It prints each step of the operator.
// Run it on a test cluster that is up (e2e/cluster/README.md):
//
//   npm run bench -- disaster [--commit b65d503] [--keys 250000] [--value-bytes 1900]
//
// With --commit, the definitions, the operator and the image are those of that commit.

import { parseArgs } from "node:util";
import { Hopeless } from "../../rigs/until.ts";
import { conditionOf, type EtcdCluster } from "../../src/operator/types/index.ts";
import {
  createNamespace,
  deleteNamespace,
  destroyAll,
  installOperator,
  installRelease,
  loadRelease,
  Restores,
  removeOperator,
  secondsSince,
  TestCluster,
  TestS3,
  until,
} from "../rig/index.ts";
import { bucket, sizeOptions, storeSnapshot } from "./made-data.ts";

const { values } = parseArgs({ options: { commit: { type: "string" }, ...sizeOptions } });
const namespace = "e2e-timings";
const patienceSeconds = 3600;
const pollMs = 200;

/** Returns a function that prints each line once, with the time since this call. */
function timeLine(title: string): (line: string) => void {
  console.log(title);
  const begun = performance.now();
  const said = new Set([""]);
  return (line) => {
    if (!said.has(line)) console.log(`${secondsSince(begun).padStart(8)}  ${line}`);
    said.add(line);
  };
}

const stepOf = (cluster: EtcdCluster): string => conditionOf(cluster, "Progressing")?.message ?? "";

/** Prints what the operator does, until the new cluster is Ready. */
async function followStart(cluster: TestCluster): Promise<void> {
  const say = timeLine("A new cluster");
  const isDone = async (): Promise<boolean> => {
    const found = await cluster.get();
    say(stepOf(found));
    say(`== ${found.status?.readyReplicas ?? 0} healthy`);
    return conditionOf(found, "Ready")?.status === "True";
  };
  await until("the new cluster", isDone, patienceSeconds, pollMs);
  say("== Ready");
}

/** Prints what the operator does, until the restore is complete and three members are healthy. */
async function followRestore(
  cluster: TestCluster,
  restores: Restores,
  oldToken: unknown,
): Promise<void> {
  const say = timeLine("A restore");
  const isDone = async (): Promise<boolean> => {
    const [found, restore] = await Promise.all([cluster.get(), restores.get("back")]);
    const { phase, message } = restore.status ?? {};
    if (phase === "Failed" || phase === "Rejected") throw new Hopeless(message);
    say(stepOf(found));
    const { clusterToken, readyReplicas = 0 } = found.status ?? {};
    const healthy = clusterToken === oldToken ? 0 : readyReplicas;
    say(`== ${healthy} healthy`);
    say(`== ${phase}`);
    return phase === "Completed" && healthy === 3;
  };
  await until("the restore", isDone, patienceSeconds, pollMs);
}

await Promise.all([createNamespace(namespace), removeOperator()]);
const { commit } = values;
if (commit === undefined) await installOperator(undefined, "--force-conflicts");
else await installRelease(commit, await loadRelease(commit), namespace);
await using s3 = await TestS3.start([bucket]);
await s3.putSecret(namespace);
const { location, spec } = await storeSnapshot(s3, values);
const cluster = new TestCluster(namespace, "lost");
const restores = new Restores(namespace);
try {
  await cluster.apply({ replicas: 3, ...spec });
  await followStart(cluster);
  const { status } = await cluster.settled(3);
  await destroyAll(cluster);
  const source = { location };
  await restores.begin("back", cluster.name, { source, safetyBackup: { skip: true } });
  await followRestore(cluster, restores, status?.clusterToken);
} finally {
  await deleteNamespace(namespace);
}
