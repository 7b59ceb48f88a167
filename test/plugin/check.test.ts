// The rules of `kubectl quoin check` in rarer cases. test/kube/check.test.ts applies their mends.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  labelCluster,
  labelComponent,
  labelZone,
} from "../../src/operator/cluster/objects/index.ts";
import { KubeError, type Resource } from "../../src/operator/runtime/index.ts";
import { type EtcdCluster, render } from "../../src/operator/types/index.ts";
import type { CheckAnswer, CheckFacts } from "../../src/plugin/check/facts.ts";
import { readFacts } from "../../src/plugin/check/read.ts";
import { answer, rules } from "../../src/plugin/check/rules.ts";
import { keptSecrets } from "../../src/plugin/check/secrets.ts";
import type { CommandContext } from "../../src/plugin/context.ts";

const object = (kind: string, name: string, spec: object, status?: object) => ({
  kind,
  metadata: { name, namespace: "shop", generation: 1 },
  spec,
  status,
});

const formed = { clusterID: "1", tls: { client: "Operator", peer: "Operator" } };

const factsOf = (spec: object, status: object = formed, lists: object = {}): CheckFacts =>
  ({
    cluster: object("EtcdCluster", "a", { replicas: 3, storage: { size: "8Gi" }, ...spec }, status),
    schedules: [],
    users: [],
    pods: [],
    networkPolicies: [],
    nodes: [],
    priorityClasses: [],
    admissionPolicies: [],
    admissionBindings: [],
    operators: [],
    gaps: {},
    kubectl: "kubectl --context=east -n shop",
    plugin: "kubectl quoin --context=east -n shop",
    ...lists,
  }) as unknown as CheckFacts;

const answerOf = (name: string, facts: CheckFacts): CheckAnswer =>
  answer(rules.find(([it]) => it === name) ?? assert.fail(name), facts);

/** The result, and the spec of the patch that a user could paste. */
function judged(name: string, facts: CheckFacts): [result: string, spec?: object] {
  const { result, message } = answerOf(name, facts);
  const [, patch] =
    render(message).match(/kubectl --context=east -n shop patch .* -p '(.*)'$/) ?? [];
  return patch === undefined ? [result] : [result, JSON.parse(patch).spec];
}

const s3 = { bucket: "b", credentialsSecretRef: { name: "s3-keys" } };
const schedule = (name: string, spec: object = {}, status?: object) =>
  object("EtcdBackupSchedule", name, { destination: { s3 }, ...spec }, status);
const withSchedules = (...schedules: object[]): CheckFacts => factsOf({}, formed, { schedules });

test("a required spread is no command while it could strand a member", () => {
  const node = (name: string, zone?: string) => ({
    metadata: { name, labels: { [labelZone]: zone } },
  });
  const nodes = [node("x", "x"), node("y", "y"), node("z", "z"), node("bare")];
  const on = (...names: string[]) =>
    factsOf({}, formed, { nodes, pods: names.map((nodeName) => ({ spec: { nodeName } })) });
  for (const facts of [on("x", "x", "y"), on("x", "y", "bare"), on("x", "y"), on()])
    assert.deepEqual(judged("zones", facts), ["failed"]);
  assert.equal(judged("zones", on("x", "y", "z")).length, 2);
  assert.equal(judged("zones", factsOf({}, {}, { nodes })).length, 2, "before the first start");
  assert.deepEqual(judged("placement", on("x", "x", "x")), ["failed"]);
  assert.deepEqual(judged("placement", on()), ["unknown"]);
});

