// Deletes and kills the leader, changes options and pauses a cluster under load. No acknowledged
// write may be lost. This cluster has TLS disabled.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Pod, resources, type StatefulSet } from "../../src/operator/types/index.ts";
import {
  condition,
  killProcess,
  on,
  processOf,
  RestartRecord,
  secondsSince,
  TestCluster,
  until,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const cluster = new TestCluster(useNamespace("change"), "ledger");

/** Their times reveal a change that was undone. */
const steadyConditions = async (): Promise<unknown> =>
  (await cluster.get()).status?.conditions
    ?.filter(({ type }) => ["Available", "Degraded", "Ready"].includes(type))
    .map(({ status, lastTransitionTime }) => `${status} ${lastTransitionTime}`);

test(
  "a deleted leader costs no acknowledged write",
  on(cluster, async (t) => {
    const tls = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } };
    await cluster.apply({ replicas: 3, storage: { size: "1Gi" }, tls });
    const { status } = await cluster.settled(3);
    for (const endpoint of status?.endpoints ?? ["none"]) assert.match(endpoint, /^http:/);
    await using writers = new Writers(await cluster.access(), "deleted/");
    await writers.progress(100);
    const leader = await cluster.leader();
    const deleted = performance.now();
    await cluster.kubectl("delete", "pod", leader.metadata.name, "--wait=false");
    await until("the pod to be replaced", async () =>
      (await cluster.pods()).some((pod) => isReplaced(pod, leader)),
    );
    await cluster.settled(3);
    t.diagnostic(`leader deleted to all members healthy: ${secondsSince(deleted)}`);
    await writers.progress(100);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

test(
  "a killed leader is followed by another; no acknowledged write is lost",
  on(cluster, async (t) => {
    await using writers = new Writers(await cluster.access(), "killed/");
    await writers.progress(100);
    const leader = await cluster.leader();
    const term = await cluster.term();
    const pid = processOf(leader, ["quoin", "server"]);
    const before = await steadyConditions();
    const killed = performance.now();
    await killProcess(pid);
    const ms = await writers.nextAccepted(killed);
    t.diagnostic(`leader's kill -9 to the next accepted write: ${Math.round(ms)} ms`);
    await until("a new leader's term", async () => (await cluster.term()) > term);
    await until("its container to start again", async () => {
      const pod = (await cluster.pods()).find((it) => it.metadata.uid === leader.metadata.uid);
      const [container] = pod?.status?.containerStatuses ?? [];
      return (container?.restartCount ?? 0) > restarts(leader);
    });
    await cluster.settled(3);
    // On an overloaded machine a restart may take long enough to be reported.
    const wasBrief = performance.now() - killed < 14_000;
    t.diagnostic(`leader's kill -9 to all members healthy: ${secondsSince(killed)}`);
    if (wasBrief) assert.deepEqual(await steadyConditions(), before);
    await writers.progress(100);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

test(
  "a changed option rolls one member at a time, the leader last",
  on(cluster, async (t) => {
    await using writers = new Writers(await cluster.access(), "rolled/");
    await writers.progress(100);
    const before = await cluster.pods();
    const term = await cluster.term();
    const leader = await cluster.leader();
    await using record = new RestartRecord(cluster);
    const started = performance.now();
    await cluster.patch({ etcdOptions: { snapshotCount: 5000 } });
    await cluster.settled(3);
    const elections = (await cluster.term()) - term;
    t.diagnostic(`3 members rolled: ${secondsSince(started)}; ${elections} election(s)`);
    await writers.progress(100);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();

    const restarted = await record.stop();
    assert.deepEqual(
      [...restarted].sort(),
      before.map((pod) => pod.metadata.name),
    );
    // After an unplanned election, a different member may have been the last leader.
    const order = `in this order: ${restarted.join(", ")}`;
    if (elections === 1) assert.equal(restarted.at(-1), leader.metadata.name, order);
    assert.equal(record.downMax, 1, "never two at a time");
    for (const pod of await cluster.pods()) {
      assert.ok(pod.spec?.containers[0]?.args?.includes("--snapshot-count=5000"));
    }
  }),
);

test(
  "kubectl rollout restart takes one member at a time, and members scaled to 0 come back",
  on(cluster, async (t) => {
    const all = ["statefulset", "-l", `quoin.dev/cluster=${cluster.name}`];
    const before = await cluster.pods();
    await using writers = new Writers(await cluster.access(), "by-hand/");
    await using record = new RestartRecord(cluster);
    await writers.progress(100);
    await cluster.kubectl("rollout", "restart", ...all);
    const areReplaced = async (): Promise<boolean> => {
      const pods = await cluster.pods();
      return before.every((old) => pods.some((pod) => isReplaced(pod, old)));
    };
    await until("three new pods", areReplaced, 180);
    await cluster.settled(3);
    assert.equal((await record.stop()).length, 3);
    assert.equal(record.downMax, 1);
    t.diagnostic(await writers.stop());

    // Paused, since the operator may otherwise undo the change before a pod has ended.
    await cluster.patch({ paused: true });
    await cluster.isPaused();
    await cluster.kubectl("scale", "--replicas=0", ...all);
    await cluster.gone(resources.pods);
    await cluster.patch({ paused: null });
    await cluster.settled(3);
    assert.doesNotMatch(await cluster.kubectl("get", "events"), /quorumRecovery/);
    await until("every acknowledged write", () => writers.assertNothingLost().then(() => true));
  }),
);

test(
  "nothing happens while it is paused; resumed, it goes on",
  on(cluster, async () => {
    const before = await objects();
    await cluster.patch({ paused: true, replicas: 1, etcdOptions: { snapshotCount: 6000 } });
    await cluster.isPaused();
    await until("a quorum", async () => {
      return condition(await cluster.get(), "Available") === "True QuorumHealthy";
    });
    // A paused operator still updates status when a pod is deleted and comes back.
    const [pod] = await cluster.pods();
    await cluster.kubectl("delete", "pod", pod!.metadata.name, "--wait=false");
    await cluster.statusShows("2 ready members", ({ readyReplicas }) => readyReplicas === 2);
    await cluster.statusShows("3 ready members", ({ readyReplicas }) => readyReplicas === 3);
    assert.deepEqual(await objects(), before);
    assert.ok((await cluster.pods()).every((it) => !JSON.stringify(it).includes("=6000")));

    await cluster.patch({ paused: false });
    await cluster.settled(1);
    const [last] = await cluster.pods();
    assert.ok(last?.spec?.containers[0]?.args?.includes("--snapshot-count=6000"));
  }),
);

test(
  "a change to fewer members that fit on no node ends with one member that serves",
  on(cluster, async (t) => {
    await cluster.scale(3);
    await cluster.settled(3);
    const before = (await cluster.pods()).map((pod) => pod.metadata.uid);
    await using writers = new Writers(await cluster.access(), "fewer/");
    await cluster.patch({ replicas: 1, resources: { requests: { cpu: "1000" } } });
    // Degraded has this reason earlier, while the surplus members still leave.
    const { status } = await cluster.statusShows("TemplateFailed", ({ conditions = [] }) =>
      conditions.some((it) => it.type === "Progressing" && it.reason === "TemplateFailed"),
    );
    assert.match(status?.failedTemplate?.message ?? "", /Insufficient cpu/);
    const left = await cluster.pods();
    assert.deepEqual(
      left.map((pod) => before.includes(pod.metadata.uid)),
      [true],
    );
    await writers.progress(100);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

/** The operator's objects with the versions of their specs. */
async function objects(): Promise<string[]> {
  const sets = await cluster.owned<StatefulSet>(resources.statefulSets);
  const volumes = await cluster.volumes();
  return [...sets, ...volumes]
    .map(({ metadata }) => `${metadata.name} ${metadata.uid} ${metadata.generation}`)
    .sort();
}

const isReplaced = (pod: Pod, old: Pod): boolean =>
  pod.metadata.name === old.metadata.name && pod.metadata.uid !== old.metadata.uid;

const restarts = (pod: Pod): number => pod.status?.containerStatuses?.[0]?.restartCount ?? 0;
