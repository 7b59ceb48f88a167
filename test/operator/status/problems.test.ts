// Tests that no problem hides another, and that conditions and metrics follow the list.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Registry } from "prom-client";
import { LastAnswers } from "../../../src/operator/cluster/last-answers.ts";
import { ClusterMetrics } from "../../../src/operator/cluster/metrics.ts";
import { pageFacts, refusalsInTexts } from "../../../src/operator/etcd/member-status.ts";
import { conditionOf } from "../../../src/operator/types/index.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const noSpace = ["memberID:1 alarm:NOSPACE "];

/** A cluster whose given certificates expire soon. */
function warned(): World {
  const client = {
    mode: "Secret",
    secretRef: { name: "web" },
    clientSecretRef: { name: "admin" },
  } as const;
  const peer = { mode: "Secret", secretRef: { name: "peers" } } as const;
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" }, tls: { client, peer } });
  world.sightings = new LastAnswers();
  for (const name of ["web", "admin", "peers"])
    world.putSecret(world.issuer.issue(name, ["localhost", "*.a-peer.ns.svc"], world.nowMs));
  run(world);
  world.nowMs += 85 * 86_400_000;
  run(world);
  return world;
}

const listed = ({ cluster }: World): string[] =>
  (cluster.status?.problems ?? []).map(({ severity, reason }) => `${severity} ${reason}`);

const isReady = ({ cluster }: World): boolean => conditionOf(cluster, "Ready")?.status === "True";

function stop(world: World, count: number): void {
  world.frozen = true;
  for (const pod of [...world.pods.values()].slice(0, count)) pod.running = false;
  world.elect();
}

function wait(world: World, seconds: number): void {
  run(world);
  world.nowMs += seconds * 1000;
  run(world);
}

const situations: Record<string, (world: World) => void> = {
  "at rest": () => {},
  paused: (world) => world.edit({ paused: true }),
  "with an invalid spec": (world) => world.edit({ extraArgs: ["--name=x"] }),
  "in a rolling change": (world) => world.edit({ version: "2.0.0" }),
  "while it grows": (world) => world.edit({ replicas: 5 }),
  "while a member restarts": (world) => stop(world, 1),
};

for (const [name, begin] of Object.entries(situations)) {
  test(`NOSPACE comes first and ends Ready beside a warning, ${name}`, () => {
    const world = warned();
    assert.deepEqual([listed(world), isReady(world)], [["Warning CertificateExpires"], true]);
    world.reported = noSpace;
    run(world);
    begin(world);
    for (let i = 0; i < 30; i++) {
      reconcile(world);
      assert.deepEqual([listed(world)[0], isReady(world)], ["Critical Alarm", false]);
      assert.ok(listed(world).includes("Warning CertificateExpires"));
      world.tick();
    }
  });
}

test("data above the quota ends Ready before a put has raised the alarm", () => {
  const world = warned();
  for (const [share, severity] of [
    [0.9, "Warning"],
    [1.1, "Critical"],
  ] as const) {
    world.dbSizeBytes = Math.floor(share * (world.cluster.status?.defaultQuotaBytes ?? 0));
    run(world);
    assert.ok(listed(world).includes(`${severity} DatabaseNearQuota`));
    assert.equal(isReady(world), severity === "Warning");
  }
});

test("a stopped plan hides neither a member that is down nor a lost quorum", () => {
  const world = warned();
  world.edit({ extraArgs: ["--name=x"] });
  stop(world, 1);
  wait(world, 120);
  assert.deepEqual(listed(world).slice(0, 2), ["Error InvalidSpec", "Error MemberUnhealthy"]);
  stop(world, 2);
  wait(world, 20);
  assert.deepEqual(listed(world).slice(0, 2), ["Critical QuorumLost", "Error InvalidSpec"]);
  assert.equal(conditionOf(world.cluster, "Degraded")?.reason, "InvalidSpec");
});

test("an election leaves the list and Ready as they were", () => {
  const world = warned();
  stop(world, 2);
  wait(world, 5);
  assert.deepEqual([listed(world), isReady(world)], [["Warning CertificateExpires"], true]);
});

test("each problem has a series, which goes with the problem", async () => {
  const world = warned();
  const registry = new Registry();
  const metrics = new ClusterMetrics(registry);
  const series = async (reported: string[]): Promise<unknown> => {
    world.reported = reported;
    run(world);
    metrics.show(world.cluster, world.cluster.status ?? {});
    const found = await registry.getSingleMetric("quoin_cluster_problem")?.get();
    return found?.values.map(({ labels }) => `${labels["condition"]} ${labels["reason"]}`);
  };
  assert.deepEqual(await series(noSpace), ["Degraded Alarm", "Degraded CertificateExpires"]);
  assert.deepEqual(await series([]), ["Degraded CertificateExpires"]);
});

test("a member's codes replace its texts, and a missing leader is no alarm", () => {
  const codes = { alarms: ["NOSPACE"], closed: false, memoryFull: true };
  assert.deepEqual(pageFacts(codes), codes);
  assert.deepEqual(pageFacts({}), {});
  assert.deepEqual(refusalsInTexts(["etcdserver: no leader"]).alarms, []);
});