test("TLS fails while the members accept plain text, also if the spec does not say so", () => {
  const source = { mode: "Operator" };
  const withPort = (client: object) =>
    factsOf({}, { ...formed, tlsPorts: { client: { source, ...client } } });
  assert.deepEqual(judged("tls", withPort({ stage: "BothPreferTLS" })), ["failed"]);
  const previous = { stage: "BothPreferTLS", source };
  assert.deepEqual(judged("tls", withPort({ stage: "TLS", previous })), ["failed"]);
  assert.deepEqual(judged("tls", withPort({ stage: "TLS", refusedPlaintext: true })), ["passed"]);
  const plainPeers = factsOf({}, { ...formed, tls: { client: "CertManager", peer: "Disabled" } });
  assert.deepEqual(judged("tls", plainPeers), ["failed", { tls: { peer: source } }]);
  const tls = { client: { ...source, allowPlaintext: true }, peer: source };
  assert.deepEqual(judged("tls", factsOf({}, { clusterID: "1" })), ["failed", { tls }]);
});

test("a mend that deletes something or locks clients out is no command", () => {
  const suspended = schedule("n", { suspend: true, retention: { keepLast: 1 } });
  assert.deepEqual(judged("bucket", withSchedules(suspended)), ["failed"]);
  for (const name of ["compaction", "retention", "auth", "network-policy"])
    assert.deepEqual(judged(name, withSchedules(schedule("n"))), ["failed"], name);
  const side = factsOf({ pair: {} }, formed, { schedules: [schedule("n")] });
  assert.deepEqual(judged("encryption", side), ["failed"], "both sides need one key");
});

test("of several schedules, the one to a bucket needs the archive, and each needs a key", () => {
  const local = schedule("local", { destination: { pvc: { claimName: "c" } }, continuous: {} });
  const inside = schedule("minio", {
    destination: { s3: { endpoint: "http://minio.s3.svc:9000" } },
  });
  assert.deepEqual(judged("bucket", withSchedules(local, inside)), ["failed"]);
  assert.equal(judged("continuous", withSchedules(local, schedule("n")))[0], "failed");
  const encryption = { recipients: ["age1a"] };
  const archive = schedule("z", { continuous: {}, encryption });
  assert.deepEqual(judged("continuous", withSchedules(schedule("n"), archive)), ["passed"]);
  assert.deepEqual(judged("encryption", withSchedules(local, archive)), ["failed", { encryption }]);
});

test("a version that conflicts with the tag fails", () => {
  const spec = { version: "0.16.0", image: { tag: "dev" } };
  const problems = [{ reason: "VersionConflict", severity: "Warning", message: "m" }];
  assert.deepEqual(judged("version", factsOf(spec, { ...formed, problems })), ["failed"]);
});

test("backup-ready names a failing archiver before a missing first backup", () => {
  const failing = { status: "False", observedGeneration: 1 };
  const conditions = [
    { ...failing, type: "BackupReady", reason: "NeverBackedUp", message: "no backup yet" },
    { ...failing, type: "Archiving", reason: "ArchiverFailing", message: "no answer" },
  ];
  const facts = withSchedules(schedule("n", { continuous: {} }, { conditions }));
  const { message } = answerOf("backup-ready", facts);
  assert.match(render(message), /^schedule n: no answer/);
});

test("a standby does not fail for having no members and no backup", () => {
  const waiting = {
    type: "BackupReady",
    status: "False",
    reason: "ClusterNotReady",
    message: "m",
    observedGeneration: 1,
  };
  const status = { standby: {}, afterLoss: { outcome: "Waits", reason: "Standby", message: "m" } };
  const schedules = [schedule("n", {}, { conditions: [waiting] })];
  const standby = factsOf({ auth: { enabled: true } }, status, { schedules });
  const results = ["placement", "backup-ready", "after-loss", "auth"].flatMap((it) =>
    judged(it, standby),
  );
  assert.deepEqual(results, ["unknown", "unknown", "passed", "passed"]);
});

test("the version that is pinned is the one that runs", () => {
  const pinned = (status: object) =>
    judged("version", factsOf({ image: { pullPolicy: "Always" } }, status));
  assert.deepEqual(pinned({ version: "0.16.0", image: "q:0.16.0" }), [
    "failed",
    { version: "0.16.0" },
  ]);
  assert.deepEqual(pinned({ version: "latest", image: "q@sha256:1" }), [
    "failed",
    { image: { digest: "sha256:1" } },
  ]);
  assert.deepEqual(pinned({}), ["failed"]);
});

