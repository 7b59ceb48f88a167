import assert from "node:assert/strict";
import { test } from "node:test";
import { type FairJob, FairQueue, Flow, Group } from "../../../src/server/fair-share/fair-queue.ts";
import { SimRandom } from "../../sim/random.ts";

interface Work extends FairJob {
  readonly flow: Flow;
}

const workOf = (flow: Flow, costMs: number): Work => ({ flow, costMs, next: undefined });
const flowsOf = (count: number, group = new Group()): Flow[] =>
  Array.from({ length: count }, () => new Flow(group));
const takeNext = (queue: FairQueue<Work>): Work => queue.take((queue.head as Work).costMs);

test("in random histories, each job leaves once and in the order of its flow", () => {
  for (let seed = 0; seed < 200; seed++) {
    const random = new SimRandom(`queue/${seed}`);
    const queue = new FairQueue<Work>(random.pick([0, 2]));
    const flows = [1, 3, 12].flatMap((count) => flowsOf(count));
    const model = new Map(flows.map((flow) => [flow, [] as Work[]]));
    const waiting = (flow: Flow): Work[] => model.get(flow) as Work[];
    for (let step = 0; step < 300; step++) {
      const work = workOf(random.pick(flows), random.pick([0.01, 1, 200]));
      const dice = random.below(100);
      if (dice < 40) {
        queue.push(work.flow, work);
        waiting(work.flow).push(work);
      } else if (dice < 50) {
        queue.pushFirst(work.flow, work);
        waiting(work.flow).unshift(work);
      } else if (dice < 60) queue.correct(work.flow, random.between(-50, 50));
      else if (dice < 63) {
        const isChosen = ({ costMs }: Work): boolean => costMs === work.costMs;
        const removed = queue.remove(isChosen);
        for (const flow of flows) {
          const own = removed.filter((it) => it.flow === flow);
          assert.ok(
            waiting(flow)
              .filter(isChosen)
              .every((it, i) => own[i] === it),
          );
          model.set(
            flow,
            waiting(flow).filter((it) => !own.includes(it)),
          );
        }
      } else if (!queue.isEmpty) {
        const taken = takeNext(queue);
        assert.ok(taken === waiting(taken.flow).shift(), `seed ${seed}`);
      }
      assert.equal(
        queue.isEmpty,
        flows.every((flow) => waiting(flow).length === 0),
        `seed ${seed}`,
      );
    }
  }
});

test("groups that always have jobs get equal costs, and so do the flows of each, also if costs show only afterwards", () => {
  for (let seed = 0; seed < 50; seed++) {
    const random = new SimRandom(`shares/${seed}`);
    const queue = new FairQueue<Work>(random.pick([0, 2]));
    const groups = Array.from({ length: random.between(2, 6) }, () =>
      flowsOf(random.between(1, 8)),
    );
    const costs = new Map(groups.flat().map((flow) => [flow, random.pick([0.5, 2, 10])]));
    const served = new Map<Flow, number>();
    for (const flow of groups.flat()) for (let i = 0; i < 2; i++) queue.push(flow, workOf(flow, 1));
    for (let totalMs = 0; totalMs < 20_000;) {
      const { flow } = takeNext(queue);
      const costMs = costs.get(flow) as number;
      queue.correct(flow, costMs - 1);
      queue.push(flow, workOf(flow, 1));
      served.set(flow, (served.get(flow) ?? 0) + costMs);
      totalMs += costMs;
    }
    const spread = (sums: number[]): number => Math.max(...sums) - Math.min(...sums);
    const parts = groups.map((flows) => flows.map((flow) => served.get(flow) ?? 0));
    assert.ok(spread(parts.map((ms) => ms.reduce((a, b) => a + b))) <= 20, `seed ${seed}`);
    for (const ms of parts) assert.ok(spread(ms) <= 20, `seed ${seed}`);
  }
});

test("a cheap job passes the costly jobs of many flows, in their group and in its own", () => {
  for (const isOwnGroup of [false, true]) {
    const queue = new FairQueue<Work>();
    const group = new Group();
    for (const flow of flowsOf(16, group))
      for (let i = 0; i < 10; i++) queue.push(flow, workOf(flow, 200));
    const quiet = new Flow(isOwnGroup ? new Group() : group);
    for (let round = 0; round < 100; round++) {
      takeNext(queue);
      queue.push(quiet, workOf(quiet, 0.02));
      assert.ok(takeNext(queue).flow === quiet, `round ${round}`);
    }
  }
});

test("a new connection for each request does not starve a lasting one", () => {
  const queue = new FairQueue<Work>();
  const group = new Group();
  const lasting = new Flow(group);
  for (const flow of [lasting, ...flowsOf(8, group)]) queue.push(flow, workOf(flow, 1));
  let served = 0;
  for (let i = 0; i < 9000; i++) {
    const flow = takeNext(queue).flow === lasting ? lasting : new Flow(group);
    if (flow === lasting) served++;
    queue.push(flow, workOf(flow, 1));
  }
  assert.ok(served >= 1000 / 5, `${served} of 9000`);
});

test("idle time earns no credit, and time that nobody else wanted is no debt", () => {
  const queue = new FairQueue<Work>();
  const early = new Flow(new Group());
  const late = new Flow(new Group());
  for (let i = 0; i < 1000; i++) queue.serve(early, 1);
  for (let i = 0; i < 20; i++) for (const flow of [early, late]) queue.push(flow, workOf(flow, 1));
  const first = Array.from({ length: 20 }, () => takeNext(queue));
  assert.ok(Math.abs(first.filter(({ flow }) => flow === early).length - 10) <= 1);
});
