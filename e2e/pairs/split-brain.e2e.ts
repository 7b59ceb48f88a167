// Disasters that could leave a pair with two writers. Each test has its own pair, and writes to both sides.
// Four pairs keep two processors busy, so this file is in no round of the runner.

import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { consentFor } from "../../src/operator/types/index.ts";
import {
  type Access,
  condition,
  createNamespace,
  deleteNamespace,
  installOperator,
  requestCpuByDefault,
  secondsSince,
  TestCluster,
  TestS3,
} from "../rig/index.ts";
import { operatorLog } from "../rig/operator.ts";
import { untilLasting } from "../rig/until-lasting.ts";
import { describeSide } from "../switchover/describe-side.ts";
import { name, PairSide, schedule, user } from "../switchover/pair-side.ts";
import { PairWriter } from "../switchover/pair-writer.ts";
import { backupsOf, bucket, patienceSeconds, plugin } from "../switchover/two-sites.ts";

const timeout = `--timeout=${patienceSeconds}s`;
let s3: TestS3;

before(async () => {
  s3 = await TestS3.start([bucket]);
  await installOperator();
});
after(() => s3?.stop());

interface Pair {
  readonly shop: PairSide;
  readonly dr: PairSide;
  /** Starts a writer, which runs until the test ends. */
  readonly writeTo: (...sides: PairSide[]) => PairWriter;
}

const accessTo = async (namespace: string): Promise<Access> => ({
  ...(await new TestCluster(namespace, name).access()),
  user,
});

/** Deletes the side's namespace, and creates it again. */
async function empty({ namespace }: PairSide): Promise<void> {
  await createNamespace(namespace);
  await requestCpuByDefault(namespace);
}

function disaster(id: string, title: string, run: (pair: Pair, t: TestContext) => Promise<void>) {
  test(title, async (t) => {
    const namespaces = [`e2e-${id}-shop`, `e2e-${id}-dr`] as const;
    const shop = new PairSide(s3, namespaces[0], namespaces);
    const dr = new PairSide(s3, namespaces[1], namespaces);
    const writers: PairWriter[] = [];
    const writeTo = (...sides: PairSide[]): PairWriter => {
      const targets = sides.map((it) => it.namespace);
      const writer = new PairWriter(targets, accessTo, `writer-${writers.length}/`);
      writers.push(writer);
      return writer;
    };
    try {
      await Promise.all([shop, dr].map(empty));
      await run({ shop, dr, writeTo }, t);
    } catch (cause) {
      const parts = [...namespaces.map(describeSide), operatorLog(30)];
      const texts = await Promise.all(parts.map((it) => it.catch(String)));
      throw new Error([cause, ...texts].join("\n\n"), { cause });
    } finally {
      await Promise.all(writers.map((it) => it.stop()));
      await Promise.all(namespaces.map(deleteNamespace));
    }
  });
}

/** Starts both sides and a writer. `shared` is a revision that both have. */
async function start({ shop, dr, writeTo }: Pair, replicas = 1) {
  await Promise.all([shop.applyManifest({ replicas }), dr.applyManifest()]);
  await shop.settled(replicas);
  const writer = writeTo(shop, dr);
  const shared = await writer.progress(shop.namespace);
  await dr.follows(shared);
  return { writer, shared };
}

/** Resolves once the old side has learned of it. */
async function promote({ shop, dr }: Pair, t: TestContext, ...flags: string[]): Promise<void> {
  await plugin(dr, "promote", name, ...flags);
  const promoted = performance.now();
  const { severity } = await shop.reports("TurnLost");
  t.diagnostic(`TurnLost ${secondsSince(promoted)} after the command to promote`);
  assert.equal(severity, "Critical");
  await shop.reaches("Superseded", "True");
}

/** The manual's failback consists of two of these. */
async function switchOver(from: PairSide, to: PairSide): Promise<string> {
  // Each side has its own CA.
  const args = ["switchover", name, `--to=${to.path}`, "--ignore=certificates"];
  await untilLasting("the checks of a switchover to pass", () => plugin(from, ...args), 360);
  return plugin(from, ...args, "--apply", timeout);
}

async function assertSoundStandby(side: PairSide, revision: number): Promise<void> {
  await side.follows(revision);
  const cluster = await side.statusReaches("no problem", (it) => it.problems === undefined);
  assert.doesNotMatch(condition(cluster, "Ready"), /QuorumLost|TurnLost/);
  assert.equal(cluster.status?.incident, undefined);
}

async function promoteDuringRestore(pair: Pair, t: TestContext): Promise<void> {
  const { shop, dr } = pair;
  const { writer, shared } = await start(pair);
  await empty(shop);
  writer.excuseAbove(shop.namespace, shared);
  const acknowledged = writer.revisionsOf(shop.namespace);

  // The quota stands for a slow restore.
  await shop.kubectl("create", "quota", "disks", "--hard=persistentvolumeclaims=0");
  await shop.applyManifest();
  await shop.statusReaches("a restore", (it) => it.pair?.start === "Restore");
  const edit = { pair: { primary: dr.path, consent: consentFor("promote", await dr.get()) } };
  await Promise.all([shop.patch(edit), dr.patch(edit)]);
  await dr.archives(await writer.progress(dr.namespace));

  await shop.kubectl("delete", "quota", "disks");
  const released = performance.now();
  await assertSoundStandby(shop, await writer.progress(dr.namespace));
  t.diagnostic(`a standby ${secondsSince(released)} after its restore could go on`);
  assert.deepEqual(writer.revisionsOf(shop.namespace), acknowledged);
  t.diagnostic(await writer.assertNothingLost(dr.namespace));
}

