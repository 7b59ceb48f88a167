// Times a disaster on Kubernetes: all members and volumes are lost, and an EtcdRestore brings 500 MB back.
// It prints each step of the operator. Run it on a test cluster that is up (e2e/cluster/README.md):
//
//   npm run bench:disaster -- [--commit b65d503] [--keys 250000] [--value-bytes 1900]
//
// With --commit, the definitions, the operator and the image are those of that commit.

import { createReadStream } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { buffer } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { createZstdCompress } from "node:zlib";
import { makeSnapshot } from "../../rigs/made-snapshot.ts";
import { Hopeless } from "../../rigs/until.ts";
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

const { values } = parseArgs({
  options: {
    commit: { type: "string" },
    keys: { type: "string", default: "250000" },
    "value-bytes": { type: "string", default: "1900" },
  },
});
const namespace = "e2e-timings";
const [bucket, key] = ["backups", "made.db.zst"];
const patienceSeconds = 3600;
const pollMs = 200;

async function storeSnapshot(s3: TestS3): Promise<number> {
  await using folder = await mkdtempDisposable(`${tmpdir()}/quoin-timings-`);
  const file = `${folder.path}/made.db`;
  const made = { keys: Number(values.keys), valueBytes: Number(values["value-bytes"]) };
  const bytes = await makeSnapshot(file, made);
  await s3.put(bucket, key, await buffer(createReadStream(file).pipe(createZstdCompress())));
  return bytes;
}

/** Prints what the operator does, until the restore is complete and three members are healthy. */
async function follow(cluster: TestCluster, restores: Restores, oldToken: unknown): Promise<void> {
  const begun = performance.now();
  const said = new Set<string>();
  const say = (line: string): void => {
    if (!said.has(line)) console.log(`${secondsSince(begun).padStart(8)}  ${line}`);
    said.add(line);
  };
  const isDone = async (): Promise<boolean> => {
    const [{ status }, restore] = await Promise.all([cluster.get(), restores.get("back")]);
    const { phase, message } = restore.status ?? {};
    if (phase === "Failed" || phase === "Rejected") throw new Hopeless(message);
    say(status?.conditions?.find(({ type }) => type === "Progressing")?.message ?? "");
    const healthy = status?.clusterToken === oldToken ? 0 : (status?.readyReplicas ?? 0);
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
const bytes = await storeSnapshot(s3);
const cluster = new TestCluster(namespace, "lost");
const restores = new Restores(namespace);
try {
  const size = `${Math.ceil((8 * bytes) / 2 ** 30)}Gi`;
  const resources = { requests: { memory: "512Mi" }, limits: { memory: "2Gi" } };
  const etcdOptions = { quotaBackendBytes: Math.max(2 ** 31, Math.ceil(1.5 * bytes)) };
  await cluster.apply({ replicas: 3, storage: { size }, resources, etcdOptions });
  const { status } = await cluster.settled(3);
  await destroyAll(cluster);
  const source = { location: { ...s3.destination(bucket), key } };
  await restores.begin("back", cluster.name, { source, safetyBackup: { skip: true } });
  await follow(cluster, restores, status?.clusterToken);
} finally {
  await deleteNamespace(namespace);
}
