import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { answer, TestCluster } from "../cluster.ts";
import { tempDir } from "../rig.ts";

test("a renewal during a leader transfer also counts on the new leader", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, { leaseCheckpoints: { seconds: 300 } });
  const members = await cluster.form(3);
  await until("a leader", () => members.some((m) => m.state.lessor.primary));
  const old = members.find((m) => m.state.lessor.primary)!;
  const next = members.find((m) => m !== old)!;
  const id = 7n as LeaseId;
  await answer((reply) => old.proposals.leaseGrant(id, 600, reply));
  await answer((reply) => old.proposals.leaseCheckpoint([{ id, remainingTtl: 30 }], reply));

  const moved = answer<void>((reply) => old.leadership.move(next.id, reply, 10_000));
  assert.equal(await answer<number>((reply) => old.leases.keepAlive(id, reply)), 600);
  await moved;

  const { ttl } = await answer<{ ttl: number }>((reply) =>
    next.leases.timeToLive(id, false, reply),
  );
  assert.ok(ttl > 500, `the lease has ${ttl} s left`);
});
