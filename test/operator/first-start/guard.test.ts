// Tests what a new cluster starts with, and what stops it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { conditionOf, type EtcdBackupSchedule } from "../../../src/operator/types/index.ts";
import { failure } from "../backup/records.ts";
import { defaultImage, reconcile } from "../story.ts";
import { argsOf, at, containerOf, headOf, Site, stored } from "./site.ts";

const old = stored("x", 5);
const newest = stored("x", 9);
const startEmpty = { ifNoBackup: "StartEmpty" } as const;
const encryption = { identitySecretRef: { name: "keys" } };
const byKey = (prefix: string, key: string) => ({ source: { location: { ...at(prefix), key } } });

/** Manifests that would pass over `newest`, and what they would start with. */
const leftovers = {
  "no bootstrap": [undefined, "empty"],
  "an empty location": [{ source: { location: at("typo") }, ...startEmpty }, "empty"],
  "an old location": [{ source: { location: at("old") } }, "x 5"],
  "a key": [byKey("new", old.key), "x 5"],
  "a snapshot of etcd": [{ ...byKey("old", "etcd.db"), skipHashCheck: true }, "file"],
} as const;

for (const [name, [restore, chosen]] of Object.entries(leftovers)) {
  const site = (): Site => new Site(restore, { old: [old], new: [newest, old] }).scheduled("new");

  test(`with ${name}, the cluster waits, and the patch brings the newest state`, async () => {
    const world = site();
    assert.equal(await world.outcome(), "EarlierDataFound");
    const problems = world.cluster.status?.problems?.map((it) => it.severity);
    assert.deepEqual(problems, ["Error"]);
    assert.equal(await world.paste(/ patch /), "x 9");
    assert.deepEqual(world.surveys.observe(0), []);
  });

  test(`with ${name}, the consent lets the cluster go on, and is not asked again`, async () => {
    const world = site();
    await world.outcome();
    assert.equal(await world.paste(/ annotate /), chosen);
    world.consent = "";
    world.nowMs += 86_400_000;
    assert.equal(await world.outcome(), chosen);
  });
}

test("a consent in Git acts for no other state, start or site, and is reported", async () => {
  const first = new Site(undefined, { p: [old] }).scheduled("p");
  await first.outcome();
  await first.paste(/ annotate /);
  const next = [
    new Site(undefined, { p: [old] }),
    new Site(undefined, { p: [newest] }),
    new Site(undefined, { p: [stored("y", 5)] }),
    new Site(byKey("p", "etcd.db"), { p: [old] }),
    new Site(undefined, { p: [old] }, "there"),
  ];
  for (const [index, world] of next.entries()) {
    world.consent = first.consent;
    assert.equal(await world.scheduled("p").outcome(), index ? "EarlierDataFound" : "empty");
    assert.equal(world.message.includes(`"${first.consent}"`), index > 0);
  }
});

test("the cluster's UID gives up data and skips a storage, but declares no site lost", async () => {
  for (const [site, expected] of [
    ["here", "x 5"],
    ["there", "DataOfOtherSite"],
  ]) {
    const world = new Site(byKey("p", old.key), { p: [newest, old] }, site);
    world.answers.set("broken", failure("AccessDenied"));
    world.consent = world.cluster.metadata.uid ?? "";
    assert.equal(await world.scheduled("p").scheduled("broken").outcome(), expected);
  }
});

test("a cluster without a schedule runs no survey", async () => {
  for (const [restore, expected] of [
    [undefined, "empty"],
    [{ source: { location: at("p") } }, "x 9"],
  ] as const) {
    const world = new Site(restore, { p: [newest] });
    assert.deepEqual([await world.outcome(), world.surveys.created], [expected, []]);
  }
});

test("a schedule counts until the seed is filled, and is only a problem afterwards", async () => {
  const outcomes = new Set<string>();
  for (let steps = 0; steps < 12; steps++) {
    const world = new Site(undefined, { p: [newest] });
    await world.outcome(steps);
    const hasStarted = [...world.volumes.values()].some((it) => it.initialCluster);
    const outcome = await world.scheduled("p").outcome();
    assert.equal(outcome, hasStarted ? "empty, EarlierDataFound" : "EarlierDataFound");
    outcomes.add(outcome);
  }
  assert.equal(outcomes.size, 2);
});

