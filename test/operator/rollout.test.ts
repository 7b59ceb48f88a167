// Tests rolling changes, including failed ones and those combined with scaling.

import assert from "node:assert/strict";
import { test } from "node:test";
import { controllerRef } from "../../src/operator/types/index.ts";
import { harm } from "./recovery/losses.ts";
import { digestOf, reconcile, run, stepText } from "./story.ts";
import { World } from "./world.ts";

const larger = { resources: { requests: { cpu: "8" } } };

function running(replicas: number, template: "starts" | "fails"): World {
  const world = new World("a", { replicas, storage: { size: "1Gi" } });
  run(world);
  world.badReason = "Unschedulable: Insufficient cpu";
  if (template === "fails") world.badDigests.add(digestOf(world, JSON.stringify(larger)));
  return world;
}

/** Runs the operator to its end, and fails if the quorum is lost after any step. */
function runWithQuorum(world: World): string[] {
  const steps: string[] = [];
  for (let i = 0; i < 120; i++) {
    const { step } = reconcile(world).plan;
    if (step === undefined) world.tick();
    else steps.push(stepText(step));
    assert.ok(world.hasQuorum(), steps.join("\n"));
  }
  return steps;
}

/** "r" for each restart and "x" for each removal. */
const order = (steps: readonly string[]): string =>
  steps.map((s) => (/delete Pod/.test(s) ? "r" : /memberRemove/.test(s) ? "x" : "")).join("");

function degraded(world: World): string {
  const found = world.cluster.status?.conditions?.find((c) => c.type === "Degraded");
  return `${found?.reason}: ${found?.message}`;
}

const shrinks = [3, 4, 5, 6, 7].flatMap((from) =>
  Array.from({ length: from - 1 }, (_, i) => [from, i + 1] as const),
);

test("plan() restarts only the members that stay, and then removes the surplus ones", () => {
  for (const [from, to] of shrinks) {
    const world = running(from, "starts");
    world.edit({ replicas: to, ...larger });
    assert.equal(order(runWithQuorum(world)), "r".repeat(to) + "x".repeat(from - to));
    assert.ok([...world.pods.values()].every((pod) => pod.digest === digestOf(world, "{}")));
    assert.deepEqual(world.errors, []);
  }
});

test("members whose other containers fail still vote, so they restart one at a time", () => {
  for (const template of ["starts", "fails"] as const) {
    const world = running(3, template);
    for (const pod of world.pods.values()) pod.stuck = "container side: CrashLoopBackOff";
    world.edit(larger);
    assert.equal(order(runWithQuorum(world)), template === "starts" ? "rrr" : "r");
  }
});

test("plan() removes the surplus member of two before the other restarts", () => {
  const world = running(2, "starts");
  world.edit({ replicas: 1, ...larger });
  assert.equal(order(run(world)), "xr");
});

for (const when of ["with the change", "after the change"]) {
  test(`plan() keeps the quorum when a template fails and the cluster shrinks ${when}`, () => {
    for (const [from, to] of shrinks) {
      const world = running(from, "fails");
      world.edit(larger);
      const first = when === "after the change" ? runWithQuorum(world) : [];
      world.edit({ replicas: to });
      const retry = to >= 3 ? "r" : "";
      assert.equal(order([...first, ...runWithQuorum(world)]), `r${"x".repeat(from - to)}${retry}`);
      assert.match(degraded(world), to >= 3 ? /^MemberPending/ : /^TemplateFailed.*Insufficient/s);
      assert.doesNotMatch(degraded(world), /delete/);
    }
  });
}

test("plan() holds a failed template through scaling and crashes, until the spec asks for another", () => {
  const world = running(3, "fails");
  world.edit({ replicas: 2, ...larger });
  runWithQuorum(world);
  world.edit({ replicas: 1 });
  assert.equal(order(runWithQuorum(world)), "x");
  const [member = ""] = world.pods.keys();
  harm(world, member, "ends-with", "1");
  assert.deepEqual(run(world), []);
  harm(world, member, "healed");
  world.edit({ resources: { requests: { cpu: "1" } } });
  assert.equal(order(run(world)), "r");
  assert.equal(world.cluster.status?.failedTemplate, undefined);
});

test("plan() restarts no other member when the volume of the waiting one is deleted", () => {
  const world = running(3, "fails");
  world.edit(larger);
  runWithQuorum(world);
  harm(world, world.cluster.status?.failedTemplate?.member ?? "", "volume-gone");
  world.edit({ replicas: 2 });
  assert.equal(order(runWithQuorum(world)), "x");
});

