// Tests when a side claims an epoch, and what it does after losing one. epoch-rules.ts checks every start meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { forgetRecords } from "../../../src/backup/catalog/record-cache.ts";
import { withClusterProblem } from "../../../src/operator/restore/plan/types.ts";
import { consentFor, editRemedy, render } from "../../../src/operator/types/index.ts";
import { describePair, handoverWork } from "../../../src/plugin/status/handover.ts";
import { harm } from "../recovery/losses.ts";
import { type Side, sides } from "./bucket.ts";
import { adopt, loseQuorum, recover, restoreInPlace } from "./disasters.ts";
import { manifest, type Pair } from "./pair.ts";
import { promote, serving, severityOf, started, startedWithoutClaims } from "./steps.ts";

const [a, b] = sides;

async function withoutQuorum(pair: Pair): Promise<void> {
  loseQuorum(pair.site(a));
  await pair.wait(30);
}

/** Gives both sides an empty storage, while `a` serves. Its epochs count from 1 again. */
async function moveTo(pair: Pair, prefix: string): Promise<void> {
  for (const side of sides) pair.site(side).prefix = prefix;
  await pair.assertServedBy(a);
}

async function promoteDuringRestore(pair: Pair): Promise<void> {
  pair.delete(a);
  pair.apply(a, manifest(a));
  pair.site(a).slow.add("seedJob");
  await pair.until(() => pair.site(a).cluster.status?.pair?.start === "Restore");
  await promote(pair, "promote");
  pair.apply(a, manifest(b));
  pair.site(a).slow.clear();
  await pair.assertServedBy(b);
}

/** `b` is promoted by force while it is cut off, and `primary` then goes to both sides. */
async function forcedInOutage(pair: Pair, primary: Side): Promise<void> {
  pair.site(b).isCutOff = true;
  await promote(pair);
  pair.sync(primary);
  await pair.wait(60);
}

/** Lets `b` make its late claim. Resolves to the side with the newest epoch. */
async function endOutage(pair: Pair): Promise<string | undefined> {
  await pair.wait(60);
  pair.site(b).isCutOff = false;
  await pair.wait(60);
  await pair.assertSplitBrainShows();
  return (await pair.bucket.epochs()).all.at(-1)?.side;
}

const choices: Record<string, (pair: Pair) => unknown> = {
  restore: (pair) => restoreInPlace(pair.site(a)),
  recovery: async (pair) => {
    await withoutQuorum(pair);
    assert.ok(recover(pair, pair.site(a)));
  },
};

for (const [name, choose] of Object.entries(choices)) {
  test(`an abandoned forced side does not overtake the primary's later ${name}`, async () => {
    const pair = await started(3);
    await forcedInOutage(pair, a);
    await choose(pair);
    assert.equal(await endOutage(pair), a);
    assert.deepEqual(pair.plans.get(a)?.remedies?.[0], editRemedy({ "spec.pair.primary": a }));
    assert.match(pair.site(b).says("Degraded"), /^True TurnLost[^-]*- To follow ns\/a/);
    const { writes } = pair.site(a).data;
    pair.consent(a, pair.advised(b, "follow"));
    await pair.assertServedBy(a);
    assert.ok(pair.site(a).data.writes.startsWith(writes));
  });

  test(`a forced side overtakes a later ${name} of a side that is not the primary`, async () => {
    const pair = await started(3);
    await forcedInOutage(pair, b);
    await choose(pair);
    assert.equal(await endOutage(pair), b);
    assert.deepEqual(serving(pair), [b]);
  });

  test(`a forced side overtakes an earlier ${name} that has claimed first`, async () => {
    const pair = await started(3);
    pair.site(a).slow.add("claimJob");
    await choose(pair);
    await pair.wait(10);
    await forcedInOutage(pair, a);
    pair.site(a).slow.clear();
    assert.equal(await endOutage(pair), b);
    assert.equal(pair.site(b).cluster.status?.turn?.number, 3);
  });
}

test("a forced side overtakes a side that an old manifest has created again", async () => {
  const pair = await started();
  pair.delete(a);
  await forcedInOutage(pair, a);
  pair.apply(a, manifest(a));
  assert.equal(await endOutage(pair), b);
  assert.equal(pair.site(b).cluster.status?.turn?.number, 3);
});

