// Two earlier releases make clusters with their own definitions, operator and image. Then today's definitions
// and operator take over, and nothing changes for those clusters. Then their members are upgraded, and those
// of the latest release are rolled back.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, type TestContext, test } from "node:test";
import { firstRelease, latestRelease } from "../rigs/releases.ts";
import { Client } from "../src/client/index.ts";
import { isDegrading, resources, type StatefulSet } from "../src/operator/types/index.ts";
import { upgradeBeforeDefinitions } from "./parts/before-definitions.ts";
import { keepsGrants, losesGrants, startCompanyIssuer, unlistedSpec } from "./parts/grants.ts";
import {
  condition,
  createNamespace,
  deleteNamespace,
  image,
  imageSpecOf,
  installRelease,
  leadingOperator,
  loadRelease,
  MemberDisk,
  on,
  operatorMetrics,
  removeOperator,
  requestCpuByDefault,
  TestCluster,
  until,
  Writers,
} from "./rig/index.ts";

/** The clusters that every release makes, in a namespace of its own. */
function clustersOf(commit: string, namespace: string) {
  const named = (name: string) => new TestCluster(namespace, name);
  const clusters = {
    plain: named("plain"),
    secure: named("tls"),
    auth: named("auth"),
    paused: named("paused"),
  };
  return { commit, namespace, ...clusters, all: Object.values(clusters) };
}
type Release = ReturnType<typeof clustersOf>;

const first = clustersOf(firstRelease, "e2e-upgrade");
const latest = clustersOf(latestRelease, "e2e-upgrade-latest");
const full = new TestCluster(first.namespace, "nearly-full");
const unlisted = new TestCluster(latest.namespace, "unlisted");
const clusters = [...first.all, full, ...latest.all];
const isTooOld = ({ namespace }: TestCluster): boolean => namespace === first.namespace;

const mebibyte = 1 << 20;
/**
 * The data is a fifth of the volume, more than the quota that a new cluster would get. With the log it
 * takes two thirds; the engine may need the rest for a moment to merge its tables.
 */
const volumeMiB = 310;
const dataMiB = 80;
const password = "secret";
const noTls = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } };

/** The image of each release. */
const images = new Map<Release, string>();
const recorded = new Map<TestCluster, Awaited<ReturnType<typeof stateOf>>>();
let issuer: AsyncDisposable | undefined;

before(async () => {
  await Promise.all([
    ...[first, latest].flatMap((release) => [
      loadImageOf(release),
      createNamespace(release.namespace),
    ]),
    removeOperator(),
  ]);
  // The first release requests no CPU. On a busy machine the latest release's members would starve its own.
  await requestCpuByDefault(first.namespace);
  issuer = await startCompanyIssuer();
});
after(async () => {
  await using _issuer = issuer;
  await Promise.all([first, latest].map(({ namespace }) => deleteNamespace(namespace)));
});

async function loadImageOf(release: Release): Promise<void> {
  images.set(release, await loadRelease(release.commit));
}

/** The operator serves only the release's namespace, so today's is the first to see the other's clusters. */
async function install(release: Release): Promise<void> {
  const oldImage = images.get(release) ?? "";
  await installRelease(release.commit, oldImage, release.namespace);
  await leads(oldImage);
}

async function createAll({ plain, secure, auth, paused }: Release): Promise<void> {
  await Promise.all([
    create(plain, 1, { tls: noTls }),
    create(secure, 3),
    create(auth, 1).then(() => enableAuth(auth)),
    create(paused, 1).then(() => pauseWithChangesPending(paused)),
  ]);
}

async function record(release: Release, made: readonly TestCluster[]): Promise<void> {
  for (const cluster of made) {
    await cluster.reaches("Available", "True");
    await cluster.reaches("Degraded", "False");
    const state = await stateOf(cluster);
    for (const pod of state.pods) assert.equal(pod.image, images.get(release));
    recorded.set(cluster, state);
  }
}

test(
  "the first release makes clusters: plain, with TLS, with auth, nearly full and paused",
  on(full, async () => {
    await install(first);
    const sized = { size: `${volumeMiB}Mi`, storageClassName: "sized" };
    await Promise.all([
      createAll(first),
      create(full, 1, { tls: noTls, storage: sized }).then(fillVolume),
    ]);
    await record(first, [...first.all, full]);
  }),
);

test(
  "the latest release makes clusters: plain, with TLS, with auth, paused, and with a ClusterIssuer",
  on(latest.secure, async () => {
    await install(latest);
    await Promise.all([createAll(latest), create(unlisted, 1, unlistedSpec)]);
    await record(latest, [...latest.all, unlisted]);
    for (const cluster of latest.all) assert.ok(recorded.get(cluster)?.podDefaults);
  }),
);

