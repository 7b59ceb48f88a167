// Times a standby's promotion, from the change of its spec to its first write. The source is under load
// until it is destroyed. Run it on a test cluster that is up (e2e/cluster/README.md):
//
//   npm run bench -- promotion [--keys 250000] [--value-bytes 1900]

import { parseArgs } from "node:util";
import { Client } from "../../src/client/index.ts";
import {
  Backups,
  deleteNamespace,
  destroyAll,
  prepareNamespace,
  secondsSince,
  TestCluster,
  TestS3,
  until,
  Writers,
} from "../rig/index.ts";
import { bucket, sizeOptions, storeSnapshot } from "./made-data.ts";

const { values } = parseArgs({ options: sizeOptions });
const namespace = "e2e-promotion";
const patienceSeconds = 3600;
const source = new TestCluster(namespace, "source");
const standby = new TestCluster(namespace, "standby");
const backups = new Backups(namespace, source.name);

/** Prints the operator's steps on the way. */
async function firstWrite(begun: number): Promise<void> {
  let said = "";
  const write = async (): Promise<unknown> => {
    const { status } = await standby.get();
    const { message = "" } = status?.conditions?.find(({ type }) => type === "Progressing") ?? {};
    if (message !== said) console.log(`${secondsSince(begun).padStart(8)}  ${message}`);
    said = message;
    using client = new Client({ ...(await standby.access()), requestTimeoutMs: 300 });
    return await client.kv.put("promoted", "yes");
  };
  await until("the first write", write, patienceSeconds, 100);
  console.log(`${secondsSince(begun).padStart(8)}  == first write`);
}

await prepareNamespace(namespace);
await using s3 = await TestS3.start([bucket]);
try {
  await s3.putSecret(namespace);
  const { location, spec } = await storeSnapshot(s3, values);
  await source.apply({ replicas: 1, ...spec, bootstrap: { restore: { source: { location } } } });
  await source.settled(1);
  const destination = s3.destination(bucket);
  await backups.makeSchedule("all", { schedule: "0 3 29 2 *", destination, continuous: {} });
  await backups.archiveShows("all", "a base", (it) => "firstRestorableTime" in it, patienceSeconds);
  const archive = { location: { ...destination, cluster: `${namespace}/${source.name}` } };
  const bootstrap = { restore: { source: archive, standby: {} } };
  await standby.apply({ replicas: 3, ...spec, bootstrap });
  await standby.statusReaches("the base", (it) => it.standby?.state === "Following");

  await using writers = new Writers(await source.access(), "load/");
  await writers.progress(2000, patienceSeconds);
  await destroyAll(source);
  await writers.stop();
  const begun = performance.now();
  await standby.patch({ bootstrap: { restore: { standby: { promote: "Force" } } } });
  await firstWrite(begun);
  const { kept, givenUp } = await writers.assertWholeUpToItsEnd(await standby.access());
  console.log(`${kept} of ${kept + givenUp} acknowledged writes were kept.`);
} finally {
  await deleteNamespace(namespace);
}
