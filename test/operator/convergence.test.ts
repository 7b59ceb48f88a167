// Runs two competing operators under random faults, and checks that the cluster converges.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fittingQuotaBytes } from "../../src/operator/cluster/objects/index.ts";
import { plan, type Step } from "../../src/operator/cluster/plan/index.ts";
import { conditionOf } from "../../src/operator/types/index.ts";
import { harm, votersOf } from "./recovery/losses.ts";
import { playRestore, requestNamed } from "./recovery/restores.ts";
import { after } from "./retire/rig.ts";
import { defaultImage, reconcile, run } from "./story.ts";
import { Refused, World } from "./world.ts";

/** A small seeded generator (xorshift32): the same seed gives the same world. */
function random(seed: number): (n: number) => number {
  let x = seed * 2654435761 + 1 || 1;
  return (n) => {
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    return (x >>> 0) % n;
  };
}

interface Stale {
  readonly step: Step;
  readonly version: string | undefined;
}

/**
 * Two operators both act as leader, and the second uses observations that are some reconciles old.
 * Meanwhile pods die and the user changes the size.
 */
function chaos(seed: number, rounds: number): World {
  const below = random(seed);
  const world = new World("a", { replicas: 1 + below(5), storage: { size: "1Gi" } });
  if (seed % 20 === 0) world.defaultTls = "Operator";
  const stale: Stale[] = [];
  for (let i = 0; i < rounds; i++) {
    const what = below(12);
    if (what === 0) world.edit({ replicas: 1 + below(5) });
    else if (what === 1) world.edit({ etcdOptions: { snapshotCount: 1 + below(9) } });
    else if (what === 2 && world.pods.size > 0) {
      const names = [...world.pods.keys()];
      const pod = world.pods.get(names[below(names.length)] ?? "");
      if (pod) pod.deleting = true;
    } else if (what < 5) remember(world, stale);
    else if (what < 7 && stale.length > 0) actLate(world, stale.shift());
    else if (what < 10) reconcile(world);
    else world.tick();
    assert.ok(world.formed <= 1, `seed ${seed}: ${world.formed} clusters were formed`);
    assert.ok(world.peers.filter((p) => p.learner).length <= 1, `seed ${seed}: two learners`);
  }
  return world;
}

function remember(world: World, stale: Stale[]): void {
  const observed = world.observe();
  const randomNames = { token: world.next("token"), member: `a-${world.next("m")}` };
  const { step } = plan(observed, {
    defaultImage,
    defaultTls: world.defaultTls,
    now: world.now,
    randomNames,
  });
  if (step) stale.push({ step, version: observed.cluster.metadata.resourceVersion });
}

function actLate(world: World, late: Stale | undefined): void {
  try {
    if (late) world.act(late.step, late.version);
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
  }
}

const harms = ["volume-deleted", "volume-gone", "emptied", "ends-with 77", "node-off 900"] as const;

/**
 * The same two operators while disks and nodes are lost, but never the quorum. Dead nodes return
 * late or never. There is no rolling change, since two operators may restart two members at once.
 */
function losses(seed: number, rounds: number): World {
  const below = random(seed);
  const world = new World("a", { replicas: 3 + 2 * below(2), storage: { size: "1Gi" } });
  if (seed % 20 === 0) world.defaultTls = "Operator";
  run(world, [], 400);
  const stale: Stale[] = [];
  for (let i = 0; i < rounds; i++) {
    const what = below(12);
    if (what === 0) harmOne(world, below);
    else if (what < 3) for (const name of [...world.pods.keys()]) maybeReturn(world, name, below);
    else if (what < 5) remember(world, stale);
    else if (what < 7 && stale.length > 0) actLate(world, stale.shift());
    else if (what < 10) reconcile(world);
    else world.tick();
    assert.equal(world.formed, 1, `seed ${seed}`);
    assert.ok(world.hasQuorum(), `seed ${seed}, round ${i}: the operator gave up the quorum`);
  }
  return world;
}

/** Breaks a voter, but only if the quorum survives that and one more restart. */
function harmOne(world: World, below: (n: number) => number): void {
  const voters = world.peers.filter((p) => !p.learner).map((p) => world.nameOf(p));
  const up = voters.filter((name) => world.runs(name) && !world.volumes.get(name)?.deleting);
  if (up.length - 2 <= voters.length / 2) return;
  const [how = "", argument] = (harms[below(harms.length)] ?? "").split(" ");
  harm(world, up[below(up.length)] ?? "", how, argument);
}

function maybeReturn(world: World, member: string, below: (n: number) => number): void {
  if (world.pods.get(member)?.unreachable && below(3) === 0) harm(world, member, "node-on");
}

