// Times the pause of writes in switchovers back and forth, and checks that none loses a write.
// Run it on a test cluster that is up (e2e/cluster/README.md):
//
//   npm run bench -- switchover [--rounds 10] [--keys 500000] [--value-bytes 1900]

import { parseArgs } from "node:util";
import {
  createNamespace,
  deleteNamespace,
  prepareNamespace,
  TestCluster,
  TestS3,
} from "../rig/index.ts";
import { bucket as archiveBucket, TwoSites } from "../switchover/two-sites.ts";
import { bucket, sizeOptions, storeSnapshot } from "./made-data.ts";

const { values } = parseArgs({
  options: {
    ...sizeOptions,
    keys: { type: "string", default: "500000" },
    rounds: { type: "string", default: "10" },
  },
});
const [east, west] = ["e2e-timed-east", "e2e-timed-west"] as const;

await prepareNamespace(east);
await createNamespace(west);
await using s3 = await TestS3.start([bucket, archiveBucket]);
await using sites = new TwoSites(new TestCluster(east, "orders"), new TestCluster(west, "orders"));
try {
  const { location, spec } = await storeSnapshot(s3, values);
  await sites.start(s3, { replicas: 3, ...spec }, { restore: { source: { location } } });
  await sites.convertToPair();
  const pauses: string[] = [];
  for (let round = 1; round <= Number(values.rounds); round++) {
    const { text, pauseMs } = await sites.switchOverUnderLoad();
    console.log(`== Switchover ${round}\n${text}\n`);
    pauses.push((pauseMs / 1000).toFixed(1));
  }
  console.log(`No acknowledged write was lost. Writes paused for ${pauses.join(", ")} s.`);
} finally {
  await Promise.all([east, west].map(deleteNamespace));
}
