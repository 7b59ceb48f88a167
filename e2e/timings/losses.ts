// Measures what a continuous backup loses. Under load, the archiver and all members are killed at a
// random moment, and the volumes are deleted. Run it on a test cluster that is up (e2e/cluster/README.md):
//
//   npm run bench -- losses [--disasters 20] [--interval 10]

import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  Backups,
  deleteNamespace,
  destroyVolumes,
  killProcess,
  prepareNamespace,
  processOf,
  Restores,
  TestCluster,
  TestS3,
  Writers,
} from "../rig/index.ts";

const { values } = parseArgs({
  options: {
    disasters: { type: "string", default: "20" },
    interval: { type: "string", default: "10" },
  },
});
const intervalSeconds = Number(values.interval);
const namespace = "e2e-losses";
const cluster = new TestCluster(namespace, "lost");
const backups = new Backups(namespace, cluster.name);
const restores = new Restores(namespace);

/** The age of the oldest acknowledged write that is lost, in seconds. */
async function disaster(name: string): Promise<number> {
  await using writers = new Writers(await cluster.access(), `${name}/`);
  await writers.progress(1);
  await backups.archived("all");
  await setTimeout(Math.random() * intervalSeconds * 1000);
  // An archiver that outlives the members stores what it holds, and nearly nothing is lost.
  const pids = [
    processOf(await backups.archiver("all"), ["backup", "archive"]),
    ...(await cluster.pods()).map((pod) => processOf(pod, ["quoin", "server"])),
  ];
  const struckMs = performance.now();
  await Promise.all(pids.map(killProcess));
  await Promise.all([writers.stop(), destroyVolumes(cluster)]);
  const source = { scheduleRef: { name: "all" } };
  await restores.begin(name, cluster.name, { source, safetyBackup: { skip: true } });
  await restores.reaches(name, "Completed");
  await cluster.settled(3);
  const { revision } = await writers.assertWholeUpToItsEnd();
  return Math.max(0, struckMs - (writers.firstAbove(revision) ?? struckMs)) / 1000;
}

await prepareNamespace(namespace);
await using s3 = await TestS3.start(["archive"]);
try {
  await s3.putSecret(namespace);
  await cluster.apply({ replicas: 3, storage: { size: "1Gi" } });
  await backups.makeSchedule("all", {
    schedule: "0 3 29 2 *",
    destination: s3.destination("archive"),
    continuous: { intervalSeconds },
  });
  await cluster.settled(3);
  let worst = 0;
  for (let i = 1; i <= Number(values.disasters); i++) {
    const seconds = await disaster(`disaster-${i}`);
    worst = Math.max(worst, seconds);
    console.log(`disaster ${i}: lost ${seconds.toFixed(1)} s, the worst is ${worst.toFixed(1)} s`);
  }
} finally {
  await deleteNamespace(namespace);
}
