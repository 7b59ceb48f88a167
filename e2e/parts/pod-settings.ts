// A running cluster gets the pod settings of a company, and loses them again, while clients write.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Pod } from "../../src/operator/types/index.ts";
import { Backups, image, kubectl, type TestCluster, Writers } from "../rig/index.ts";

const runtimeClassName = "e2e-company";

async function createObjects(namespace: string): Promise<void> {
  const metadata = { name: "company", namespace };
  const core = { apiVersion: "v1", metadata };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "100Mi" } } };
  const items = [
    { ...core, kind: "ServiceAccount" },
    { ...core, kind: "Secret", stringData: { WORD: "from a Secret" } },
    { ...core, kind: "PersistentVolumeClaim", spec: claim },
    {
      apiVersion: "node.k8s.io/v1",
      kind: "RuntimeClass",
      metadata: { name: runtimeClassName },
      handler: "runc",
    },
  ];
  await kubectl(["apply", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}

const base = { replicas: 3, storage: { size: "1Gi" } };

const user = 4242;
const volumeMounts = [{ name: "shared", mountPath: "/shared" }];
const script = (name: string, code: string) => ({
  name,
  image,
  command: ["node", "-e", code],
  volumeMounts,
});
const shared = {
  serviceAccountName: "company",
  runtimeClassName,
  volumes: [{ name: "shared", emptyDir: {} }],
  initContainers: [script("first", "fs.writeFileSync('/shared/note', 'written first')")],
  volumeMounts,
};
const stopsAtOnce = "process.on('SIGTERM', () => process.exit());";
const pod = {
  ...shared,
  securityContext: { runAsUser: user },
  schedulerName: "default-scheduler",
  terminationGracePeriodSeconds: 45,
  probes: { liveness: { failureThreshold: 12 } },
  env: [{ name: "ONE", valueFrom: { secretKeyRef: { name: "company", key: "WORD" } } }],
  envFrom: [{ prefix: "ALL_", secretRef: { name: "company" } }],
  containers: [script("side", `${stopsAtOnce} setInterval(() => {}, 1e6)`)],
};

/** Evaluates an expression in the member's container. */
const inMember = async (cluster: TestCluster, { metadata }: Pod, code: string): Promise<unknown> =>
  JSON.parse(
    await cluster.kubectl(
      "exec",
      metadata.name,
      "-c=quoin",
      "--",
      "node",
      "-p",
      `JSON.stringify(${code})`,
    ),
  );

export async function getsPodSettings(cluster: TestCluster, t: TestContext): Promise<void> {
  await createObjects(cluster.namespace);
  await using writers = new Writers(await cluster.access(), "added/");
  await writers.progress(20);
  await cluster.apply({ ...base, pod, job: shared });
  await cluster.settled(3);
  const pods = await cluster.pods();
  for (const { spec, status } of pods) {
    assert.deepEqual(
      [spec?.serviceAccountName, spec?.runtimeClassName],
      ["company", runtimeClassName],
    );
    assert.equal(spec?.terminationGracePeriodSeconds, 45);
    assert.equal(spec?.containers[0]?.livenessProbe?.failureThreshold, 12);
    const running = status?.containerStatuses?.filter((c) => c.state?.running).map((c) => c.name);
    assert.deepEqual(running, ["quoin", "side"]);
  }
  const seen =
    "[process.getuid(), process.env.ONE, process.env.ALL_WORD, fs.readFileSync('/shared/note', 'utf8')]";
  assert.deepEqual(await inMember(cluster, pods[0]!, seen), [
    user,
    "from a Secret",
    "from a Secret",
    "written first",
  ]);

  const backups = new Backups(cluster.namespace, cluster.name);
  await backups.begin("now", { destination: { pvc: { claimName: "company" } } });
  await backups.succeeded("now");
  const { spec, status } = await backups.pod("now", "Succeeded");
  assert.deepEqual([spec?.serviceAccountName, spec?.securityContext?.runAsUser], ["company", user]);
  assert.equal(status?.initContainerStatuses?.[0]?.state?.terminated?.exitCode, 0);
  t.diagnostic(await writers.stop());
  await writers.assertNothingLost();
}

export async function losesPodSettings(cluster: TestCluster, t: TestContext): Promise<void> {
  t.after(() => kubectl(["delete", "runtimeclass", runtimeClassName, "--ignore-not-found"]));
  const ids = await cluster.memberIds();
  await using writers = new Writers(await cluster.access(), "removed/");
  await cluster.apply({
    ...base,
    pod: { ...pod, initContainers: [script("first", "process.exit(7)")] },
  });
  await cluster.statusShows("the container's name", ({ conditions = [] }) =>
    conditions.some((c) => c.type === "Degraded" && c.message.includes("container first: ")),
  );
  await writers.progress(20);
  const changed = (await cluster.pods()).filter(({ spec }) =>
    spec?.initContainers?.[0]?.command?.includes("process.exit(7)"),
  );
  assert.equal(changed.length, 1);

  await cluster.apply(base);
  await cluster.settled(3);
  for (const { spec } of await cluster.pods())
    assert.equal(spec?.securityContext?.runAsUser, 65532);
  assert.deepEqual(await cluster.memberIds(), ids, "every member has opened its own files");
  t.diagnostic(await writers.stop());
  await writers.assertNothingLost();
}
