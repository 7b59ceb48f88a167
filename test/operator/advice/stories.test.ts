// Tests advice for cases that the enumerated faults do not reach.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutQuorumMs } from "../../../src/operator/restore/plan/safety-backup.ts";
import {
  commandRemedy,
  consentFor,
  type EtcdCluster,
  remedyText,
  restoreObstacle,
} from "../../../src/operator/types/index.ts";
import { sides } from "../pair/bucket.ts";
import { loseQuorum, recover } from "../pair/disasters.ts";
import { manifest, Pair } from "../pair/pair.ts";
import type { PairSite } from "../pair/pair-site.ts";
import { harm } from "../recovery/losses.ts";
import { playRestore } from "../recovery/restores.ts";
import { reconcile, run } from "../story.ts";
import { standbySpec } from "../switchover/site.ts";
import { World } from "../world.ts";
import { Trial } from "./trial.ts";
import { User } from "./user.ts";

const [a, b] = sides;

function loseAll(site: PairSite): void {
  for (const member of [...site.volumes.keys()]) harm(site, member, "volume-gone");
}

async function handingOver(): Promise<Pair> {
  const pair = new Pair();
  pair.apply(a, {});
  pair.apply(b, standbySpec({ takeOver: "h" }));
  await pair.settle();
  pair.apply(a, { handover: { id: "h", standby: b } });
  return pair;
}

test("a lost source without spec.pair says that its standby has taken over, before any restore", async () => {
  const pair = await handingOver();
  await pair.until(() => pair.bucket.answers[a].size > 0);
  await pair.settle([a]);
  loseAll(pair.site(a));
  await pair.wait(30);
  assert.match(pair.site(a).says("Degraded"), /make sure that ns\/b neither serves/);
  pair.apply(a, { handover: { id: "h", standby: b, reopen: true } });
  await pair.settle();
  assert.match(pair.site(a).says("Degraded"), /ns\/b has taken over.*--in-place --wait$/s);
});

test("a standby without spec.pair that loses its volume after the takeover is led to a promotion", async () => {
  const pair = await handingOver();
  await pair.until(() => pair.site(b).cluster.status?.transition?.phase === "Validating");
  loseAll(pair.site(b));
  await pair.wait(30);
  assert.match(pair.site(b).says("Degraded"), /^True NobodyServes.* promote b --force$/s);
});

test("a side without a base of its present epoch is not advised to restore an earlier one", async () => {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, { replicas: 3, ...manifest(a) });
  await pair.wait(10);
  pair.sync(b);
  await pair.wait(10);
  const site = pair.site(a);
  site.slow.add("archiver");
  pair.sync(a);
  await pair.wait(10);
  loseQuorum(site);
  await pair.wait(30);
  assert.ok(recover(pair, site));
  await pair.until(() => site.cluster.status?.transition?.phase === "Validating");
  loseAll(site);
  await pair.wait(30);
  assert.ok(pair.advised(a, "follow"), pair.report);
  assert.doesNotMatch(site.says("Degraded"), /kubectl quoin/);
});

test("a paused cluster without volumes is first advised to end the pause", async () => {
  const pair = new Pair();
  pair.apply(a, {});
  await pair.settle();
  loseAll(pair.site(a));
  await pair.wait(30);
  pair.apply(a, { paused: true });
  const user = new User(pair);
  for (const kind of ["Edit", "Command"]) {
    await pair.settle();
    const [offer] = user.offers();
    assert.equal(offer?.remedy.kind, kind);
    await user.take(offer);
  }
  await pair.settle();
  assert.ok(pair.site(a).serves);
});

test("a cluster that lacks some first members can be restored, and one missed answer costs no safety backup", async () => {
  const pair = new Pair();
  pair.apply(a, { replicas: 3 });
  const site = Object.assign(pair.site(a), { podsMax: 1 });
  await pair.wait(600);
  const { leader: _, ...status } = site.cluster.status ?? {};
  assert.equal(withoutQuorumMs({ ...site.cluster, status }, site.now), 0);
  const copying = { ...site.cluster, status: { ...status, import: { phase: "Copying" } } };
  assert.equal(restoreObstacle(copying as EtcdCluster), undefined);
});

test("a seed that does not match its backup is filled again, from a source that may have changed", () => {
  const restoreOf = (name: string) => ({ restore: { source: { backupRef: { name } } } });
  const world = new World("a", {
    replicas: 1,
    storage: { size: "1Gi" },
    bootstrap: restoreOf("b1"),
  });
  playRestore(world, "restores", ["7"]);
  playRestore(world, "backup", ["b1"]);
  run(world);
  const [remedy] = reconcile(world).plan.remedies ?? [];
  const [, name = ""] =
    /delete pvc\/data-(\S+) statefulset\/\1$/.exec(remedy ? remedyText(remedy) : "") ?? [];
  const { uid } = world.sets.get(name) ?? assert.fail("no command deletes the seed");
  world.edit({ bootstrap: restoreOf("b2") });
  playRestore(world, "restores", ["1000000100"]);
  playRestore(world, "backup", ["b2"]);
  run(world);
  harm(world, name, "volume-deleted");
  world.act({ kind: "delete", target: "StatefulSet", name, uid }, undefined);
  run(world);
  const { phase, restore } = world.cluster.status?.transition ?? {};
  assert.deepEqual([phase, restore?.source.location?.key], ["Completed", "b2.db"]);
});