test("plan() replaces whatever is lost, keeps the quorum and every disk, when two operators act on old views", () => {
  for (let seed = 1; seed <= 120; seed++) {
    const world = losses(seed, 200);
    run(world, [], 800);
    const { status, spec } = world.cluster;
    const told = `seed ${seed}: ${JSON.stringify(status?.conditions)}`;
    if (status?.conditions?.some((c) => c.reason === "TooManyLostVolumes")) continue;
    assert.equal(world.peers.filter((p) => !p.learner).length, spec.replicas, told);
    assert.ok(
      world.peers.every((p) => world.runs(world.nameOf(p))),
      told,
    );
    assert.equal(status?.replacing, undefined, told);
    assert.deepEqual(world.errors, [], told);
  }
});

/**
 * The same two operators while disks hang or are slow, members are lost, and the user changes the
 * storage and the size. A hung volume thaws late or never.
 */
function sickness(seed: number, rounds: number): World {
  const below = random(seed);
  const world = new World("a", { replicas: 1 + 2 * below(3), storage: { size: "1Gi" } });
  world.missingClasses.add("typo");
  run(world, [], 400);
  const stale: Stale[] = [];
  const pick = <T>(...all: T[]): T => all[below(all.length)] as T;
  for (let i = 0; i < rounds; i++) {
    const what = below(40);
    const voters = votersOf(world);
    const able = voters.filter((name) => world.runs(name) && !world.hangs(name));
    const mayFail = able.length === voters.length && voters.length >= 3 && stale.length === 0;
    if (what === 0) {
      // The quota is fixed, since two operators may restart two members at once.
      const storage = { size: pick("1Gi", "500Mi"), storageClassName: pick("x", "y", "typo") };
      world.edit({ storage, etcdOptions: { quotaBackendBytes: 214_748_365 } });
    } else if (what === 1 && below(4) === 0) world.edit({ replicas: pick(1, 3, 5) });
    else if (what === 2 && voters.length >= 3) harm(world, pick(...able), "sick", "DiskSlow");
    else if (what === 3 && mayFail)
      harm(world, pick(...able), pick("sick", "sick", "emptied"), "DiskHung");
    else if (what === 4) harm(world, pick(...world.volumes.keys()), "well");
    else if (what < 8) world.nowMs += 400_000;
    else if (what < 11) remember(world, stale);
    else if (what < 17) actLate(world, stale.shift());
    else if (what < 32) reconcile(world);
    else world.tick();
    assert.ok(world.hasQuorum(), `seed ${seed}, round ${i}: the operator gave up the quorum`);
  }
  return world;
}

test("plan() replaces sick members and changes the storage without losing the quorum, when two operators act on old views", () => {
  let replacedAsSick = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const world = sickness(seed, 400);
    for (const name of world.volumes.keys()) harm(world, name, "well");
    world.edit({ storage: { size: "500Mi", storageClassName: "z" } });
    run(world, [], 1200);
    const { status, spec } = world.cluster;
    const told = `seed ${seed}: ${JSON.stringify(status?.conditions)}`;
    assert.equal(status?.conditions?.find((c) => c.type === "Ready")?.status, "True", told);
    const volumes = [...world.volumes.values()];
    const used = volumes.filter((v) => !v.detached).map((v) => `${v.size} ${v.storageClass}`);
    assert.deepEqual(used, Array(spec.replicas).fill("500Mi z"), told);
    assert.deepEqual([status?.replacing, world.formed], [undefined, 1], told);
    replacedAsSick += volumes.filter((v) => v.lost === "Sick").length;
  }
  assert.ok(replacedAsSick > 10, `${replacedAsSick} sick members were replaced`);
});

test("plan() never forms two clusters and converges when two operators act on old views", () => {
  for (let seed = 1; seed <= 120; seed++) {
    const world = chaos(seed, 150);
    run(world, [], 800);
    const { status, spec } = world.cluster;
    const progressing = status?.conditions?.find((c) => c.type === "Progressing");
    const told = `seed ${seed}: ${JSON.stringify(status?.conditions)}`;
    assert.equal(progressing?.reason, "Stable", told);
    assert.equal(world.peers.filter((p) => !p.learner).length, spec.replicas, told);
    assert.equal(world.sets.size, spec.replicas, told);
    assert.deepEqual(world.errors, [], told);
  }
});

/**
 * The same two operators during a restore. Jobs sometimes fail and pods die. In half of the runs,
 * all pods and volumes are deleted first.
 */