test(
  "today's operator waits for its definitions, and then takes over, while clients write",
  on(latest.secure, async (t) => {
    await using writers = new Writers(await latest.secure.access(), "during/");
    await upgradeBeforeDefinitions(latest.plain);
    await leads(image);
    await isTakenOver(latest.secure);
    await writers.progress(20);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

for (const cluster of clusters) {
  test(
    `cluster ${cluster.namespace}/${cluster.name} is taken over without a restart or an alarm, and warns only of an old image`,
    on(cluster, async (t) => {
      await isTakenOver(cluster);
      const user = cluster.name === "auth" ? [`--user=root:${password}`] : [];
      assert.equal(await cluster.etcdctl(...user, "get", "before"), "before\nkept\n");
      // A member checks its quota when it is written to.
      assert.equal(await cluster.etcdctl(...user, "put", "after", "accepted"), "OK\n");
      assert.equal(await cluster.etcdctl(...user, "alarm", "list"), "");
      assert.deepEqual(await stateOf(cluster), recorded.get(cluster));
      const { problems = [] } = (await cluster.get()).status ?? {};
      assert.deepEqual(
        problems.filter(isDegrading).map((it) => `${it.severity} ${it.reason}`),
        isTooOld(cluster) ? ["Warning ImageTooOld"] : [],
      );

      const free = await freeShare(cluster);
      if (cluster === full) t.diagnostic(`${Math.round(100 * free)} % of the volume are free`);
      const storage = (await cluster.get()).status?.conditions?.find(
        (it) => it.type === "StorageReady",
      );
      assert.ok(storage, "the new operator adds StorageReady");
      if (free > 1 / 5) assert.notEqual(storage.status, "False", storage.message);
    }),
  );
}

test(
  "a ClusterIssuer and load balancers stay with their cluster, which warns, until it is deleted",
  on(unlisted, async () => {
    await isTakenOver(unlisted);
    await keepsGrants(unlisted);
    const { pods, sets } = recorded.get(unlisted) ?? {};
    const now = await stateOf(unlisted);
    assert.deepEqual(
      now.pods.filter(({ uid }) => uid === pods?.[0]?.uid),
      pods,
    );
    assert.deepEqual(
      now.sets.filter(({ uid }) => uid === sets?.[0]?.uid),
      sets,
    );
    await losesGrants(unlisted);
  }),
);

test(
  "the nearly full cluster keeps its quota and gets a warning",
  on(full, async () => {
    assert.equal((await full.get()).status?.defaultQuotaBytes, undefined);
    const selector = `type=Warning,reason=QuotaExceedsVolume,involvedObject.name=${full.name}`;
    await until("the warning", async () => {
      return (await full.kubectl("get", "events", "--field-selector", selector, "-o=name")) !== "";
    });
  }),
);

test(
  "a switch of TLS waits for the upgrade of the first release's member, while clients write",
  on(first.plain, async (t) => {
    const cluster = first.plain;
    await using writers = new Writers(await cluster.access(), "switch/");
    await writers.progress(20);
    await cluster.patch({ tls: { client: { mode: "Operator", allowPlaintext: true } } });
    await cluster.statusReaches("the switch to wait", ({ conditions = [] }) =>
      conditions.some(({ reason }) => reason === "SwitchingTLS"),
    );
    assert.deepEqual((await stateOf(cluster)).pods, recorded.get(cluster)?.pods);
    await cluster.patch({ image: imageSpecOf(image) });
    await cluster.statusReaches("client TLS", ({ tls }) => tls?.client === "Operator");
    await runs(cluster, 1, image);
    await writers.progress(20);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
  }),
);

test(
  "the first release's members are upgraded one at a time, and cannot go back",
  on(first.secure, async (t) => {
    const cluster = first.secure;
    await roll(cluster, image, t);
    const upgraded = await stateOf(cluster);
    await cluster.patch({ image: { tag: "0.15.0" } });
    assert.equal(
      condition(await cluster.reaches("Degraded", "True"), "Ready"),
      "False ImageTooOld",
    );
    await cluster.patch({ image: imageSpecOf(image) });
    await runs(cluster, 3, image);
    assert.deepEqual((await stateOf(cluster)).pods, upgraded.pods);
  }),
);

test(
  "the latest release's members are upgraded, and rolled back",
  on(latest.secure, async (t) => {
    await roll(latest.secure, image, t);
    await roll(latest.secure, images.get(latest) ?? "", t);
  }),
);

/** Gives three members another image while clients write. */
async function roll(cluster: TestCluster, wanted: string, t: TestContext): Promise<void> {
  await using writers = new Writers(await cluster.access(), `${wanted}/`);
  await writers.progress(20);
  await cluster.patch({ image: imageSpecOf(wanted) });
  await runs(cluster, 3, wanted);
  await writers.progress(20);
  t.diagnostic(await writers.stop());
  await writers.assertNothingLost();
}

/** Waits until all members run this image, with their data and without the warning of an old image. */
async function runs(cluster: TestCluster, replicas: number, wanted: string): Promise<void> {
  await cluster.statusReaches(`image ${wanted}`, (it) => it.image === wanted);
  await cluster.settled(replicas);
  await cluster.reaches("Degraded", "False");
  for (const { spec } of await cluster.pods()) assert.equal(spec?.containers[0]?.image, wanted);
  assert.equal(await cluster.etcdctl("get", "before"), "before\nkept\n");
}

async function create(cluster: TestCluster, replicas: number, spec: object = {}): Promise<void> {
  await cluster.apply({ replicas, storage: { size: "1Gi" }, ...spec });
  await cluster.settled(replicas);
  await until(`${cluster.name}: a write`, () => cluster.etcdctl("put", "before", "kept"));
}

/** The cluster has TLS: the first release can log in only by its certificate. */
async function enableAuth(auth: TestCluster): Promise<void> {
  await auth.etcdctl("user", "add", `root:${password}`);
  await auth.etcdctl("auth", "enable");
  await assert.rejects(auth.etcdctl("get", "before"), /permission denied/);
}

async function fillVolume(): Promise<void> {
  const access = await full.access();
  using client = new Client(access);
  for (let i = 0; i < dataMiB; i++) await client.kv.put(`fill-${i}`, randomBytes(mebibyte));
  await until("the member to count its data", async () => {
    const { dbSize } = await client.maintenance.status(access.endpoints[0] ?? "");
    return dbSize >= dataMiB * mebibyte;
  });
}

/** An operator that overlooked the pause would add members and restart the first. */
async function pauseWithChangesPending(paused: TestCluster): Promise<void> {
  await paused.patch({ paused: true, replicas: 3, etcdOptions: { snapshotCount: 5000 } });
  await paused.isPaused();
}

const leads = (wanted: string): Promise<boolean> =>
  until(`an operator of ${wanted} to lead`, async () => {
    return (await leadingOperator()).spec?.containers[0]?.image === wanted;
  });

/**
 * Waits until the new operator has found nothing left to do. Status alone may still be the old operator's,
 * but an operator's metrics show only the conditions that it has computed itself.
 */
async function isTakenOver(cluster: TestCluster): Promise<void> {
  const start = `quoin_cluster_condition{namespace="${cluster.namespace}",name="${cluster.name}",`;
  await until(`${cluster.name}: a pass of the new operator`, async () => {
    const shown = (await operatorMetrics()).split("\n").filter((line) => line.startsWith(start));
    const now = await cluster.get();
    const written = (now.status?.conditions ?? []).map(
      ({ type, status, reason }) =>
        `${start}type="${type}",status="${status}",reason="${reason}"} 1`,
    );
    assert.deepEqual(shown.sort(), written.sort());
    // The paused cluster has changes that wait.
    assert.equal(
      condition(now, "Ready"),
      cluster.name === "paused" ? "False Paused" : "True Serving",
    );
    assert.equal(
      condition(now, "Progressing"),
      cluster.name === "paused" ? "False Paused" : "False Stable",
    );
    for (const { metadata } of await cluster.volumes()) {
      assert.equal(metadata.labels?.["app.kubernetes.io/instance"], undefined);
    }
    return true;
  });
}

/** What the upgrade must not change. Generations and transition times also reveal a change that was undone. */
async function stateOf(cluster: TestCluster) {
  const { status } = await cluster.get();
  const sets = await cluster.owned<StatefulSet>(resources.statefulSets);
  return {
    clusterID: status?.clusterID,
    podDefaults: status?.podDefaults,
    defaultQuotaBytes: status?.defaultQuotaBytes,
    tls: [status?.tls?.client, status?.tls?.peer],
    conditions: (status?.conditions ?? [])
      .filter(({ type }) => type === "Available" || (type === "Degraded" && !isTooOld(cluster)))
      .map((it) => `${it.type} ${it.status} ${it.reason} since ${it.lastTransitionTime}`)
      .sort(),
    sets: sets.map(({ metadata: { uid, generation }, spec }) => ({ uid, generation, spec })),
    pods: (await cluster.pods()).map((pod) => ({
      uid: pod.metadata.uid,
      deleted: pod.metadata.deletionTimestamp,
      image: pod.spec?.containers[0]?.image,
      restarts: pod.status?.containerStatuses?.map((it) => it.restartCount),
    })),
    volumes: (await cluster.volumes()).map(({ metadata: { uid }, spec }) => ({ uid, spec })),
  };
}

/** The free share of the first member's file system, from 0 to 1. */
async function freeShare(cluster: TestCluster): Promise<number> {
  const [pod] = await cluster.pods();
  assert.ok(pod);
  const disk = await MemberDisk.of(pod);
  const [free = 0, all = 1] = (await disk.sh("stat -f -c '%a %b' .")).split(" ").map(Number);
  return free / all;
}
