// Tests how lost members are detected and replaced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reducePod } from "../../../src/operator/cluster/observe/workloads/reduce.ts";
import type { Pod } from "../../../src/operator/types/index.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";
import { harm, votersOf } from "./losses.ts";

const nowMs = Date.parse("2026-01-01T12:00:00Z");
const at = (secondsAgo: number): string =>
  new Date(nowMs - secondsAgo * 1000).toISOString().replace(/\.\d+Z$/, "Z");

interface PodFacts {
  readonly ready?: "True" | "False";
  /** The reason of the condition Ready. */
  readonly reason?: string;
  readonly containersReady?: "True" | "False";
  /** The condition of a readiness gate. */
  readonly gate?: "True" | "False";
  readonly sinceSeconds?: number;
  /** Seconds since its deletionTimestamp. */
  readonly deletedSeconds?: number;
  readonly container?: object;
}

function pod({
  ready,
  reason,
  containersReady,
  gate,
  sinceSeconds = 0,
  deletedSeconds,
  container,
}: PodFacts): Pod {
  const condition = (type: string, status: string | undefined) =>
    status === undefined ? [] : [{ type, status, lastTransitionTime: at(sinceSeconds) }];
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: "a-x-0",
      ...(deletedSeconds === undefined ? {} : { deletionTimestamp: at(deletedSeconds) }),
    },
    status: {
      conditions: [
        ...condition("Ready", ready).map((it) => ({ ...it, reason })),
        ...condition("target-health.elbv2.k8s.aws/orders", gate),
        ...condition("ContainersReady", containersReady),
      ] as never,
      containerStatuses:
        container === undefined ? [] : ([{ name: "quoin", ...container }] as never),
    },
  };
}

test("a pod's node is unreachable if the node controller says so, or if the deleted pod stays", () => {
  const since = (facts: PodFacts) => reducePod(pod(facts), nowMs).unreachable;
  assert.equal(since({ ready: "True", containersReady: "True" }), undefined);
  // A kubelet changes both conditions.
  const failing = { ready: "False", containersReady: "False", sinceSeconds: 900 } as const;
  assert.equal(since(failing), undefined);
  // The node controller changes Ready only.
  assert.deepEqual(since({ ready: "False", containersReady: "True", sinceSeconds: 70 }), {
    since: at(70),
    ms: 70_000,
  });
  // deletionTimestamp includes the 30 s grace period, and some more time is allowed.
  assert.equal(since({ ...failing, deletedSeconds: -20 }), undefined);
  assert.equal(since({ ...failing, deletedSeconds: 20 }), undefined);
  assert.deepEqual(since({ ...failing, deletedSeconds: 100 }), { since: at(100), ms: 100_000 });
  // The earlier of both counts.
  const evicted = { ready: "False", containersReady: "True", sinceSeconds: 400 } as const;
  assert.equal(since({ ...evicted, deletedSeconds: 60 })?.since, at(400));
});

test("a readiness gate is not taken for a dead node, and does not hide one", () => {
  const since = (facts: PodFacts) => reducePod(pod(facts), nowMs).unreachable?.since;
  const unready = { ready: "False", containersReady: "True", sinceSeconds: 900 } as const;
  const gated = { ...unready, reason: "ReadinessGatesNotReady" };
  assert.equal(since(gated), undefined);
  assert.equal(since({ ...gated, gate: "False" }), undefined);
  assert.equal(since({ ...gated, gate: "True" }), undefined);
  // The node controller gives no reason, and the load balancer then notices the dead node too.
  assert.equal(since({ ...unready, gate: "False" }), at(900));
  // The node controller leaves an unready pod as it is, until it evicts the pod.
  assert.equal(since({ ...gated, gate: "False", deletedSeconds: 100 }), at(100));
});

test("a container's last exit is reported with the server's last error, and whether it runs again", () => {
  const message = [
    '{"level":"info","msg":"starting quoin"}',
    '{"level":"error","msg":"cannot start","error":"member 1 has already been bootstrapped"}',
    '{"level":"info","msg":"closed"}',
  ].join("\n");
  const ended = { terminated: { exitCode: 76, message } };
  const waiting = { waiting: { reason: "CrashLoopBackOff" } };
  const exit = (container: object) => reducePod(pod({ container }), nowMs).exit;
  const what = "member 1 has already been bootstrapped";
  assert.deepEqual(exit({ state: ended, lastState: {} }), {
    code: 76,
    message: what,
    running: false,
  });
  assert.deepEqual(exit({ state: waiting, lastState: ended })?.running, false);
  assert.deepEqual(exit({ state: { running: {} }, lastState: ended })?.running, true);
  assert.equal(exit({ state: { running: {} }, lastState: {} }), undefined);
  const cut = { terminated: { exitCode: 1, message: 'ror":"half a line"}\nkilled' } };
  assert.equal(exit({ state: cut, lastState: {} })?.message, "killed");
});

test("the operator stops replacing members once eight volumes of lost members are kept", () => {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" } });
  const reason = (): string | undefined =>
    world.cluster.status?.conditions?.find((c) => c.type === "Degraded")?.reason;
  const kept = (): string[] => [...world.volumes].filter(([, v]) => v.lost).map(([name]) => name);
  run(world);
  for (let i = 0; i < 8; i++) {
    harm(world, "leader", "emptied");
    run(world);
    assert.equal(reason(), "AsExpected");
  }
  assert.equal(kept().length, 8);
  harm(world, "leader", "emptied");
  run(world);
  assert.equal(reason(), "TooManyLostVolumes");
  assert.equal(world.peers.length, 3, "the lost one is still a member");
  // The user deletes one of the kept volumes.
  world.volumes.delete(kept()[0] ?? "");
  run(world);
  assert.equal(reason(), "AsExpected");
  assert.equal(kept().length, 8);
});

/** Three members on local disks. The nodes of the first `count` come back without their mounts. */
function withoutMounts(count: number) {
  const retentionPolicy = { whenScaled: "Delete" } as const;
  const world = new World("a", { replicas: 3, storage: { size: "1Gi", retentionPolicy } });
  run(world);
  const members = votersOf(world).slice(0, count);
  for (const member of members) harm(world, member, "ends-with", "70");
  return { world, members };
}

test("a member whose disk is not mounted is replaced, and keeps its volume even in a scale-down", () => {
  for (const replicas of [3, 2]) {
    const { world, members } = withoutMounts(1);
    const [member = ""] = members;
    world.tick();
    world.edit({ replicas });
    run(world);
    assert.equal(votersOf(world).length, replicas);
    assert.ok(!votersOf(world).includes(member));
    const { data, lost, deleting } = world.volumes.get(member) ?? {};
    assert.deepEqual([data !== undefined, lost, deleting], [true, "DataEmptied", false]);
  }
});

test("without a quorum, members whose disks are not mounted stay, and return with them", () => {
  for (const count of [2, 3]) {
    const { world, members } = withoutMounts(count);
    const voters = votersOf(world).sort();
    run(world);
    world.nowMs += 3_600_000;
    run(world);
    assert.match(JSON.stringify(world.cluster.status?.incident), /not mounted the disk/);
    for (const member of members) harm(world, member, "healed");
    world.tick();
    run(world);
    assert.deepEqual([votersOf(world).sort(), world.hasQuorum()], [voters, true]);
  }
});
