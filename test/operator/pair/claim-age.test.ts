// Tests the age of a claim's report, which decides whether new members may serve, when clocks disagree.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClaimTimes } from "../../../src/operator/cluster/claim-times.ts";
import { buildClaimJob } from "../../../src/operator/cluster/objects/index.ts";
import { observeStandaloneJob } from "../../../src/operator/cluster/observe/recovery/look-up.ts";
import { schedule } from "../backup/records.ts";
import { defaultImage, now } from "../story.ts";
import { manifest, Pair } from "./pair.ts";

type Context = Parameters<typeof observeStandaloneJob>[1];

const hour = 3600;
const at = (seconds: number): string => new Date(Date.parse(now) + seconds * 1000).toISOString();

/** The Job's pod has run for 90 s, and ended `age` seconds ago. The other figures say how far each clock is ahead. */
async function observedAge(age: number, { operator = 0, api = 0, node = 0 }): Promise<number> {
  const pair = new Pair();
  pair.apply("ns/a", manifest("ns/a"));
  const { cluster } = pair.site("ns/a");
  const order = { id: "id", token: "token", revision: 1, bump: 0, after: 0 };
  const reader = { storage: schedule().spec.destination };
  const built = buildClaimJob(cluster, order, reader, { defaultImage, now: at(operator) });
  const job = { ...built, metadata: { ...built.metadata, uid: "job", creationTimestamp: at(api) } };
  const state = { terminated: { exitCode: 0, finishedAt: at(node + 90) } };
  const name = built.spec?.template.spec?.containers[0]?.name;
  const pod = {
    metadata: { name: "pod", ownerReferences: [{ uid: "job", controller: true }] },
    status: { phase: "Succeeded", startTime: at(node), containerStatuses: [{ name, state }] },
  };
  const context = {
    api: { get: async () => job, list: async () => ({ items: [pod] }) },
    clock: { wallMs: () => Date.parse(at(operator + 90 + age)) },
  } as unknown as Context;
  return ((await observeStandaloneJob(cluster, context))?.idleMs ?? Number.NaN) / 1000;
}

test("a wrong clock makes no claim look older or newer than it is", async () => {
  for (const clock of ["operator", "api", "node"])
    for (const ahead of [hour, -hour])
      for (const age of [1, 300])
        assert.equal(await observedAge(age, { [clock]: ahead }), age, `${clock} ${ahead}`);
});

test("a claim's wait for a node ends before the read that found its pod without one", async () => {
  const pair = new Pair();
  pair.apply("ns/a", manifest("ns/a"));
  const observed = pair.site("ns/a").observe();
  const order = { id: "id", token: "token", revision: 1, bump: 0, after: 0 };
  const reader = { storage: schedule().spec.destination };
  const built = buildClaimJob(observed.cluster, order, reader, { defaultImage, now });
  const times = new ClaimTimes();
  /** The list of pods takes 5 s. */
  const waitSeenAt = async (seconds: number, uid: string, nodeName?: string) => {
    let wallMs = Date.parse(at(seconds));
    const metadata = { name: "pod", ownerReferences: [{ uid, controller: true }] };
    const api = {
      get: async () => ({ ...built, metadata: { ...built.metadata, uid } }),
      list: async () => {
        wallMs += 5_000;
        return { items: [{ metadata, spec: { nodeName } }] };
      },
    };
    const context = { api, clock: { wallMs: () => wallMs } } as unknown as Context;
    const claimJob = await observeStandaloneJob(observed.cluster, context);
    return times.record({ ...observed, claimJob }, at(seconds + 5)).claimNodeWaitMs;
  };
  assert.equal(await waitSeenAt(10, "job"), 10_000);
  assert.equal(await waitSeenAt(65, "job"), 65_000);
  assert.equal(await waitSeenAt(300, "job", "node"), 65_000);
  assert.equal(await waitSeenAt(310, "next job", "node"), undefined);
});