test("a later schedule finds newer data after a start from an old location", async () => {
  const world = new Site({ source: { location: at("old") } }, { old: [old], new: [newest] });
  await world.outcome();
  assert.equal(await world.scheduled("old").outcome(), "x 5");
  assert.equal(await world.scheduled("new").outcome(), "x 5, EarlierDataFound");
  assert.match(
    world.message,
    /kubectl quoin -n ns restore a --storage=\S+x-9.db --in-place --wait$/m,
  );
});

test("an unreadable storage stops the cluster until it is read or skipped", async () => {
  for (const answer of [failure("AccessDenied"), 'secret "s3" not found']) {
    const unread = (): Site => {
      const world = new Site(undefined).scheduled("p");
      world.answers.set("p", answer);
      return world;
    };
    const mended = unread();
    const skipped = unread();
    const next = unread();
    assert.equal(await mended.outcome(), "SearchStuck");
    mended.answers.clear();
    mended.nowMs += 20_000;
    assert.equal(await mended.outcome(), "empty");
    await skipped.outcome();
    assert.equal(await skipped.paste(/ annotate /), "empty");
    assert.deepEqual(skipped.cluster.status?.problems ?? [], []);
    next.next("another token");
    next.consent = skipped.consent;
    assert.equal(await next.outcome(), "SearchStuck");
  }
});

test("an old survey lets no cluster start", async () => {
  for (const jumpMs of [600_000, -600_000]) {
    const world = new Site(undefined).scheduled("p");
    world.frozen = true;
    await world.outcome();
    world.surveys.tick(world.nowMs);
    await world.outcome();
    assert.equal(world.cluster.status?.guard?.surveys?.length, 1);
    world.frozen = false;
    world.tick();
    world.nowMs += jumpMs;
    world.backups["p"] = [newest];
    assert.equal(await world.outcome(), "EarlierDataFound");
  }
});

test("a stop stays in status while a slow survey is repeated", async () => {
  const world = new Site(undefined, { p: [newest] }).scheduled("p");
  await world.outcome();
  world.answers.set("p", undefined);
  world.nowMs += 300_000;
  assert.equal(await world.outcome(), "EarlierDataFound");
  assert.equal(await world.paste(/ annotate /), "SearchingStorage");
  world.answers.clear();
  assert.equal(await world.outcome(), "empty");
});

test("a state that arrives after the lookup is taken without a person", async () => {
  for (const restore of [{}, startEmpty, { source: { location: at("p") } }]) {
    const world = new Site(restore, { p: restore === startEmpty ? [] : [old] }).scheduled("p");
    while (world.lookUps.length === 0) await world.outcome(1);
    world.backups["p"] = [newest, old];
    assert.deepEqual([await world.outcome(), world.lookUps.length], ["x 9", 2]);
  }
});

test("a state that no lookup finds is asked about after one repetition", async () => {
  const world = new Site({}, { p: [old] }).scheduled("p");
  world.answers.set("p", [headOf(newest)]);
  assert.deepEqual([await world.outcome(), world.lookUps.length], ["EarlierDataFound", 2]);
});

test("a newer backup that is not verified can be named", async () => {
  const world = new Site({}, { p: [old, newest] }).scheduled("p");
  world.answers.set("p", [headOf(newest, { isUnverified: true })]);
  assert.equal(await world.outcome(), "EarlierDataFound");
  assert.equal(await world.paste(/ patch /), "x 9");
});

test("a seed's Job runs again if its report is lost", async () => {
  const world = new Site(byKey("p", newest.key), { p: [newest] }).scheduled("p");
  world.answers.set("p", undefined);
  assert.equal(await world.outcome(), "SearchingStorage");
  for (const job of world.jobs.values()) delete job.report;
  world.answers.clear();
  assert.deepEqual([await world.outcome(), world.seedJobs.length], ["x 9", 2]);
});

test("a seed's Job that always loses its report stops the cluster until it is deleted", async () => {
  const world = new Site(byKey("p", newest.key), { p: [newest] });
  await world.outcome(0);
  for (let turn = 0; turn < 80; turn++) {
    if (reconcile(world).plan.step === undefined) world.tick();
    for (const job of world.jobs.values()) delete job.report;
  }
  assert.deepEqual([world.seedJobs.length, await world.outcome()], [4, "SeedJobFailed"]);
  assert.match(world.message, /delete Job a-\S*init/);
  world.jobs.clear();
  assert.equal(await world.outcome(), "x 9");
});