test("deleting the claim of a recovery's last disk fails that recovery, and leads to a restore", async () => {
  const pair = new Pair();
  pair.apply(a, { replicas: 3 });
  await pair.wait(1);
  const site = pair.site(a);
  loseQuorum(site);
  await pair.wait(30);
  assert.ok(recover(pair, site));
  await pair.until(() => site.cluster.status?.transition?.phase === "Validating");
  const seed = site.cluster.status?.transition?.seed ?? "";
  await pair.until(() => site.pods.has(seed));
  harm(site, seed, "ends-with", "1");
  await pair.wait(30);
  assert.match(JSON.stringify(site.cluster.status?.problems), /delete its volume claim/);
  harm(site, seed, "volume-deleted");
  await pair.wait(30);
  assert.deepEqual([site.sets.has(seed), site.volumes.has(seed)], [false, false]);
  const user = new User(pair);
  await user.take(user.offers()[0] ?? assert.fail(pair.report));
  await pair.settle();
  assert.match(site.says("Ready"), /^True Serving/);
});

test("a side without a quorum begins no handover", async () => {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, manifest(a));
  await pair.wait(10);
  loseAll(pair.site(a));
  await pair.wait(30);
  pair.sync(b);
  await pair.wait(30);
  assert.equal(pair.site(a).cluster.status?.handover, undefined);
});

test("recover says that a pause keeps the incident from opening", async () => {
  const pair = new Pair();
  pair.apply(a, {});
  await pair.settle();
  pair.apply(a, { paused: true });
  loseAll(pair.site(a));
  await pair.wait(30);
  const offer = { site: pair.site(a), remedy: commandRemedy(a, ["recover"]) };
  await assert.rejects(new User(pair).take(offer), /no open incident.*remove spec.paused/);
});

/** `a` is harmed while the storage fails, and `b` is promoted by force. Then the storage returns. */
async function overtaken(replicas: number, befall: (site: PairSite) => void): Promise<Pair> {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, { replicas, ...manifest(a) });
  await pair.wait(10);
  pair.hasConsent = true;
  pair.isWriting = false;
  await pair.wait(10);
  pair.bucket.isDown = true;
  befall(pair.site(a));
  pair.apply(b, manifest(b, { consent: consentFor("force", pair.site(b).cluster) }));
  await pair.wait(30);
  pair.bucket.isDown = false;
  await pair.wait(70);
  assert.match(JSON.stringify(pair.site(a).cluster.status?.problems), /TurnLost/);
  return pair;
}

const holderOf = async ({ bucket }: Pair): Promise<string | undefined> =>
  (await bucket.epochs()).all.at(-1)?.side;

/** The user would rather go on with `a`. */
async function takeAllAdvice(pair: Pair): Promise<void> {
  const user = new User(pair);
  for (let left = 3; left > 0; left--) {
    const offers = user.offers().filter(({ site }) => site.side === a);
    const offer = offers.find(({ remedy }) => !/follow-/.test(remedyText(remedy))) ?? offers[0];
    if (offer !== undefined) await user.take(offer);
    await pair.wait(70);
  }
}

test("a side without volumes is only advised to follow the side with the latest epoch", async () => {
  const pair = await overtaken(1, loseAll);
  await takeAllAdvice(pair);
  await pair.assertServedBy(b);
  assert.match(pair.site(a).cluster.status?.abandoned?.message ?? "", /^No volume with data/);
});

test("a side without a quorum claims a new epoch only with its recovery, by one consent", async () => {
  const pair = await overtaken(3, loseQuorum);
  pair.consent(a, pair.advised(a, "force"));
  await pair.wait(70);
  assert.deepEqual([await holderOf(pair), pair.site(b).serves], [b, true]);
  assert.equal(pair.advised(a, "force"), undefined);
  assert.ok(recover(pair, pair.site(a)));
  await pair.wait(70);
  assert.deepEqual([await holderOf(pair), pair.site(a).serves], [a, true]);
  pair.consent(a, pair.advised(b, "follow"));
  await pair.assertServedBy(a);
});

test("a side that loses its last volume after the consent to go on is advised to follow", async () => {
  const pair = await overtaken(3, loseQuorum);
  pair.consent(a, pair.advised(a, "force"));
  await pair.wait(70);
  loseAll(pair.site(a));
  await pair.wait(30);
  await takeAllAdvice(pair);
  await pair.assertServedBy(b);
});

test("the choices that lose nothing keep a promoted side whose primary Git has put back", async () => {
  const trial = new Trial({ from: manifest(a), edit: manifest(a) });
  await trial.begin();
  await trial.promoteBeforeSync(7);
  await trial.followAdvice();
  assert.deepEqual([trial.pair.site(a).serves, trial.pair.site(b).serves], [false, true]);
});
