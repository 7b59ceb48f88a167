// A deleted and compacted prefix comes back from the archive, while a client writes elsewhere.

import assert from "node:assert/strict";
import { Client, EventType, toText } from "../../src/client/index.ts";
import { execute, kubectlQuoin, type TestCluster, until, Writers } from "../rig/index.ts";

/** The records of the command's JSON. The summary is the last. */
async function plugin({ namespace, name }: TestCluster, command: string, ...flags: string[]) {
  const words = ["-n", namespace, command, name, "--prefix=/config/", "--output=json", ...flags];
  const lines = (await execute([kubectlQuoin, ...words])).split("\n");
  return lines.filter((line) => line.startsWith("{")).map((line) => JSON.parse(line));
}

/** The cluster has an archive with a base. */
export async function undoesDeletion(cluster: TestCluster): Promise<void> {
  const access = await cluster.access();
  using client = new Client(access);
  await using writers = new Writers(access, "elsewhere/");
  const config = async () => {
    const { kvs } = await client.kv.get("/config/", { prefix: true });
    return kvs.map(({ key, value }) => [toText(key), toText(value)]);
  };
  for (let i = 0; i < 300; i++) await client.kv.put(`/config/${i}`, `value ${i}`);
  const before = await config();
  const watch = client.watch.watch("/config/", { prefix: true });
  await watch.next();

  const deleted = (await client.kv.delete("/config/", { prefix: true })).header?.revision ?? 0;
  assert.equal((await watch.next()).value?.events.length, 300);
  await writers.progress(50);
  await client.kv.compact((await client.kv.get("a")).header?.revision ?? 0, { physical: true });

  const versions = await plugin(cluster, "history", `--from=${deleted - 1}`);
  assert.partialDeepStrictEqual(versions.at(-2), { event: "delete", revision: deleted });
  assert.ok(Date.parse(versions.at(-2).time) > 0, "the archive knows the time of the deletion");
  const { summary } = (await plugin(cluster, "undo", `--to=${deleted - 1}`, "--apply")).at(-1);
  assert.partialDeepStrictEqual(summary, { to: { name: "the archive" }, written: 300 });
  assert.deepEqual(await config(), before);

  const puts: string[] = [];
  for await (const { events } of watch) {
    assert.ok(events.every(({ type }) => type === EventType.PUT));
    puts.push(...events.map(({ kv }) => toText(kv?.key ?? Buffer.of())));
    if (puts.length >= before.length) break;
  }
  assert.deepEqual(
    puts,
    before.map(([key]) => key),
  );
  await writers.progress(50);
  await writers.stop();
  await writers.assertNothingLost();
  const hasNoJob = async () =>
    !(await cluster.kubectl("get", "jobs", "-o", "name")).includes("/past-");
  await until("the plugin's Jobs to be removed", hasNoJob);
}
