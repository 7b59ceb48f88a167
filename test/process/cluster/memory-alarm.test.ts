// Fills the key index of two members beside a real etcd, and frees it again.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { etcd, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { rpcpb } from "../../../src/proto/index.ts";

const flags = ["--quoin-key-memory-bytes=25000"];

test("a quorum with full memory raises NOSPACE and says why, and a compaction cures it", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const ports = await freePorts(6);
  const initialCluster = [0, 1, 2].map((i) => `m${i}=http://127.0.0.1:${ports[i]}`).join();
  const members = [etcd() ?? quoin, quoin, quoin].map((program, i) => {
    const where = { folder, initialCluster, peerPort: ports[i]!, clientPort: ports[3 + i]! };
    return stack.use(new Member({ ...where, program, name: `m${i}`, flags: i > 0 ? flags : [] }));
  });
  const [roomy, ...limited] = members as [Member, Member, Member];
  for (const member of members) member.start();
  for (const member of members) await member.ready();
  await roomy.lead(members);
  using client = roomy.client();
  await client.kv.put("last", "");
  let keys = 0;
  await until("a put to be refused", () =>
    Promise.all(Array.from({ length: 50 }, () => client.kv.put(`k${keys++}`, ""))).then(
      () => false,
      (error: Error) => error.message.includes("database space exceeded"),
    ),
  );
  const errorsOf = async (member: Member): Promise<string> =>
    (await client.maintenance.status(member.endpoint)).errors.join();
  let raised = 0;
  for (const member of limited) {
    await until("the cause", async () => /NOSPACE.*their memory/.test(await errorsOf(member)));
    const page = await (await fetch(`${member.endpoint}/metrics`)).text();
    assert.match(page, /^quoin_state_memory_full 1$/m);
    assert.match(page, /^quoin_state_memory_budget_bytes 25000$/m);
    assert.match(page, /^quoin_event_loop_longest_turn_seconds\{work="apply"\} \d/m);
    raised += Number(/^quoin_state_memory_alarms_total (\d+)$/m.exec(page)?.[1]);
  }
  assert.ok(raised > 0);
  const logs = limited.map((member) => readFileSync(member.logFile, "utf8")).join();
  assert.match(logs, /filled their memory on a quorum; raising alarm/);
  for (const member of limited)
    await until("the log line", () => /"alarm raised".*"NOSPACE"/.test(member.log()));

  await until("a delete", () => client.kv.delete("k", { prefix: true }));
  // A compaction keeps the tombstones of its own revision.
  const { header } = await until("a later delete", () => client.kv.delete("last"));
  await client.kv.compact(header!.revision);
  for (const member of limited) {
    await until("free memory", async () => !(await errorsOf(member)).includes("memory"));
  }
  await until("a put after the alarm is cleared", async () => {
    const { alarms } = await client.maintenance.alarm(rpcpb.newAlarmRequest());
    for (const alarm of alarms) {
      await client.maintenance.alarm({ ...alarm, action: rpcpb.AlarmAction.DEACTIVATE });
    }
    return await client.kv.put("after", "1");
  });
});

test("leases raise NOSPACE at half of V8's heap, although the budget has room", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const [peerPort = 0, clientPort = 0] = await freePorts(2);
  const member = new Member({
    program: quoin,
    name: "m",
    folder,
    peerPort,
    clientPort,
    initialCluster: `m=http://127.0.0.1:${peerPort}`,
    flags: [`--quoin-key-memory-bytes=${2 ** 30}`],
    env: { NODE_OPTIONS: "--max-old-space-size=128 --max-semi-space-size=1" },
  });
  stack.use(member);
  member.start();
  await member.ready();
  using client = member.client();
  const usedShare = async (): Promise<number> => {
    const page = await (await fetch(`${member.endpoint}/metrics`)).text();
    return Number(/^quoin_state_memory_bytes (\d+)$/m.exec(page)?.[1]) / 2 ** 30;
  };
  const { id } = await client.lease.grant(3600);
  let keys = 0;
  const put = (bytes: number) => client.kv.put(`${keys++}`.padEnd(bytes, "k"), "", { lease: id });
  while ((await usedShare()) < 1) {
    assert.ok(keys < 140, "70 MiB of keys are more than half of the heap");
    await put(512 * 1024);
  }
  await until("a put to be refused", () =>
    put(10).then(
      () => false,
      (error: Error) => error.message.includes("database space exceeded"),
    ),
  );
  await client.lease.revoke(id);
  assert.ok((await usedShare()) < 0.5);
});