test("of two sides that were started by consent, the later one gets the epoch", async () => {
  const pair = await started();
  await forcedInOutage(pair, a);
  pair.site(a).isCutOff = true;
  adopt(pair, pair.site(a));
  await pair.settle();
  pair.consent(a, pair.advised(a, "force"));
  await pair.wait(60);
  pair.site(a).isCutOff = false;
  assert.equal(await endOutage(pair), a);
});

test("a side whose clients have gone back says that it may have the newer writes, and keeps them", async () => {
  for (const isDeleted of [false, true]) {
    const pair = await started();
    await forcedInOutage(pair, a);
    const { writes } = pair.site(a).data;
    assert.equal(await endOutage(pair), b);
    for (const side of sides)
      assert.match(pair.site(side).says("Degraded"), /newer writes.*writes that ns\/b lacks/s);
    if (isDeleted) {
      pair.delete(a);
      pair.apply(a, manifest(a));
      await pair.wait(60);
      assert.match(pair.site(a).says("Degraded"), /SidesDiverged/);
    }
    pair.consent(a, pair.advised(a, "force"));
    await pair.wait(60);
    await pair.wait(60);
    assert.deepEqual(serving(pair), [a]);
    assert.ok(pair.site(a).data.writes.startsWith(writes));
  }
});

test("a restore that a promotion has overtaken becomes the standby", async () => {
  await promoteDuringRestore(await started());
});

test("a side without a quorum learns of a promotion, is offered no recovery, and follows", async () => {
  const pair = await started(3);
  await withoutQuorum(pair);
  const { id: incident = "", survivor = "" } = pair.site(a).cluster.status?.incident ?? {};
  await promote(pair, "promote");
  assert.equal(severityOf(pair, a, "TurnLost"), "Critical");
  assert.equal(recover(pair, pair.site(a)), false);
  pair.apply(a, { quorumRecovery: { incident, survivor } });
  await pair.settle();
  assert.notEqual(pair.site(a).cluster.status?.transition?.kind, "Recovery");
  pair.consent(b, pair.advised(a, "follow"));
  await pair.settle();
  assert.equal(pair.site(a).cluster.status?.incident?.survivor, undefined);
  await pair.wait(90);
  await pair.assertServedBy(b);
});

test("a closed side without a quorum is offered a recovery once it may reopen", async () => {
  const pair = await started(3);
  await promote(pair, "force");
  pair.apply(a, manifest(b));
  await pair.wait(130);
  assert.equal(pair.site(a).record.phase, "Closed");
  await withoutQuorum(pair);
  assert.equal(recover(pair, pair.site(a)), false);
  pair.consent(a, pair.advised(a, "reopen"));
  await pair.settle();
  assert.ok(recover(pair, pair.site(a)), pair.report);
});

const starts: Record<string, (pair: Pair) => unknown> = {
  "a recovery": async (pair) => {
    await withoutQuorum(pair);
    assert.ok(recover(pair, pair.site(a)));
  },
  "a restore in place": (pair) => restoreInPlace(pair.site(a)),
  "an adoption": (pair) => adopt(pair, pair.site(a)),
};

