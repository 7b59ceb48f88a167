/** Problems that no model reaches. Each is put into an observation by hand, and `run` checks its message. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Observed, ObservedMember } from "../../../src/operator/cluster/observe/types.ts";
import { describeProblems, problemsOf } from "../../../src/plugin/status/problems.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

type Change = (observed: Observed) => Observed;

const newWorld = (): World => new World("a", { replicas: 3, storage: { size: "1Gi" } });

function serving(): World {
  const world = newWorld();
  run(world);
  return world;
}

function shownWith(world: World, change: Change): string {
  const observe = world.observe.bind(world);
  world.observe = () => change(observe());
  run(world);
  return describeProblems(problemsOf(world.cluster, []));
}

const ofMembers =
  (change: (member: ObservedMember) => ObservedMember): Change =>
  (observed) => ({ ...observed, members: observed.members.map(change) });

const withLive =
  (change: (live: NonNullable<Observed["live"]>) => NonNullable<Observed["live"]>): Change =>
  (observed) => ({ ...observed, ...(observed.live && { live: change(observed.live) }) });

test("SeedJobFailed offers the log and another try", () => {
  const fail = ofMembers((member) => {
    if (member.job === undefined) return member;
    const { report: _, ...job } = member.job;
    return { ...member, job: { ...job, state: "failed" } };
  });
  assert.match(shownWith(newWorld(), fail), /SeedJobFailed: .*\n.* logs .*\n.*delete Job/);
});

test("UnknownLearner offers to remove the learner, or to promote it", () => {
  const learner = { id: "f1", name: "", peerUrl: "http://other:2380", learner: true };
  const add = withLive((live) => ({ ...live, peers: [...live.peers, learner] }));
  assert.match(shownWith(serving(), add), /UnknownLearner: .*\n.*remove member f1 .*\n.*promote/);
});

test("ClusterIDMismatch names the cluster that answers", () => {
  const other = withLive((live) => ({ ...live, clusterId: "f00" }));
  assert.match(shownWith(serving(), other), /ClusterIDMismatch: .*cluster f00.*\n +- /);
});

test("OutOfMemory names the field to raise", () => {
  const world = serving();
  const kill = ofMembers((it) =>
    it.pod ? { ...it, pod: { ...it.pod, oomKilledAt: world.now } } : it,
  );
  assert.match(shownWith(world, kill), /OutOfMemory: .*\n.*spec.resources/);
});