function restores(seed: number, rounds: number): World {
  const below = random(seed);
  const world = new World("a", { replicas: 1 + 2 * below(2), storage: { size: "1Gi" } });
  if (seed % 20 === 0) world.defaultTls = "Operator";
  run(world, [], 400);
  const old = world.cluster.status?.clusterToken ?? "";
  const disks = new Set(seed % 2 === 0 ? [] : [...world.volumes.values()].map((v) => v.uid));
  if (seed % 2 === 0) playRestore(world, "lose-everything", []);
  world.restoreResult = below(4) === 0 ? "HashMismatch" : 1100;
  world.request = requestNamed("r1");
  const stale: Stale[] = [];
  for (let i = 0; i < rounds; i++) {
    const what = below(12);
    if (what === 0 && i < rounds / 2) {
      const seedOf = world.cluster.status?.transition?.seed ?? "";
      const pod = world.pods.get(seedOf);
      if (pod) pod.deleting = true;
    } else if (what === 1 && below(20) === 0) world.request = undefined;
    else if (what < 5) remember(world, stale);
    else if (what < 7 && stale.length > 0) actLate(world, stale.shift());
    else if (what < 10) reconcile(world);
    else world.tick();
    const kept = new Set([...world.volumes.values()].map((v) => v.uid));
    const told = `seed ${seed}, round ${i}`;
    for (const disk of disks) assert.ok(kept.has(disk), `${told}: an old volume was deleted`);
    const { phase } = world.cluster.status?.transition ?? {};
    if (seed % 2 === 1 && (phase === "Restoring" || phase === "Validating" || phase === "Failed")) {
      assert.ok(
        world.hasQuorum(world.incarnation(old)),
        `${told}: the serving cluster was hurt in ${phase}`,
      );
    }
  }
  return world;
}

test("plan() restores beside the serving members, deletes no old volume, and ends with one incarnation, when two operators act on old views", () => {
  const ends = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    const world = restores(seed, 200);
    world.request = undefined;
    run(world, [], 800);
    const { status, spec } = world.cluster;
    const told = `seed ${seed}: ${JSON.stringify(status?.transition)} ${JSON.stringify(status?.conditions)}`;
    const phase = status?.transition?.phase ?? "never asked";
    ends.add(phase);
    assert.ok(["Completed", "Failed", "never asked"].includes(phase), told);
    assert.deepEqual(world.errors, [], told);
    if (phase !== "Completed" && seed % 2 === 0) continue; // Nothing was there, nothing came.
    assert.equal(world.peers.filter((p) => !p.learner).length, spec.replicas, told);
    assert.equal(world.sets.size, spec.replicas, told);
    const tokens = [...world.sets.keys()].map((m) => world.volumes.get(m)?.token);
    assert.deepEqual(new Set(tokens), new Set([status?.clusterToken]), told);
  }
  assert.ok(ends.has("Completed") && ends.has("Failed"), [...ends].join());
});

/**
 * The same two operators form a cluster, empty or from a backup without authentication. Until its
 * seed has a volume with data, the user turns authentication on, and changes the login and the
 * image. Jobs are deleted by hand.
 */
function forming(seed: number, rounds: number): World {
  const below = random(seed);
  const pick = <T>(...all: T[]): T => all[below(all.length)] as T;
  const someAuth = () => ({ enabled: true, ...pick({}, { secretRef: { name: pick("x", "y") } }) });
  const restore = { source: { backupRef: { name: "b1" } } };
  const world = new World("a", {
    replicas: 1 + below(3),
    storage: { size: "1Gi" },
    ...(seed % 2 === 0 && { auth: someAuth() }),
    ...(seed % 3 === 0 && { bootstrap: { restore } }),
  });
  playRestore(world, "backup", ["b1"]);
  world.restoreResult = 1_000_000_100;
  world.oldImage = "quoin:0.16.0";
  if (seed % 20 < 2) world.defaultTls = "Operator";
  const stale: Stale[] = [];
  const isFilled = () => [...world.volumes.values()].some((it) => it.initialCluster !== undefined);
  for (let i = 0; i < rounds; i++) {
    const what = below(24);
    // A step that was decided before an edit counts as taken before it.
    const mayEdit = !isFilled() && !stale.some(({ step }) => step.kind === "patchVolume");
    if (what === 0 && mayEdit) world.edit({ auth: someAuth() });
    else if (what === 1 && mayEdit) world.edit({ version: pick("0.16.0", "1.0.0") });
    else if (what === 2 && mayEdit) world.jobs.clear();
    else if (what < 6) remember(world, stale);
    else if (what < 12) actLate(world, stale.shift());
    else if (what < 19) reconcile(world);
    else world.tick();
    assertProtected(world, `seed ${seed}, round ${i}`);
  }
  return world;
}