test("without a source, the schedule gives the storage, the keys and the job", async () => {
  const resources = { limits: { memory: "99Mi" } };
  const job = { serviceAccountName: "backup", resources };
  const given = { encryption: { identitySecretRef: { name: "own" } } };
  for (const [restore, secret] of [
    [{}, "keys"],
    [{ source: { location: at("p") } }, "keys"],
    [byKey("p", newest.key), "keys"],
    [given, "own"],
  ] as const) {
    const destination = { s3: { ...at("p").s3, credentialsSecretRef: { name: "s3" } } };
    const world = new Site(restore, { p: [newest] });
    assert.equal(await world.scheduled("p", { destination, encryption, job }).outcome(), "x 9");
    for (const made of [...world.lookUps, ...world.seedJobs]) {
      const pod = made.spec?.template.spec;
      assert.equal(pod?.serviceAccountName, "backup");
      assert.ok(pod.volumes?.some((it) => it.secret?.secretName === secret));
      assert.equal(containerOf(made)?.envFrom?.[0]?.secretRef?.name, "s3");
      const hasLimit = containerOf(made)?.resources?.limits?.["memory"] === "99Mi";
      assert.equal(hasLimit, world.lookUps.includes(made));
    }
  }
});

test("a survey runs like a backup, in the operator's image and without a key", async () => {
  const job = { serviceAccountName: "backup", imagePullSecrets: [{ name: "registry" }] };
  const world = new Site({}, { p: [newest] }).scheduled("p", { encryption, job });
  world.edit({ image: { repository: "pinned" } });
  world.scheduled("p", { suspend: true });
  assert.equal(await world.outcome(), "x 9");
  const [survey, second] = world.surveys.created;
  const { metadata, spec } = survey?.spec?.template ?? {};
  assert.deepEqual(
    [second, containerOf(survey)?.image, spec?.serviceAccountName, spec?.imagePullSecrets],
    [undefined, defaultImage, "backup", job.imagePullSecrets],
  );
  assert.equal(metadata?.labels?.["quoin.dev/backup-of"], "a");
  assert.doesNotMatch(JSON.stringify(spec), /identity/);
  assert.deepEqual(containerOf(survey)?.env, [{ name: "BACKUP_SITE", value: "here" }]);
  assert.ok(argsOf(survey).includes(`--survey=${world.cluster.status?.lineage} `));
  assert.equal(parseOptions(containerOf(survey)?.args?.slice(1) ?? [], {}).kind, "newest");
});

test("with one folder, the download does not wait for the survey", async () => {
  const world = new Site({}, { p: [newest] }).scheduled("p");
  world.answers.set("p", undefined);
  assert.deepEqual([await world.outcome(), world.seedJobs.length], ["SearchingStorage", 1]);
  world.nowMs += 360_000;
  assert.equal(await world.outcome(), "SearchingStorage");
  world.nowMs += 120_000;
  await world.outcome();
  world.nowMs += 600_000;
  assert.equal(await world.outcome(), "NoProgress");
});

test("without a schedule, the cluster waits and names the sync wave", async () => {
  const world = new Site(startEmpty);
  world.cluster = {
    ...world.cluster,
    metadata: { ...world.cluster.metadata, creationTimestamp: world.now },
  };
  await world.outcome();
  assert.equal(conditionOf(world.cluster, "Degraded")?.status, "False");
  assert.match(world.message, /sync wave/);
  world.nowMs += 30_000;
  assert.equal(await world.outcome(), "RestoreSourceMissing");
  assert.match(world.message, /sync wave/);
  assert.equal(await world.scheduled("p").outcome(), "empty");
});

