// Tests which of the user's pod settings reach members and each kind of Job.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import type { SaveOptions } from "../../../src/backup/options.ts";
import { buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import {
  buildInspectJob,
  buildSeedJob,
  buildStatefulSet,
} from "../../../src/operator/cluster/objects/index.ts";
import { withMountWarnings } from "../../../src/operator/cluster/observe/workloads/mounts.ts";
import { reducePod } from "../../../src/operator/cluster/observe/workloads/reduce.ts";
import { plan } from "../../../src/operator/cluster/plan/index.ts";
import {
  type EtcdCluster,
  type EtcdClusterSpec,
  type EtcdClusterStatus,
  type JobSettings,
  type Pod,
  render,
  type V1PodSpec,
} from "../../../src/operator/types/index.ts";
import { playRestore } from "../recovery/restores.ts";
import { defaultImage, reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const base = { replicas: 3, storage: { size: "1Gi" } };

function pods(spec: Partial<EtcdClusterSpec>, job: JobSettings = {}, status?: EtcdClusterStatus) {
  const head = { apiVersion: "quoin.dev/v1alpha1", metadata: { name: "a", namespace: "ns" } };
  const cluster: EtcdCluster = {
    ...head,
    kind: "EtcdCluster",
    spec: { ...base, ...spec },
    status: { tls: { client: "Operator", peer: "Operator" }, ...status },
  };
  const order = { member: "a-x", token: "t", claim: "data-a-x", initialCluster: "" };
  const s3 = { bucket: "b", credentialsSecretRef: { name: "storage" } };
  const restore = { source: { location: { s3, key: "k" } }, job };
  const backup = { clusterRef: { name: "a" }, destination: { s3 }, job };
  const podOf = (it: { spec?: { template: { spec?: V1PodSpec } } }) => it.spec!.template.spec!;
  return {
    member: podOf(buildStatefulSet(cluster, order, "q")),
    seed: podOf(buildSeedJob(cluster, { ...order, source: { kind: "init" } }, "q")),
    inspect: podOf(buildInspectJob(cluster, "a-x", "data-a-x", "q")),
    restore: podOf(buildSeedJob(cluster, { ...order, source: { kind: "restore", restore } }, "q")),
    save: podOf(buildSaveJob({ ...head, kind: "EtcdBackup", spec: backup }, cluster, "q")),
  };
}

const each = <T>(all: Record<string, V1PodSpec>, pick: (pod: V1PodSpec) => T) =>
  Object.fromEntries(Object.entries(all).map(([kind, pod]) => [kind, pick(pod)]));
const names = (items: readonly { name: string }[] = []) => items.map((it) => it.name).join(" ");
const container = (name: string, more = {}) => ({ name, image: "i", ...more });

test("a resource's job wins over spec.job, and that over spec.pod", () => {
  const of = (name: string) => ({ serviceAccountName: name, env: [{ name: "A", value: name }] });
  const all = pods({ pod: of("pod"), job: of("job") }, of("own"));
  const wanted = { member: "pod", seed: "job", inspect: "job", restore: "own", save: "own" };
  assert.deepEqual(
    each(all, (pod) => pod.serviceAccountName),
    wanted,
  );
  const values = (pod: V1PodSpec) => pod.containers[0]?.env?.filter((e) => e.name === "A");
  assert.deepEqual(
    each(all, (pod) =>
      values(pod)
        ?.map((e) => e.value)
        .join(),
    ),
    wanted,
  );
});

test("Jobs on a member's volume keep its user and scheduler, and get no sidecar", () => {
  const of = (runAsUser: number) => ({
    securityContext: { runAsUser },
    schedulerName: `s${runAsUser}`,
  });
  const mounts = { volumeMounts: [{ name: "tls-peer", mountPath: "/peer" }] };
  const added = { containers: [container("side")], initContainers: [container("first", mounts)] };
  const all = pods({ pod: { ...of(1), ...added }, job: of(2) });
  const text = (pod: V1PodSpec) =>
    [pod.securityContext?.runAsUser, pod.schedulerName]
      .concat(names(pod.initContainers), names(pod.containers), names(pod.volumes))
      .join("; ");
  assert.deepEqual(each(all, text), {
    member: "1; s1; first; quoin side; data tls-client tls-peer",
    seed: "1; s1; first; quoin; data tls-peer",
    inspect: "1; s1; first; quoin; data tls-peer",
    restore: "1; s1; first; quoin; data tls-peer",
    save: "2; s2; ; quoin; scratch tls-client",
  });
});

test("security contexts replace single defaults, in backup Jobs too", () => {
  const containerSecurityContext = { capabilities: { add: ["NET_BIND_SERVICE"] } };
  const pod = { securityContext: { runAsUser: 7, runAsGroup: 8 }, containerSecurityContext };
  for (const built of Object.values(pods({ pod }))) {
    assert.deepEqual(built.securityContext, {
      runAsNonRoot: true,
      runAsUser: 7,
      runAsGroup: 8,
      fsGroup: 7,
      fsGroupChangePolicy: "Always",
      seccompProfile: { type: "RuntimeDefault" },
    });
    assert.deepEqual(built.containers[0]?.securityContext, {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"], add: ["NET_BIND_SERVICE"] },
    });
  }
  const assigned = pods({ pod }, {}, { podIds: "Assigned" }).member.securityContext;
  assert.equal(assigned?.fsGroup, undefined);
});

test("only a container without a security context gets the restricted one", () => {
  const containers = [container("a"), container("b", { securityContext: {} })];
  const [, a, b] = pods({ pod: { containers } }).member.containers;
  assert.deepEqual(a?.securityContext?.capabilities, { drop: ["ALL"] });
  assert.deepEqual(b, containers[1]);
});

test("the storage credentials win over the user's envFrom", () => {
  const { save, restore } = pods({}, { envFrom: [{ secretRef: { name: "proxy" } }] });
  for (const { containers } of [save, restore]) {
    const sources = containers[0]?.envFrom?.map((it) => it.secretRef?.name);
    assert.deepEqual(sources, ["proxy", "storage"]);
  }
});

test("etcdctl's variables do not change how a Job connects", () => {
  const env = [
    { name: "ETCDCTL_ENDPOINTS", value: "elsewhere:2379" },
    { name: "ETCDCTL_CACERT", value: "/other/ca.crt" },
    { name: "ETCDCTL_USER", value: "other:password" },
  ];
  const inSecret = { ETCDCTL_CERT: "/other/tls.crt", ETCDCTL_KEY: "/other/tls.key" };
  const tls = { client: "Disabled", peer: "Disabled" } as const;
  const members = [{ name: "a-x", leader: true, learner: false, healthy: true }];
  const status = { tls, members, lineage: "l" };
  const { member, save } = pods({ pod: { env }, job: { env } }, {}, status);
  const { cluster } = new World("a", { ...base, pod: { env } });
  const source = {
    kind: "pull",
    endpoints: ["http://old:2379"],
    bump: 0,
    secret: undefined,
    hasCertificate: false,
  } as const;
  const order = { member: "a-x", token: "t", claim: "data-a-x", source };
  const pull = buildSeedJob({ ...cluster, status }, order, "q").spec!.template.spec!;
  for (const { containers } of [save, pull]) {
    const { args = [], env: given = [], envFrom } = containers[0]!;
    // Kubernetes lets `env` win over `envFrom`.
    const own = Object.fromEntries(given.map(({ name, value = "" }) => [name, value]));
    const variables = { ...(envFrom && inSecret), ...own };
    const line = args.slice(1).map((arg) => arg.replace("$(BACKUP_NAME)", "a"));
    const options = parseOptions(line, variables) as SaveOptions;
    assert.match(`${options.endpoints}`, /^http:..(a-x|old)/);
    assert.deepEqual([options.tls, options.user], [undefined, undefined]);
  }
  assert.deepEqual(member.containers[0]?.env?.slice(-3), env);
});

test("probe timings and the grace period replace single defaults of members", () => {
  const pod = { probes: { liveness: { failureThreshold: 9 } }, terminationGracePeriodSeconds: 90 };
  const { member, seed } = pods({ pod });
  const plain = pods({}).member.containers[0];
  const livenessProbe = { ...plain?.livenessProbe, failureThreshold: 9 };
  assert.deepEqual(member.containers, [{ ...plain, livenessProbe }]);
  assert.equal(member.terminationGracePeriodSeconds, 90);
  assert.equal(seed.terminationGracePeriodSeconds, undefined);
});

test("containers too long for the volume's record stop the plan", () => {
  const containers = [container("a", { args: ["x".repeat(70_000)] })];
  const { problem } = reconcile(new World("a", { ...base, pod: { containers } })).plan;
  assert.equal(problem?.reason, "InvalidSpec");
  assert.match(render(problem.message), /\b65536 bytes.*ConfigMap/);
});

test("a restore in place fails when its Job has been refused for half an hour", () => {
  const world = new World("a", base);
  run(world);
  playRestore(world, "restore", ["r1"]);
  reconcile(world);
  reconcile(world);
  const stepAfter = (
    minutes: number,
    reason: string,
    failed = `filling the volume of seed ${world.cluster.status?.transition?.seed}`,
  ) => {
    const observed = world.observe();
    const conditions = [
      {
        type: "Degraded",
        status: "True",
        reason,
        message: `${failed}: the step has failed\nCause: refused.`,
      },
    ];
    const status = { ...observed.cluster.status, conditions } as unknown as EtcdClusterStatus;
    const now = new Date(Date.parse(world.now) + minutes * 60_000).toISOString();
    const context = { defaultImage, now, randomNames: { token: "t", member: "a-x" } };
    const { step } = plan({ ...observed, cluster: { ...observed.cluster, status } }, context);
    return step?.kind === "latch" ? step.set.transition?.phase : step?.kind;
  };
  assert.equal(stepAfter(29, "StepFailed"), "create");
  assert.equal(stepAfter(31, "MemberUnhealthy"), "create");
  assert.equal(stepAfter(31, "StepFailed", "volume data-a cannot grow"), "create");
  assert.equal(stepAfter(31, "StepFailed"), "Failed");
});

const nowMs = Date.parse("2026-01-01T12:00:00Z");
const waiting = (reason: string) => ({ ready: false, state: { waiting: { reason } } });
function podWith(own: object, init: object, side: object = waiting("PodInitializing")): Pod {
  const status = {
    conditions: [{ type: "PodScheduled", status: "True", lastTransitionTime: "2026-01-01" }],
    initContainerStatuses: [{ name: "first", ...init }],
    containerStatuses: [
      { name: "quoin", ...own },
      { name: "side", ...side },
    ],
  };
  return { metadata: { name: "p" }, status } as unknown as Pod;
}

test("a pod is stuck when another container keeps it from starting or becoming ready", async () => {
  const stuck = (pod: Pod) => reducePod(pod, nowMs).stuck;
  const starting = waiting("PodInitializing");
  const done = { ready: true, state: { terminated: { exitCode: 0 } } };
  const failed = { ready: false, state: { terminated: { exitCode: 2, message: "no file" } } };
  const running = { ready: true, state: { running: {} } };
  assert.equal(stuck(podWith(starting, starting)), undefined);
  assert.equal(stuck(podWith(starting, failed)), "container first: exit code 2: no file");
  assert.equal(
    stuck(podWith(running, done, waiting("ErrImagePull"))),
    "container side: ErrImagePull",
  );
  assert.equal(stuck(podWith(done, done, failed)), undefined);

  const items = [{ type: "Warning", reason: "FailedMount", note: "no such Secret" }] as never[];
  const api = { list: async () => ({ resourceVersion: "1", items }) };
  const told = await withMountWarnings([podWith(starting, starting)], nowMs, { api });
  assert.deepEqual(told.map(stuck), ["FailedMount: no such Secret"]);
});