test("the memory of a growing cluster fits its ceiling", () => {
  const status = { ...formed, podDefaults: 3, defaultQuotaBytes: 1 << 28 };
  const growing = factsOf({ storage: { size: "1Gi", maxSize: "20Gi" } }, status);
  const memory = "9216Mi";
  const resources = { requests: { cpu: "100m", memory }, limits: { memory } };
  assert.deepEqual(judged("memory", growing), ["failed", { resources }]);
});

test("a policy that admits everyone to a port with data limits nothing", () => {
  const withRule = (rule: object) => {
    const policy = object("NetworkPolicy", "p", { podSelector: {}, ingress: [rule] });
    return judged("network-policy", factsOf({}, formed, { networkPolicies: [policy] }))[0];
  };
  for (const ports of [
    undefined,
    [{ port: 2380 }],
    [{ port: "client" }],
    [{ port: 1, endPort: 9000 }],
  ])
    assert.equal(withRule({ ports }), "failed");
  assert.equal(withRule({ ports: [{ port: 2381 }] }), "passed");
  assert.equal(withRule({ from: [{ podSelector: {} }] }), "passed");
  const podSelector = { matchLabels: { "app.kubernetes.io/name": "quoin-operator" } };
  for (const peer of [{ namespaceSelector: {} }, { namespaceSelector: {}, podSelector }])
    assert.equal(withRule({ from: [peer] }), "failed", "any pod can have any label");
  const namespaceSelector = { matchLabels: { team: "a" } };
  assert.equal(withRule({ from: [{ namespaceSelector }] }), "passed");
});

test("a Service's short name or a loopback address is no bucket outside Kubernetes", () => {
  const resultOf = (endpoint: string) =>
    judged("bucket", withSchedules(schedule("n", { destination: { s3: { endpoint } } })))[0];
  const sidecars = ["localhost", "127.0.0.1", "127.1", "0.0.0.0", "[::1]"];
  for (const host of ["minio", "minio.shop", "minio.s3.svc.cluster.local", ...sidecars])
    assert.equal(resultOf(`http://${host}:9000`), "failed", host);
  for (const host of ["s3.example.com", "127.example.com", "192.0.2.1", "[2001:db8::1]"])
    assert.equal(resultOf(`https://${host}`), "passed", host);
});

test("backups are not ready while the status names a problem of their archive", () => {
  const conditions = ["BackupReady", "Archiving"].map((type) => ({
    type,
    status: "True",
    reason: "UpToDate",
    message: "m",
    observedGeneration: 1,
  }));
  const resultOf = (archive: object) =>
    judged("backup-ready", withSchedules(schedule("n", {}, { conditions, archive })))[0];
  assert.equal(resultOf({}), "passed");
  assert.equal(resultOf({ proofProblem: "the HashKV differs" }), "failed");
  assert.equal(resultOf({ gaps: [{ cause: "Missing", from: "a", to: "b" }] }), "failed");
});

const operatorWith = (...flags: string[]) => {
  const template = { spec: { containers: [{ args: ["operator", ...flags] }] } };
  return object("Deployment", "quoin-operator", { template }, { readyReplicas: 1 });
};

test("the allow lists pass only if the cluster's operator is seen to have them on", () => {
  const resultOf = (...operators: object[]) =>
    judged("allow-lists", factsOf({}, formed, { operators }))[0];
  const on = operatorWith("--untrusted-namespaces=true");
  const elsewhere = operatorWith("--untrusted-namespaces=false", "--watch-namespaces=other");
  assert.equal(resultOf(on), "passed");
  assert.equal(resultOf(on, elsewhere), "passed");
  assert.equal(resultOf(on, operatorWith("--untrusted-namespaces=false")), "failed");
  assert.equal(resultOf(), "unknown");
  assert.equal(resultOf(elsewhere), "unknown");
  assert.equal(resultOf(operatorWith()), "unknown", "the default depends on the version");
});