test("the newest state of all folders is taken, from one that can be restored", async () => {
  const world = new Site({}, { a: [old], b: [newest], c: [newest], d: [newest] });
  world.scheduled("a", { encryption }).scheduled("b", { encryption: { recipients: ["age1"] } });
  world.scheduled("c").scheduled("d", { suspend: true });
  world.answers.set("c", [headOf(newest, { isUnverified: true })]);
  assert.equal(await world.outcome(), "x 9");
  assert.match(world.cluster.status?.firstStart?.data?.uri ?? "", /^s3:..b.d\//);
});

test("between unrelated clusters, one command chooses either", async () => {
  for (const [prefix, expected] of [
    ["a", "x 9"],
    ["b", "y 3"],
  ]) {
    const world = new Site({}, { a: [newest], b: [stored("y", 3)] }).scheduled("a").scheduled("b");
    assert.deepEqual([await world.outcome(), world.volumes.size], ["EarlierDataFound", 0]);
    assert.equal(await world.paste(new RegExp(`from s3://b/${prefix}/`)), expected);
  }
});

test("StartEmpty needs every folder empty, and a bucket among them", async () => {
  const volume = { destination: { pvc: { claimName: "c" } } };
  const world = new Site(startEmpty).scheduled("volume", volume);
  assert.deepEqual([await world.outcome(), world.volumes.size], ["RestoreSourceMissing", 0]);
  assert.equal(await world.scheduled("p").outcome(), "empty");
  const filled = new Site(startEmpty, { volume: [newest] }).scheduled("p");
  assert.equal(await filled.scheduled("volume", volume).outcome(), "x 9");
  assert.equal(await new Site(undefined).scheduled("volume", volume).outcome(), "empty");
});

test("StartEmpty waits if any bucket keeps deleted backups", async () => {
  for (const prefix of ["a", "b", "c"]) {
    const world = new Site(startEmpty).scheduled("a").scheduled("b").scheduled("c");
    world.lookUpReports.set(prefix, failure("NoVerifiedBackup"));
    assert.deepEqual([await world.outcome(), world.volumes.size], ["RestoreSourceMissing", 0]);
    world.lookUpReports.clear();
    world.schedules = world.schedules.filter((it) => it.metadata.name !== prefix);
    assert.equal(await world.outcome(), "empty");
  }
});

test("a target is looked up in the folder whose log reaches it", async () => {
  const latest = stored("x", 12);
  for (const [source, prefix] of [
    [{ targetRevision: 4 }, "old"],
    [{ targetTime: stored("x", 4).startTime }, "old"],
    [{ targetTime: stored("x", 7).startTime }, "new"],
    [{ targetRevision: 10 }, "new"],
  ] as const) {
    const world = new Site({ source }, { daily: [latest], new: [newest], old: [old] });
    world.scheduled("daily").scheduled("new").scheduled("old", { suspend: true });
    world.answers.set("new", [headOf(newest, { history: "h2" })]);
    world.answers.set("old", [headOf(old, { history: "h1" })]);
    await world.outcome();
    assert.ok(argsOf(world.lookUps[0]).includes(`--s3-prefix=${prefix}`), JSON.stringify(source));
  }
});

test("an edit of the schedule before the seed is filled leaves nothing latched", async () => {
  for (const first of [[], [old]]) {
    const world = new Site(startEmpty, { typo: first, p: [newest] }).scheduled("typo");
    while (world.jobs.size === 0) await world.outcome(1);
    world.schedules = [];
    assert.equal(await world.scheduled("p").outcome(), "x 9");
    assert.equal(world.cluster.status?.startedEmpty, undefined);
  }
});

test("another site's data is not downloaded before a consent, unless its log is silent", async () => {
  const foreign = stored("x", 9, "there");
  for (const restore of [{}, { source: { location: at("p") } }])
    for (const activity of [undefined, "Growing", "Silent"] as const) {
      const world = new Site(restore, { p: [foreign] });
      if (restore.source === undefined) world.scheduled("p");
      world.answers.set("p", [headOf(foreign, activity && { history: "h", activity })]);
      if (activity !== "Silent") {
        assert.deepEqual([await world.outcome(), world.volumes.size], ["DataOfOtherSite", 0]);
        await world.paste(/ annotate /);
      }
      assert.equal(await world.outcome(), "x 9");
      const { firstStart, transition } = world.cluster.status ?? {};
      assert.equal(firstStart?.data?.site, activity === "Silent" ? "Silent" : "Lost");
      assert.equal(transition?.message?.includes("another Kubernetes"), activity === "Silent");
    }
});

test("a consent stays valid while the other site's log grows, and only for this cluster", async () => {
  for (const restore of [undefined, {}]) {
    const growing = (): Site => {
      const world = new Site(restore, { p: [stored("x", 1, "there")] }).scheduled("p");
      let revision = 1;
      world.surveys.answer = () => {
        world.backups["p"]?.unshift(stored("x", ++revision, "there"));
        const head = headOf(stored("x", ++revision, "there"));
        return [{ ...head, history: "h", activity: "Growing" }];
      };
      return world;
    };
    const world = growing();
    const reason = await world.outcome();
    const [, offered = ""] = /start-consent=(\S+)/.exec(world.message) ?? [];
    world.nowMs += 600_000;
    assert.equal(await world.outcome(), reason);
    world.consent = offered;
    // A repeated lookup would find less than the survey, for ever.
    world.backups["p"]?.unshift(stored("x", 5, "there"));
    assert.match(await world.outcome(), restore ? /^x 5$/ : /^empty$/);
    const next = growing();
    next.next("another token");
    next.consent = offered;
    assert.equal(await next.outcome(), reason);
  }
});

test("a site that has changed since the base, and another name, need no consent", async () => {
  const base = stored("x", 9, "before");
  const rotated = new Site({}, { p: [base] }).scheduled("p");
  rotated.answers.set("p", [headOf(base, { history: "h", site: "here" })]);
  assert.equal(await rotated.outcome(), "x 9");
  const location = { ...at("p"), cluster: "prod/a" };
  const clone = new Site({ source: { location } }, { p: [{ ...base, key: "prod/a/1.db" }] });
  assert.deepEqual([await clone.outcome(), clone.surveys.created], ["x 9", []]);
});

test("data without a site is restored with a warning", async () => {
  const world = new Site({}, { p: [stored("x", 9, null)] }).scheduled("p");
  const warnings = Array.from({ length: 60 }, () => {
    const { step, warning } = reconcile(world).plan;
    if (step === undefined) world.tick();
    return warning?.reason ?? [];
  });
  assert.deepEqual([warnings.flat(), await world.outcome()], [["RestoreWarning"], "x 9"]);
  assert.equal(world.cluster.status?.firstStart?.data?.site, "Unknown");
});

test("adopted volumes are not guarded", async () => {
  const first = new Site(undefined);
  await first.outcome();
  const world = new Site({}, { p: [newest] }).scheduled("p");
  world.edit({ bootstrap: { existingVolumes: "Adopt", restore: { source: {} } } });
  for (const [name, volume] of first.volumes) world.volumes.set(name, volume);
  world.peers = first.peers;
  await world.outcome();
  assert.equal(conditionOf(world.cluster, "Ready")?.status, "True");
  assert.deepEqual([world.surveys.created, world.cluster.status?.firstStart], [[], undefined]);
});

test("a source that lacks its key offers the newest state, which a schedule can open", async () => {
  // For an encrypted log, the lookup succeeds, and the operator sees that the key is missing.
  const foundLog: JobReport = {
    outcome: "Succeeded",
    message: "Done.",
    seconds: {},
    manifest: { ...old, encryption: { recipients: ["age1a"] } },
    point: { history: "h1", targetIndex: 9 },
  };
  for (const report of [failure("KeyMissing"), foundLog]) {
    const restore = { source: { location: at("old") } };
    const world = new Site(restore, { old: [old], new: [newest] }).scheduled("new", { encryption });
    world.lookUpReports.set("old", report);
    assert.equal(await world.outcome(), "RestoreSourceMissing");
    assert.equal(await world.paste(/ patch /), "x 9");
  }
});

test("the prediction knows a folder's data from the guard, until a schedule has stored there", async () => {
  const world = new Site(startEmpty, { old: [old], new: [newest] }).scheduled("old");
  assert.equal(await world.scheduled("new").outcome(), "x 9");
  const [suspended, moved] = world.schedules as [EtcdBackupSchedule, EtcdBackupSchedule];
  // The survey of a later folder must not displace the earlier results.
  world.schedules = [suspended, { ...moved, spec: { ...moved.spec, destination: at("empty") } }];
  await world.outcome();
  const { outcome, folder = "" } = world.cluster.status?.afterLoss ?? {};
  assert.deepEqual([outcome, folder], ["Newest", "s3://b/old/ns/a"]);
  world.schedules = [{ ...suspended, status: { stored: { folder } } }];
  await world.outcome();
  assert.equal(world.cluster.status?.guard, undefined);
});
