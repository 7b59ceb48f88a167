// Tests that the check of an import refuses with advice, and changes nothing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { needsOpenssl, weakAuthority } from "../../../rigs/tls/certificate-recipes.ts";
import { leaf } from "../../../rigs/tls/certificates.ts";
import type { ObserveContext } from "../../../src/operator/cluster/observe/context.ts";
import { isRolling } from "../../../src/operator/cluster/observe/import.ts";
import { observeTls } from "../../../src/operator/cluster/observe/secrets.ts";
import {
  conditionOf,
  type Labels,
  type NetworkPolicy,
  render,
  type StatefulSet,
} from "../../../src/operator/types/index.ts";
import { reconcile, run } from "../story.ts";
import { MixedWorld } from "./mixed-world.ts";

type Harm = (w: MixedWorld) => unknown;

const set =
  (fields: Partial<MixedWorld>): Harm =>
  (w) =>
    Object.assign(w, fields);
const firstPeer =
  (fields: object): Harm =>
  (w) =>
    Object.assign(w.peers[0] ?? {}, fields);
const survey = { reservedKeys: 0, hasV2Keys: false, isCertificateOptional: false, hosts: [] };

const refusals: [RegExp, Harm][] = [
  [/3.4.37\n.*upgrade to etcd 3.5, or .* Snapshot/, set({ oldStatus: { version: "3.4.37" } })],
  [/downgrade to etcd 3.7/, set({ oldStatus: { version: "3.10.0" } })],
  [/NOSPACE\n.*alarm disarm/, set({ oldStatus: { alarms: ["NOSPACE"] } })],
  [/raise spec.storage.size from 1Gi/, set({ oldStatus: { dbSizeBytes: 2 ** 30 } })],
  [/ 191 MiB.*\n.*quotaBackendBytes/, set({ oldStatus: { dbUsedBytes: 2e8 } })],
  [
    /user name is empty.*\n.*spec.auth.secretRef.name/,
    set({ oldCluster: { denied: "user name is empty" } }),
  ],
  [/no quorum.*\n.*\.endpoints\b/, set({ oldCluster: { survey: undefined } })],
  [/v2-copy/, set({ oldCluster: { survey: { ...survey, hasV2Keys: true } } })],
  [
    /v2 keys, which a snapshot.*\n.*enableV2 to true.*v2-copy/,
    (w) => {
      w.ask({ mode: "Snapshot" });
      set({ oldCluster: { survey: { ...survey, hasV2Keys: true } } })(w);
    },
  ],
  [/list networkpolicies/, set({ network: "Forbidden" })],
  [/the 2 keys that begin with/, set({ oldCluster: { survey: { ...survey, reservedKeys: 2 } } })],
  [/ECONNREFUSED\.\n.*peer ports, or /, set({ peerFault: "ECONNREFUSED" })],
  [/is headless/, set({ serviceSpec: { clusterIP: "None" } })],
  [/needs a targetPort/, set({ serviceSpec: { ports: [{ port: 2379, targetPort: "etcd" }] } })],
  [/etcdctl member update old1/, firstPeer({ peerUrl: "http://localhost:2380" })],
  [/spec.tls.peer.mode to Secret/, firstPeer({ peerUrl: "https://etcd-0.x:2380" })],
  [/only one learner/, firstPeer({ learner: true })],
  [
    /etcd-1 .* does not answer/,
    (w) => w.ask({ endpoints: ["http://etcd-0.etcd-headless.ns.svc:2379"] }),
  ],
  [/replace http:..etcd.ns.svc:2379/, (w) => w.ask({ endpoints: ["http://etcd.ns.svc:2379"] })],
  [/spec.tls.client.mode to Secret/, (w) => w.ask({ endpoints: ["https://etcd-0:2379"] })],
  [/tlsSecretRef/, (w) => w.ask({ mode: "Snapshot", endpoints: ["https://etcd-0:2379"] })],
  [/statefulSet to etcd$/, (w) => w.ask({ statefulSet: undefined })],
  [/no StatefulSet ectd/, (w) => w.ask({ statefulSet: "ectd" })],
  [/set spec.replicas to 3 or more/, (w) => w.edit({ replicas: 1 })],
  [/spec.tls.peer.mode to Disabled/, (w) => w.edit({ tls: { peer: { mode: "Operator" } } })],
  [/enableV2 only after/, (w) => w.edit({ etcdOptions: { enableV2: true } })],
  [/ectd does not exist/, (w) => w.edit({ serviceAliases: ["ectd"] })],
];

for (const [advice, harm] of refusals) {
  test(`the check refuses: ${advice.source}`, () => {
    const w = new MixedWorld(3);
    harm(w);
    const before = structuredClone(w.peers);
    run(w);
    const { reason, message = "" } = conditionOf(w.cluster, "Degraded") ?? {};
    assert.match(message, advice);
    assert.deepEqual(
      [reason, w.peers, w.volumes.size, w.cluster.metadata.finalizers],
      ["ImportRefused", before, 0, undefined],
    );
  });
}