/** Reads the facts of clusters named NAMESPACE/NAME from `objects`. The user may not list `denied`. */
async function read(names: string[], objects: { kind: string }[], denied?: string) {
  const listed: string[] = [];
  const list = async ({ kind }: Resource, { namespace = "all" }: { namespace?: string }) => {
    listed.push(`${kind} in ${namespace}`);
    if (kind === denied) throw new KubeError(403, "Forbidden", "forbidden");
    return { items: objects.filter((it) => it.kind === kind) };
  };
  const clusters = names.map((it) => {
    const [namespace, name] = it.split("/");
    const { cluster } = factsOf({}, { ...formed, observedGeneration: 1 });
    return { ...cluster, metadata: { ...cluster.metadata, namespace, name } } as EtcdCluster;
  });
  const context = { api: { list } } as unknown as CommandContext;
  return { facts: await readFacts(clusters, context), listed };
}

test("a user who may not see the operator gets what the status shows", async () => {
  const operators = [operatorWith("--untrusted-namespaces=false")];
  const [facts = assert.fail()] = (await read(["shop/a"], operators, "Deployment")).facts;
  assert.deepEqual(answerOf("allow-lists", facts), {
    result: "unknown",
    message: "you may not list deployments",
  });
  assert.equal(facts.gaps.status, undefined);
  const { cluster } = factsOf({ clientService: { type: "NodePort" } });
  assert.deepEqual(judged("allow-lists", { ...facts, cluster }), ["failed"], "it has no grant");
});

test("a gap leaves the answers that do not depend on it", () => {
  const sources = ["status", "schedules", "pods", "nodes", "networkPolicies", "operators"];
  const gaps = Object.fromEntries([...sources, "priorityClasses"].map((it) => [it, "gap"]));
  const facts = factsOf({}, formed, { gaps });
  const known = rules.map(([name]) => name).filter((it) => answerOf(it, facts).message !== "gap");
  assert.deepEqual(known, ["replicas", "version", "priority", "compaction", "deletion-protection"]);
  const conditions = [{ type: "Concentrated", status: "True", message: "m" }];
  const withoutPods = (status: object) =>
    judged("placement", factsOf({}, status, { gaps: { pods: "gap" } }));
  assert.deepEqual(withoutPods({ conditions }), ["failed"]);
  assert.deepEqual(withoutPods(formed), ["unknown"]);
});

test("the clusters of a namespace share its lists, and each gets its own objects", async () => {
  const labels = { [labelCluster]: "b", [labelComponent]: "member" };
  const pod = { kind: "Pod", metadata: { name: "b-1", namespace: "shop", labels } };
  const objects = [pod, schedule("n", { clusterRef: { name: "a" } })];
  const { facts, listed } = await read(["shop/a", "shop/b", "web/c"], objects);
  assert.deepEqual(listed, [...new Set(listed)]);
  assert.ok(listed.includes("EtcdBackupSchedule in web"));
  const counts = facts.map(({ schedules, pods }) => [schedules.length, pods.length]);
  assert.deepEqual(counts, [
    [1, 0],
    [0, 1],
    [0, 0],
  ]);
});

test("the Secrets to keep are all that the specs name, and the CA", () => {
  const copy = { destination: { gcs: { credentialsSecretRef: { name: "copy" } } } };
  const pod = {
    env: [{ name: "A", valueFrom: { secretKeyRef: { name: "env", key: "k" } } }],
    volumes: [{ name: "v", secret: { secretName: "volume" } }],
  };
  const user = {
    secretName: "generated",
    authentication: { passwordSecretRef: { name: "password" } },
  };
  const lists = {
    schedules: [schedule("n", { copy }), schedule("m")],
    users: [object("EtcdUser", "u", user)],
  };
  const names = keptSecrets(factsOf({ image: { pullSecrets: ["pull"] }, pod }, formed, lists)).map(
    (it) => it.name,
  );
  assert.deepEqual(names, ["pull", "env", "volume", "s3-keys", "copy", "password", "a-ca"]);
});