async function promoteAfterQuorumLoss(pair: Pair, t: TestContext): Promise<void> {
  const { shop, dr } = pair;
  const { writer, shared } = await start(pair, 3);
  const archiver = await backupsOf(shop).archiver(schedule);
  const lost = ((await shop.status()).members ?? []).slice(1).map((it) => it.name);
  await shop.kubectl("delete", "pvc", ...lost.map((it) => `data-${it}`), "--wait=false");
  await shop.kubectl("delete", "pod", ...lost.map((it) => `${it}-0`));
  await shop.statusReaches("an offer to recover", (it) => it.incident?.survivor !== undefined);
  writer.excuseAbove(shop.namespace, shared);

  await promote(pair, t);
  assert.equal((await backupsOf(shop).archiver(schedule)).metadata.uid, archiver.metadata.uid);
  await shop.patch({ pair: { primary: dr.path } });
  const { status } = await shop.statusReaches(
    "an incident without an offer",
    ({ incident }) => incident !== undefined && incident.survivor === undefined,
  );
  await assert.rejects(
    plugin(shop, "recover", name, `--incident=${status?.incident?.id}`),
    /no recovery.*lost the pair's epoch/s,
  );

  await dr.archives(await writer.progress(dr.namespace));
  const printed = await switchOver(shop, dr);
  assert.match(printed, /ABANDONED WRITES/);
  assert.doesNotMatch(printed, /quorumRecovery/);
  await assertSoundStandby(shop, await writer.progress(dr.namespace));
  assert.deepEqual(writer.turns, [shop.namespace, dr.namespace]);
  // The way back is faster with one member.
  await shop.patch({ replicas: 1 });
  await switchOver(dr, shop);
  await writer.progress(shop.namespace);
  t.diagnostic(await writer.assertNothingLost(shop.namespace));
  assert.deepEqual(writer.turns, [shop.namespace, dr.namespace, shop.namespace]);
}

async function promoteBesideEmptySide(pair: Pair, t: TestContext): Promise<void> {
  const { shop, dr, writeTo } = pair;
  const { writer: first, shared } = await start(pair);
  await first.stop();
  first.excuseAbove(shop.namespace, shared);
  await empty(shop);
  await shop.applyManifest({ prefix: "prod" });
  // Both sides take writes for a while, which one writer would not accept.
  const stray = writeTo(shop);
  const writer = writeTo(dr);
  await stray.progress(shop.namespace);
  assert.equal((await shop.status()).pair?.start, "New");
  await shop.applySchedule();
  await shop.archives(await stray.progress(shop.namespace));

  await shop.patch({ pair: { primary: dr.path } });
  await promote(pair, t, "--force");
  const learned = performance.now();
  const { status } = await shop.statusReaches("the close", (it) => !!it.handover?.revision);
  t.diagnostic(`closed ${secondsSince(learned)} after TurnLost`);
  const last = status?.handover?.revision ?? 0;

  await dr.archives(await writer.progress(dr.namespace));
  assert.match(await switchOver(shop, dr), /ABANDONED WRITES/);
  await assertSoundStandby(shop, await writer.progress(dr.namespace));
  await stray.stop();
  assert.ok(Math.max(...stray.revisionsOf(shop.namespace)) <= last);
  const { fromRevision, toRevision, backup = "" } = (await shop.status()).abandoned ?? {};
  assert.deepEqual([fromRevision, toRevision], [1, last]);
  assert.equal((await backupsOf(shop).succeeded(backup)).status?.artifact?.revision, last);

  await switchOver(dr, shop);
  for (const it of [first, writer]) t.diagnostic(await it.assertNothingLost(shop.namespace));
  using client = new Client(await accessTo(shop.namespace));
  assert.deepEqual((await client.kv.get(stray.prefix, { prefix: true })).kvs, []);
}

async function restoreTwice({ shop, writeTo }: Pair, t: TestContext): Promise<void> {
  await shop.applyManifest();
  await shop.settled(1);
  const writer = writeTo(shop);
  const archived = await writer.progress(shop.namespace);
  await shop.archives(archived);
  for (const suspend of [true, false]) {
    await empty(shop);
    writer.excuseAbove(shop.namespace, archived);
    await shop.applyManifest({ suspend });
    // The writer fails if a revision repeats.
    t.diagnostic(`restored, and at revision ${await writer.progress(shop.namespace)}`);
  }
  await shop.settled(1);
  await shop.archives(await writer.progress(shop.namespace));
  assert.equal((await shop.status()).turn?.number, 3);
  t.diagnostic(await writer.assertNothingLost(shop.namespace));
}

describe("a pair", { concurrency: true }, () => {
  disaster(
    "slow",
    "a restore that a promotion overtakes never serves, and its side becomes the standby",
    promoteDuringRestore,
  );
  disaster(
    "quorum",
    "a side without a quorum learns of a promotion, is refused a recovery, and fails back",
    promoteAfterQuorumLoss,
  );
  disaster(
    "prefix",
    "a side that a wrong prefix has started empty closes after a promotion, and fails back",
    promoteBesideEmptySide,
  );
  disaster(
    "twice",
    "a restored side that is lost before its first base repeats no revision",
    restoreTwice,
  );
});