for (const mode of ["Join", "Snapshot"] as const) {
  test(`an import in mode ${mode} waits until a policy selects the new members too`, () => {
    const policyFor = (matchLabels: Labels): NetworkPolicy => ({
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { name: "closed" },
      spec: { podSelector: { matchLabels } },
    });
    const w = new MixedWorld(3);
    w.ask({ mode });
    const phaseWith = (...selectors: Labels[]): string | undefined => {
      w.network = { policies: selectors.map(policyFor), oldPods: [{ app: "etcd" }] };
      run(w);
      return w.cluster.status?.import?.phase;
    };
    assert.equal(phaseWith({ app: "etcd" }, { app: "other" }), "Checking");
    assert.match(
      conditionOf(w.cluster, "Degraded")?.message ?? "",
      /closed .*quoin.dev.cluster=a/s,
    );
    assert.notEqual(phaseWith({ app: "etcd" }, { "quoin.dev/cluster": "a" }), "Checking");
  });
}

test("the check refuses a certificate that works only with etcd", needsOpenssl, async () => {
  const w = new MixedWorld(3, { tls: { peer: { mode: "Secret", secretRef: { name: "own" } } } });
  const ca = weakAuthority();
  const { cert, key } = leaf(ca);
  const data = { "tls.crt": btoa(cert), "tls.key": btoa(key), "ca.crt": btoa(ca.cert) };
  w.putSecret({ apiVersion: "v1", kind: "Secret", metadata: { name: "own" }, data });
  run(w);
  // The model observes synchronously, and so without the trial.
  const api = { get: async (_: unknown, __: string, name: string) => w.secrets.get(name) };
  const { tls } = (await observeTls(w.cluster, { api } as ObserveContext))!;
  const observed = { ...w.observe(), tls };
  w.observe = () => observed;
  const { problem } = reconcile(w).plan;
  assert.equal(problem?.reason, "ImportRefused");
  assert.match(render(problem.message), /Secret own.*CN=weak.*1024 bits/s);
});

test("a failed check of the peer ports stays reported until it passes", () => {
  const w = new MixedWorld(3);
  w.peerFault = "ECONNREFUSED";
  run(w);
  w.nowMs += 60_000;
  const plans = [reconcile(w).plan, reconcile(w).plan];
  assert.deepEqual(
    plans.map((plan) => `${plan.step?.kind} ${plan.problem?.reason}`),
    ["delete ImportRefused", "create ImportRefused"],
  );
  w.peerFault = undefined;
  run(w);
  assert.equal(w.cluster.status?.import?.phase, "Following");
});

test("neither the import nor the take-over begins during a rollout of the old pods", () => {
  const w = new MixedWorld(3);
  for (const [phase, next] of [
    ["Checking", "Following"],
    ["Following", "TakingOver"],
  ] as const) {
    w.isRolling = true;
    w.ask({ takeOver: phase === "Following" });
    run(w);
    assert.equal(w.cluster.status?.import?.phase, phase);
    assert.match(
      conditionOf(w.cluster, "Progressing")?.message ?? "",
      /rollout of StatefulSet etcd/,
    );
    w.isRolling = false;
    run(w);
    assert.equal(w.cluster.status?.import?.phase, next);
  }
});

test("a StatefulSet rolls until its controller has no pod left to restart", () => {
  const done = {
    observedGeneration: 2,
    replicas: 3,
    updatedReplicas: 3,
    currentRevision: "b",
    updateRevision: "b",
  };
  const begun = { currentRevision: "a", updatedReplicas: 1 };
  for (const [expected, status, updateStrategy] of [
    [false, {}],
    [true, { observedGeneration: 1 }],
    [true, begun],
    [true, { currentRevision: "a" }],
    // A rollback has the same revision on both sides.
    [true, { updatedReplicas: 2 }],
    [false, begun, { type: "OnDelete" }],
    [true, begun, { rollingUpdate: { partition: 1 } }],
    [false, begun, { rollingUpdate: { partition: 2 } }],
  ] as const) {
    const set: object = {
      metadata: { generation: 2 },
      spec: { updateStrategy },
      status: { ...done, ...status },
    };
    assert.equal(isRolling(set as StatefulSet), expected, JSON.stringify(set));
  }
});

test("another refusal ends when the check of the peer ports begins", () => {
  const w = new MixedWorld(3);
  w.ask({ statefulSet: "ectd" });
  run(w);
  assert.equal(reconcile(w).plan.problem?.reason, "ImportRefused");
  w.ask({ statefulSet: "etcd" });
  const { step, problem } = reconcile(w).plan;
  assert.deepEqual([step?.kind, problem], ["create", undefined]);
});
