// Tests a real member whose trace collector is missing or stalls.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createMembers, type Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { TraceCollector } from "../../rigs/trace-collector.ts";
import { until } from "../../rigs/until.ts";

/** A member that traces every call. */
async function start(t: TestContext, address: string): Promise<Member> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-tracing-"));
  const [member] = (await createMembers(quoin, folder, 1, [
    "--enable-distributed-tracing",
    `--distributed-tracing-address=${address}`,
    "--distributed-tracing-sampling-rate=1000000",
  ])) as [Member];
  t.after(async () => {
    await member.stop("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });
  member.start();
  await member.ready();
  return member;
}

test("a member serves without its collector, says so, and sends spans once it is there", async (t) => {
  const [port = 0] = await freePorts(1);
  const member = await start(t, `127.0.0.1:${port}`);
  using client = member.client();
  await until("the warning", () => member.log().includes("dropping spans"));
  await client.kv.put("k", "v");
  await using collector = await TraceCollector.start(port);
  await client.kv.put("k".repeat(100_000), "v");
  await until("the span, with its key cut", () =>
    collector.spans.some(({ attributes }) => attributes["key"] === "k".repeat(512)),
  );
  await until("the all-clear", () => member.log().includes("takes spans again"));
});

test("a stalled collector holds up no call and no stop, and few spans wait for it", async (t) => {
  await using collector = await TraceCollector.start();
  collector.isStalled = true;
  const member = await start(t, collector.address);
  using client = member.client();
  for (let round = 0; round < 40; round++) {
    await Promise.all(Array.from({ length: 100 }, () => client.kv.get("k")));
  }
  await member.stop("SIGTERM", 60_000);
  assert.match(member.log(), /closed etcd server/);
  // The 8,000 spans would be 16 batches. The stop sends those that have waited.
  assert.ok(collector.requests.length < 12, `${collector.requests.length} batches`);
});

test("spans have the status of calls that time out or wait in a lock, and a stop sends them", async (t) => {
  await using collector = await TraceCollector.start();
  const member = await start(t, collector.address);
  using client = member.client();
  const lock = async (headers: Record<string, string>): Promise<number> => {
    const lease = String((await client.lease.grant(600)).id);
    const body = JSON.stringify({ name: "bG9jaw==", lease });
    return (await fetch(`${member.endpoint}/v3/lock/lock`, { method: "POST", body, headers }))
      .status;
  };
  assert.deepEqual([await lock({}), await lock({ "grpc-timeout": "200m" })], [200, 504]);
  await until("the second lock to give up its key", async () => {
    return (await client.kv.get("lock", { prefix: true })).count === 1;
  });
  await member.stop("SIGTERM", 60_000);
  const locks = collector.spans
    .filter(({ name }) => name === "v3lockpb.Lock/Lock")
    .map(({ attributes, isFailed }) => [attributes["rpc.response.status_code"], isFailed]);
  assert.deepEqual(locks, [
    ["OK", false],
    ["DEADLINE_EXCEEDED", true],
  ]);
});