test("plan() does not give a failed template to a running learner that misses its probes", () => {
  const world = running(1, "fails");
  world.edit({ replicas: 3 });
  for (let pass = 0; pass < 50 && world.pods.size < 2; pass++) {
    if (reconcile(world).plan.step === undefined) world.tick();
  }
  world.edit(larger);
  run(world);
  assert.notEqual(world.cluster.status?.failedTemplate, undefined);
  const [learner] = world.peers.filter((it) => it.learner).map((it) => world.nameOf(it));
  assert.ok(learner);

  const observe = world.observe.bind(world);
  world.observe = () => {
    const observed = observe();
    const members = observed.members.map((member) => {
      const { probe: _probe, ...silent } = member;
      return member.name === learner ? silent : member;
    });
    return { ...observed, members };
  };
  const steps = run(world).filter((line) => /^\s*(apply|delete) /.test(line));
  assert.deepEqual(steps, []);
});

test("plan() stops waiting for a restarted member that gets no pod", () => {
  const world = running(3, "starts");
  world.frozen = true;
  world.edit({ replicas: 2, ...larger });
  assert.equal(order(run(world)), "r");
  for (const [name, pod] of world.pods) if (pod.deleting) world.pods.delete(name);
  assert.equal(order(run(world)), "");
  world.nowMs += 181_000;
  assert.equal(order(runWithQuorum(world)), "x");
  assert.match(degraded(world), /^TemplateFailed.*it gets no pod/s);
});

test("plan() offers no recovery for a failed template, and goes on when the member starts", () => {
  const world = running(2, "fails");
  world.edit(larger);
  run(world);
  world.nowMs += 60_000;
  run(world);
  assert.match(degraded(world), /^QuorumLost.*No recovery is offered.*take it back$/s);
  world.edit({ quorumRecovery: { incident: world.cluster.status?.incident?.id ?? "" } });
  assert.deepEqual(run(world), []);
  world.badDigests.clear();
  assert.equal(order(run(world)), "r");
  assert.match(degraded(world), /^AsExpected/);
});

test("plan() does not advise deleting what another cluster owns", () => {
  const world = new World("orders-peer", { replicas: 1, storage: { size: "1Gi" } });
  world.defaultTls = "Operator";
  const owner = controllerRef({ ...world.cluster, metadata: { name: "orders", uid: "other" } });
  const metadata = { name: "orders-peer-ca", ownerReferences: [owner] };
  world.putSecret({ apiVersion: "v1", kind: "Secret", metadata });
  run(world);
  assert.match(degraded(world), /^NameConflict: .*EtcdCluster orders .*choose another name/s);
  assert.doesNotMatch(degraded(world), /delete/);
});

test("plan() lets a cluster of one be drained on request, and keeps the budget while it has more members", () => {
  const world = running(1, "starts");
  assert.equal(world.budget?.spec?.minAvailable, 1);
  world.edit({ allowSingleMemberDrain: true });
  assert.deepEqual(run(world), ["  apply PodDisruptionBudget a minAvailable=0"]);
  world.edit({ replicas: 2 });
  assert.match(run(world).join(), /minAvailable=2.*memberAdd/);
  world.edit({ replicas: 1 });
  assert.match(run(world).join(), /memberRemove.*minAvailable=0/);
});

test("plan() gives a corrected template to an only member whose pod is refused", () => {
  const world = running(1, "starts");
  world.frozen = true;
  world.edit(larger);
  run(world);
  world.pods.clear();
  world.edit({ resources: {} });
  world.nowMs += 60_000;
  assert.match(run(world).join(), /apply StatefulSet/);
});

test("plan() lets a refused consent lapse when the failed change is corrected", () => {
  for (const replicas of [1, 2]) {
    const world = running(replicas, "fails");
    world.edit(larger);
    run(world);
    world.nowMs += 60_000;
    run(world);
    assert.match(degraded(world), /No recovery is offered.*take it back$/s);
    const { incident } = world.cluster.status ?? {};
    assert.ok(incident);
    // The model's ids repeat.
    world.setStatus({ ...world.cluster.status, incident: { ...incident, id: "first" } });
    world.edit({ quorumRecovery: { incident: "first" } });
    run(world);
    world.edit({ resources: {} });
    assert.equal(order(run(world)), "r".repeat(replicas));
    assert.equal(world.cluster.status?.transition, undefined);
  }
});

test("plan() does not grow the quota while another change may still fail", () => {
  const world = running(3, "fails");
  world.edit({ replicas: 2, ...larger, storage: { size: "2Gi" } });
  assert.equal(order(runWithQuorum(world)), "rx");
  assert.equal(world.cluster.status?.defaultQuotaBytes, 214_748_365);
});

test("plan() does not keep the member whose volume is being deleted when the cluster shrinks", () => {
  const world = running(3, "starts");
  world.edit({ replicas: 1, repair: { automatic: false } });
  harm(world, "leader", "volume-deleted");
  runWithQuorum(world);
  assert.deepEqual(
    [...world.volumes.values()].map((v) => v.deleting),
    [false],
  );
});