for (const [name, start] of Object.entries(starts)) {
  const keepsServing = name === "a restore in place";

  test(`${name} that a promotion has overtaken waits for either consent`, async () => {
    for (const winner of sides) {
      const pair = await started(3);
      pair.site(a).slow.add("claimJob");
      await start(pair);
      await pair.settle();
      await promote(pair);
      pair.site(a).slow.clear();
      await pair.settle();
      assert.deepEqual(serving(pair), keepsServing ? sides : [b]);
      assert.equal(severityOf(pair, a, "TurnLost"), "Critical");
      if (winner === a) {
        pair.consent(a, pair.advised(a, "force"));
        await pair.settle();
        assert.deepEqual(serving(pair), [a]);
      }
      pair.consent(winner, pair.advised(winner === a ? b : a, "follow"));
      await pair.wait(90);
      await pair.assertServedBy(winner);
    }
  });

  test(`${name} names a cold claim, and goes on once that is online, or by consent`, async () => {
    for (const isRetrieved of [true, false]) {
      const pair = await started(3);
      for (const key of pair.bucket.claimKeys) pair.bucket.cold.add(key);
      forgetRecords(pair.bucket);
      await start(pair);
      await pair.settle();
      const { problems = [] } = pair.site(a).cluster.status ?? {};
      assert.equal(severityOf(pair, a, "TurnLost"), undefined);
      const { message = "" } = problems.find((it) => it.reason === "TurnNotClaimed") ?? {};
      assert.match(message, /turn-0+1\.json is in a cold storage tier.* below _pairs\//);
      if (isRetrieved) pair.bucket.cold.clear();
      else pair.consent(a, pair.advised(a, "force"));
      await pair.wait(400);
      await pair.assertServedBy(a);
      assert.equal(pair.site(a).cluster.status?.turn?.number, 2);
    }
  });

  test(`${name} without the storage goes on by consent, and claims later`, async () => {
    const pair = await started(3);
    await start(pair);
    pair.site(a).slow.add("claimJob");
    await pair.settle();
    pair.bucket.isDown = true;
    pair.site(a).slow.clear();
    await pair.settle();
    assert.equal(pair.site(a).serves, keepsServing);
    assert.equal(severityOf(pair, a, "TurnNotClaimed"), "Error");
    pair.consent(a, pair.advised(a, "force"));
    await pair.wait(60);
    assert.deepEqual([serving(pair), pair.bucket.claimKeys.length], [[a], 1]);
    pair.bucket.isDown = false;
    await pair.assertServedBy(a);
    assert.equal(pair.site(a).cluster.status?.turn?.number, 2);
  });
}

test("an empty side of a wrong prefix closes, whether that is corrected before or after the promotion", async () => {
  for (const prefix of ["p", "wrong"]) {
    const pair = await started();
    pair.rules.isBlind = true;
    pair.delete(a);
    pair.apply(a, manifest(a));
    pair.site(a).prefix = "wrong";
    await pair.settle();
    pair.site(a).prefix = prefix;
    await pair.settle([a]);
    await promote(pair);
    pair.apply(a, manifest(b));
    pair.site(a).prefix = "p";
    await pair.settle();
    assert.deepEqual(serving(pair), [b]);
    pair.consent(b, pair.advised(a, "follow"));
    await pair.assertServedBy(b);
    assert.ok(pair.site(a).cluster.status?.abandoned?.backup);
  }
});

test("a restore that is lost before it stores has its revisions reused by no other cluster", async () => {
  const pair = await started();
  for (const billions of [1, 2, 3]) {
    pair.delete(a);
    pair.apply(a, manifest(a));
    pair.site(a).slow.add("archiver");
    await pair.settle();
    assert.deepEqual([serving(pair), Math.floor(pair.site(a).revision / 1e9)], [[a], billions]);
  }
});

test("a promotion gives a claimant two minutes, and the claimant then confirms before it serves", async () => {
  const pair = await started();
  adopt(pair, pair.site(a));
  pair.site(a).podsMax = 0;
  await pair.settle();
  await promote(pair, "promote");
  assert.deepEqual(serving(pair), []);
  await pair.wait(130);
  await pair.wait(70);
  assert.deepEqual([serving(pair), pair.site(a).sets.size], [[b], 0]);
});

test("a side that has lost its epoch closes only for its own spec, and reopens by consent", async () => {
  const pair = await started();
  await promote(pair);
  assert.deepEqual([serving(pair), severityOf(pair, a, "TurnLost")], [sides, "Critical"]);
  assert.match(
    pair.site(a).says("Degraded"),
    /still takes writes.*primary to ns\/a on BOTH sides/s,
  );
  for (const primary of [b, a]) {
    pair.apply(a, manifest(primary));
    await pair.settle();
    assert.deepEqual(serving(pair), [b]);
  }
  pair.consent(a, pair.advised(a, "reopen"));
  await pair.settle();
  assert.deepEqual([serving(pair), severityOf(pair, a, "TurnLost")], [[a], undefined]);
});

test("a rollback does not close for a side that is gone, and the consent to overtake an epoch works once", async () => {
  const pair = await started();
  await promote(pair);
  pair.delete(b);
  await pair.wait(40);
  pair.sync(b);
  await pair.wait(15);
  assert.deepEqual(serving(pair), [a]);
  pair.consent(a, pair.advised(a, "force"));
  await pair.settle();
  assert.equal(severityOf(pair, a, "TurnLost"), undefined);
  pair.apply(b, manifest(a));
  await pair.settle();
  pair.apply(b, manifest(a, { consent: pair.advised(b, "follow") ?? "" }));
  await pair.assertServedBy(a);
  pair.hasConsent = true;
  await promote(pair);
  assert.equal(severityOf(pair, a, "TurnLost"), "Critical");
});

test("a missing or damaged claim closes nothing", async () => {
  for (const isDamaged of [false, true]) {
    const pair = await started();
    await promote(pair);
    const key = pair.bucket.claimKeys.at(-1) ?? "";
    if (isDamaged) pair.bucket.plant(key, Buffer.from("{"));
    else await pair.bucket.delete(key);
    await pair.settle();
    pair.apply(a, manifest(b));
    pair.apply(b, manifest(a));
    await pair.wait(400);
    assert.deepEqual(serving(pair), sides);
  }
});

test("a side whose claims were deleted claims again", async () => {
  const pair = await started();
  for (const key of pair.bucket.claimKeys) await pair.bucket.delete(key);
  await pair.wait(400);
  await pair.assertServedBy(a);
  assert.equal(pair.bucket.claimKeys.length, 1);
});

test("a forced promotion without the storage claims later, and the earlier epoch never closes it", async () => {
  for (const primary of sides) {
    const pair = await started();
    pair.site(b).isCutOff = true;
    await promote(pair);
    assert.deepEqual(serving(pair), sides);
    pair.sync(primary);
    await pair.settle();
    pair.site(b).isCutOff = false;
    await pair.settle();
    assert.deepEqual(serving(pair), primary === b ? [b] : sides);
    assert.equal(severityOf(pair, a, "TurnLost"), "Critical");
  }
});

test("after an old manifest in an outage, both sides advise keeping the promoted one, and primary does that", async () => {
  for (const earlier of [[], [b, a]]) {
    const pair = await started();
    for (const primary of earlier) {
      pair.sync(primary);
      await pair.assertServedBy(primary);
    }
    pair.hasConsent = pair.bucket.isDown = true;
    await promote(pair);
    pair.sync(a);
    await pair.wait(60);
    assert.equal(severityOf(pair, b, "TurnNotClaimed"), "Warning");
    assert.match(describePair(pair.site(b).cluster), /no epoch yet/);
    pair.bucket.isDown = false;
    await pair.wait(60);
    await pair.wait(60);
    assert.deepEqual(serving(pair), sides);
    assert.deepEqual(
      [severityOf(pair, a, "TurnLost"), severityOf(pair, b, "BothServe")],
      ["Critical", "Critical"],
    );
    assert.equal(severityOf(pair, b, "SuccessorFound"), undefined);
    assert.match(
      describePair(pair.site(b).cluster),
      new RegExp(`claimed epoch ${earlier.length + 2}\\b`),
    );
    for (const side of sides)
      assert.deepEqual(pair.plans.get(side)?.remedies?.[0], editRemedy({ "spec.pair.primary": b }));
    pair.sync(b);
    await pair.wait(60);
    await pair.wait(60);
    assert.deepEqual([serving(pair), pair.site(b).cluster.status?.problems], [[b], undefined]);
  }
});

/** Both serve, `b` has the later epoch, and an old manifest has made it begin a handover to `a`. */
async function splitByOldManifest(): Promise<Pair> {
  const pair = await started();
  await forcedInOutage(pair, a);
  assert.equal(await endOutage(pair), b);
  return pair;
}

test("beside TurnLost, neither SuccessorFound nor the plugin repeats the choice that loses writes", async () => {
  const site = (await splitByOldManifest()).site(a);
  assert.match(site.says("Superseded"), /^True SuccessorFound.*as problem TurnLost says/s);
  assert.doesNotMatch(site.says("Superseded"), /consent/);
  assert.deepEqual(handoverWork(site.cluster, { namespace: "a" }), [
    "wait for your choice, as problem TurnLost says",
  ]);
});

test("while both sides serve, nobody is told to fix the handover of an old manifest", async () => {
  const pair = await splitByOldManifest();
  const site = pair.site(b);
  site.slow.add("job");
  site.logged = { state: "Preparing", problem: "No standby is ready." };
  await pair.settle();
  assert.equal(site.cluster.status?.handover?.message, "No standby is ready.");
  assert.match(site.says("Progressing"), /HandingOver/);
  assert.doesNotMatch(site.says("Progressing"), /Fix what holds up/);
});

test("a restore that a promotion has overtaken shows the choices in its EtcdRestore", async () => {
  const pair = await started();
  const site = pair.site(a);
  harm(site, "leader", "volume-gone");
  await pair.wait(30);
  await promote(pair, "promote");
  restoreInPlace(site);
  await pair.wait(30);
  const shown = withClusterProblem("validating", site.cluster, site.cluster.status?.transition);
  assert.equal(site.cluster.status?.transition?.phase, "Validating");
  assert.ok(
    render(shown).includes(pair.advised(a, "follow") ?? assert.fail(pair.report)),
    render(shown),
  );
  pair.consent(b, pair.advised(a, "follow"));
  await pair.wait(90);
  await pair.assertServedBy(b);
});

test("without the storage, members restart, are replaced and are updated", async () => {
  const pair = await started(3);
  const site = pair.site(a);
  pair.bucket.isDown = true;
  for (const pod of site.pods.values()) pod.deleting = true;
  await pair.wait(400);
  harm(site, "leader", "volume-gone");
  pair.apply(a, { version: "2.0.0" });
  await pair.wait(400);
  assert.match(site.says("Ready"), /^True Serving/);
  assert.equal(site.cluster.status?.version, "2.0.0");
});

test("a planned switchover runs no Job for its claim, and reports no lost epoch", async () => {
  const pair = await started();
  for (const side of sides) pair.site(side).slow.add("claimJob");
  pair.sync(b);
  await pair.until(() => {
    assert.equal(severityOf(pair, a, "TurnLost"), undefined);
    return pair.isServedBy(b);
  });
  assert.equal(pair.site(b).cluster.status?.turn?.number, 2);
});

test("a switchover does not close a source whose image is too old, until it is upgraded", async () => {
  const pair = await startedWithoutClaims();
  assert.match(pair.site(a).says("Ready"), /^True Serving/);
  assert.equal(severityOf(pair, a, "ImageTooOld"), "Warning");
  pair.sync(b);
  await pair.wait(120);
  assert.deepEqual(serving(pair), [a]);
  assert.match(pair.site(a).says("Degraded"), /^True HandoverBlocked: .*too old.*spec.version/s);
  for (const site of pair.sites.values()) site.knowsEpochs = true;
  await pair.assertServedBy(b);
});

test("a standby whose version is too old does not let the source close", async () => {
  const pair = await started();
  pair.site(b).knowsEpochs = false;
  pair.site(b).startedWith("0.12.0");
  await pair.settle();
  pair.sync(b);
  await pair.wait(120);
  assert.deepEqual(serving(pair), [a]);
  assert.match(pair.site(b).says("Degraded"), /^True HandoverBlocked: .*too old.*spec.version/s);
  pair.site(b).knowsEpochs = true;
  pair.apply(b, { version: "1.0.0" });
  await pair.assertServedBy(b);
});

test("a side whose image cannot claim does not start, until it is upgraded", async () => {
  const pair = await startedWithoutClaims();
  // Only the standby stays old, and its tag does not show that.
  pair.site(a).knowsEpochs = true;
  await pair.settle();
  pair.sync(b);
  await pair.wait(120);
  assert.deepEqual(serving(pair), []);
  assert.match(
    pair.site(b).says("Degraded"),
    /^True TurnNotClaimed: .*To claim it, .*spec.version/s,
  );
  pair.site(b).knowsEpochs = true;
  await pair.assertServedBy(b);
  assert.equal((await pair.bucket.epochs()).all.at(-1)?.side, b);
});

test("adopted volumes of a closed side claim an epoch only when they reopen", async () => {
  const pair = await started();
  await promote(pair);
  pair.sync(b);
  await pair.settle();
  adopt(pair, pair.site(a));
  await pair.settle();
  for (const [action, winner] of [
    ["force", b],
    ["reopen", a],
  ] as const) {
    pair.consent(a, pair.advised(a, action));
    await pair.wait(20);
    assert.deepEqual(serving(pair), [winner]);
  }
});

test("a client Service that was left does not let adopted volumes skip the claim", async () => {
  const pair = await started();
  const site = pair.site(a);
  const left = JSON.stringify([...site.services]);
  const { uid = "" } = site.cluster.metadata;
  adopt(pair, site);
  for (const [name, service] of JSON.parse(left.replaceAll(uid, site.cluster.metadata.uid ?? "")))
    site.services.set(name, service);
  site.slow.add("claimJob");
  await promote(pair, "promote");
  site.slow.clear();
  await pair.settle();
  assert.deepEqual([serving(pair), site.sets.size], [[b], 0]);
});

test("adopted volumes from before a switchover are closed, and the closed ones follow by themselves", async () => {
  for (const isOlderCopy of [false, true]) {
    const pair = await started();
    const site = pair.site(a);
    const { record, token } = site;
    pair.sync(b, { keepClosed: true });
    await pair.settle();
    adopt(pair, site);
    if (isOlderCopy) site.records.set(token, record);
    await pair.settle();
    assert.equal(site.record.phase, "Closed");
    if (isOlderCopy) pair.consent(b, pair.advised(a, "follow"));
    else pair.sync(b);
    await pair.assertServedBy(b);
  }
});

test("a restore that is cancelled after its claim costs the next switchover no bump", async () => {
  const pair = await started();
  restoreInPlace(pair.site(a));
  await pair.until(() => pair.bucket.claimKeys.length === 2);
  pair.site(a).isCancelled = true;
  await pair.wait(1);
  pair.sync(b);
  await pair.assertServedBy(b);
  assert.ok(pair.site(b).revision < 1e9);
});

test("the consent to overtake an epoch allows a recovery while the storage fails", async () => {
  const pair = await started(3);
  await promote(pair);
  pair.delete(b);
  await withoutQuorum(pair);
  pair.bucket.isDown = true;
  pair.consent(a, pair.advised(a, "force"));
  await pair.wait(60);
  assert.ok(recover(pair, pair.site(a)));
});

test("a start by consent does not overtake a later promotion", async () => {
  const pair = await started();
  pair.site(a).isCutOff = true;
  adopt(pair, pair.site(a));
  await pair.settle();
  pair.consent(a, pair.advised(a, "force"));
  await pair.wait(3600);
  await promote(pair);
  pair.site(a).isCutOff = false;
  await pair.settle();
  assert.deepEqual(
    sides.map((side) => severityOf(pair, side, "TurnLost")),
    ["Critical", undefined],
  );
});

for (const action of ["promote", "force"] as const) {
  test(`a consent to ${action} that has waited does not beat a later start by consent`, async () => {
    const pair = await started();
    const standby = pair.site(b);
    standby.isCutOff = true;
    // Force does not wait for the storage, but its member may wait for a node.
    if (action === "force") standby.podsMax = 0;
    await promote(pair, action);
    await pair.wait(3600);
    pair.site(a).isCutOff = true;
    adopt(pair, pair.site(a));
    await pair.settle();
    pair.apply(a, manifest(a, { consent: pair.advised(a, "force") ?? "" }));
    await pair.wait(3600);
    assert.deepEqual(serving(pair), [a]);
    // A new pod gets the request again. To that pod, a side that stores nothing has stopped.
    standby.jobs.clear();
    standby.podsMax = Number.POSITIVE_INFINITY;
    await pair.settle();
    standby.isCutOff = false;
    await pair.settle();
    assert.deepEqual(serving(pair), sides);
    pair.site(a).isCutOff = false;
    await pair.wait(60);
    assert.deepEqual(
      (await pair.bucket.epochs()).all.map(({ side }) => side),
      [a, b, a],
    );
    assert.equal(severityOf(pair, b, "TurnLost"), "Critical");
  });
}

for (const action of ["force", "reopen"] as const) {
  test(`a start by consent does not overtake a later consent to ${action} that has reached the storage`, async () => {
    const pair = await started();
    await promote(pair);
    if (action === "reopen") pair.sync(b);
    await pair.settle();
    pair.site(b).isCutOff = true;
    adopt(pair, pair.site(b));
    await pair.settle();
    pair.apply(b, manifest(b, { consent: pair.advised(b, "force") ?? "" }));
    await pair.wait(3600);
    pair.apply(a, manifest(a, { consent: pair.advised(a, action) ?? "" }));
    await pair.wait(60);
    assert.deepEqual(serving(pair), sides);
    assert.equal((await pair.bucket.epochs()).all.at(-1)?.side, a);
    assert.equal(await endOutage(pair), a);
  });
}

test("a forced side claims without its archiver", async () => {
  const pair = await started();
  Object.assign(pair.site(b), { isCutOff: true }).slow.add("archiver");
  await promote(pair);
  pair.site(b).isCutOff = false;
  await pair.settle();
  assert.equal(pair.site(b).cluster.status?.turn?.number, 2);
});

test("a side that an older release has reopened claims after the upgrade", async () => {
  const pair = await started();
  pair.site(b).slow.add("archiver");
  pair.sync(b);
  await pair.settle();
  pair.delete(b);
  for (const key of [...pair.bucket.objects.keys()])
    if (/_pairs\/.*turn-/.test(key)) pair.bucket.objects.delete(key);
  pair.site(a).dropClaims();
  pair.consent(a, consentFor("reopen", pair.site(a).cluster));
  await pair.settle();
  assert.equal(pair.site(a).cluster.status?.turn?.number, undefined);
  pair.site(a).knowsEpochs = true;
  await pair.settle();
  // The takeover's outcome is epoch 2.
  assert.equal(pair.site(a).cluster.status?.turn?.number, 3);
});

test("data that was chosen in one storage does not overtake an epoch in another", async () => {
  const pair = await started();
  for (const primary of [b, a]) {
    pair.sync(primary);
    await pair.assertServedBy(primary);
  }
  await moveTo(pair, "new");
  pair.sync(b);
  await pair.assertServedBy(b);
  // An older manifest names the old storage, where this side has served last.
  pair.delete(a);
  pair.apply(a, manifest(a));
  pair.site(a).slow.add("claimJob");
  await pair.until(() => pair.site(a).claimJob !== undefined);
  pair.site(a).prefix = "new";
  await pair.operate(pair.site(a));
  pair.site(a).claimJob = undefined;
  pair.site(a).slow.clear();
  pair.apply(a, manifest(b));
  await pair.assertServedBy(b);
});

test("a consent to overtake an epoch does not act on the same number in another storage", async () => {
  const pair = await started();
  await promote(pair);
  const consent = pair.advised(a, "force") ?? "";
  pair.consent(a, consent);
  await pair.settle();
  pair.apply(b, manifest(a, { consent: pair.advised(b, "follow") ?? "" }));
  await pair.assertServedBy(a);
  await moveTo(pair, "new");
  pair.hasConsent = true;
  await promote(pair);
  pair.apply(a, manifest(b, { consent }));
  await pair.settle();
  assert.deepEqual([serving(pair), severityOf(pair, b, "TurnLost")], [[b], undefined]);
});

test("without conditional writes, the side whose claim was overwritten learns of it and closes", async () => {
  const pair = await started();
  adopt(pair, pair.site(a));
  pair.bucket.beforeClaim = async () => {
    pair.bucket.beforeClaim = async () => {};
    pair.apply(b, manifest(b, { consent: consentFor("force", pair.site(b).cluster) }));
    await pair.settle([b]);
    pair.bucket.objects.delete(pair.bucket.claimKeys.at(-1) ?? "");
  };
  await pair.settle();
  assert.deepEqual(
    sides.map((side) => pair.site(side).cluster.status?.turn?.number),
    [2, 2],
  );
  assert.deepEqual([serving(pair), severityOf(pair, b, "TurnLost")], [sides, "Critical"]);
  pair.sync(a);
  await pair.settle();
  assert.deepEqual(serving(pair), [a]);
});