function assertProtected(world: World, told: string): void {
  const { spec, status } = world.cluster;
  if (spec.auth?.enabled !== true || world.sets.size === 0) return;
  assert.equal(world.volumes.get(status?.seed ?? "")?.hasAuth, true, `${told}: the seed is open`);
  assert.ok(spec.auth.secretRef ?? status?.tls, `${told}: the operator has no login`);
}

test("plan() starts no member of a new cluster without the authentication that its spec asks for, when two operators act on old views", () => {
  const ends = new Set<string>();
  for (let seed = 1; seed <= 120; seed++) {
    const world = forming(seed, 120);
    run(world, [], 800);
    const told = `seed ${seed}: ${JSON.stringify(world.cluster.status?.conditions)}`;
    assertProtected(world, told);
    const degraded = conditionOf(world.cluster, "Degraded");
    if (world.sets.size > 0) continue;
    assert.equal(degraded?.reason, "AuthBlocked", told);
    ends.add(/spec\.auth\.secretRef|spec\.version/.exec(degraded.message)?.[0] ?? told);
    world.edit({ version: "1.0.0", auth: { enabled: true, secretRef: { name: "x" } } });
    run(world, [], 800);
    assertProtected(world, told);
    assert.equal(votersOf(world).length, world.cluster.spec.replicas, told);
  }
  assert.deepEqual([...ends].sort(), ["spec.auth.secretRef", "spec.version"]);
});

test("plan() lists members without a published name in an --initial-cluster too", () => {
  const world = new World("a", { replicas: 5, storage: { size: "1Gi" } });
  world.unpublished = true;
  run(world);
  const voters = world.peers.filter((p) => !p.learner);
  assert.equal(voters.length, 5);
  assert.ok(voters.every((p) => world.runs(world.nameOf(p))));
});

/**
 * The same two operators while the data grows, nodes fill up and empty, and pods are evicted.
 * Half of the runs are on a Kubernetes that cannot resize pods.
 */
function growth(seed: number, rounds: number): World {
  const below = random(seed);
  const world = new World("a", {
    replicas: 1 + 2 * below(3),
    storage: { size: "1Gi", maxSize: "30Gi" },
  });
  if (seed % 2 === 0) world.resize = "unsupported";
  run(world, [], 400);
  const disks = (): string[] => [...world.volumes.values()].map((it) => it.uid);
  const first = disks();
  const stale: Stale[] = [];
  for (let i = 0; i < rounds; i++) {
    const what = below(40);
    const pod = [...world.pods.values()][below(5)];
    if (what === 0) world.dbSizeBytes += below(300) * 2 ** 20;
    else if (what === 1) world.nodeMemoryMiB = 256 << below(7);
    else if (what === 2 && pod) pod.deleting = true;
    else if (what < 7) remember(world, stale);
    else if (what < 13) actLate(world, stale.shift());
    else if (what < 30) reconcile(world);
    else world.tick();
    assert.deepEqual(disks(), first, `seed ${seed}, round ${i}: a member was replaced`);
  }
  return world;
}

test("plan() keeps memory, volumes and quota ahead of the data, and every member running, when two operators act on old views", () => {
  const ends = new Set<string>();
  for (let seed = 1; seed <= 60; seed++) {
    const world = growth(seed, 400);
    // Each restart may wait for an autoscaler.
    while (after(world, 300).length > 0);
    const { status } = world.cluster;
    const told = `seed ${seed}: ${JSON.stringify(status?.conditions)}`;
    assert.equal(conditionOf(world.cluster, "Ready")?.status, "True", told);
    assert.ok(
      votersOf(world).every((name) => world.runs(name)),
      told,
    );
    const quota = status?.defaultQuotaBytes ?? 0;
    assert.ok(world.dbSizeBytes < quota / 2 || quota === 6 * 2 ** 30, told);
    for (const { size } of world.volumes.values())
      assert.equal(fittingQuotaBytes(size), quota, told);
    const isCovered = (): boolean =>
      [...world.pods.values()].every(
        (it) => (it.memory?.grantedMiB ?? 0) > 224 + (1.5 * world.dbSizeBytes) / 2 ** 20,
      );
    const reason = conditionOf(world.cluster, "Degraded")?.reason;
    assert.ok(isCovered() || reason === "MemoryNotGranted", told);
    ends.add(`${world.resize} ${reason}`);
    world.nodeMemoryMiB = Number.POSITIVE_INFINITY;
    world.edit({});
    run(world, [], 1200);
    assert.ok(isCovered(), told);
    assert.equal(conditionOf(world.cluster, "Degraded")?.status, "False", told);
  }
  assert.equal(ends.size, 4, [...ends].join());
});
