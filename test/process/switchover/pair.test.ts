// The two sides of a pair, with real members, archivers and standbys, and the flags that the operator gives.

import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { lacksHistory, releasedEntry } from "../../../rigs/members/member.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { encodeJson } from "../../../src/backup/archive/history-record.ts";
import { claimHandover, readArchive } from "../../../src/backup/archive/index.ts";
import { historyKey } from "../../../src/backup/archive/names.ts";
import { failureOf } from "../../../src/operator/types/index.ts";
import { startCluster } from "../archive/archiver-rig.ts";
import type { RunningJob } from "../backup/backup-rig.ts";
import { assertClosed, here, keysOf, killAt, lose, Pair, reportOf, there } from "./pair-rig.ts";

/** A standby then gives the first side's log five minutes to grow, as it does after a long idle time. */
async function lengthenPromise({ cluster }: Pair): Promise<void> {
  for (const { id } of (await readArchive(cluster.store)).histories) {
    const path = join(cluster.directory, historyKey(`${here}/`, id));
    const record: object = JSON.parse(readFileSync(path, "utf8"));
    writeFileSync(path, encodeJson({ ...record, intervalMs: 300_000 }));
  }
}

const waiting = /waiting for the other side/;

test("a pair goes there and back, and lost sides come back with the newest data", async () => {
  await using pair = new Pair(await startCluster(1));
  assert.equal(await pair.verdict(here, "--may-begin"), "empty");
  await killAt(pair.lookUp(there), waiting);
  await pair.store(pair.first, "k1");
  assert.equal(await pair.verdict(there), "follows");
  const second = await pair.switchOver(pair.first, "there");
  await pair.store(second, "k2");
  assert.equal(await pair.verdict(here, "--may-begin"), "follows");

  // Both sides are lost before the successor has stored anything.
  await lose(await pair.switchOver(second, "back"));
  await killAt(pair.lookUp(there), waiting);
  const third = await pair.recreate(here, "--may-begin");
  await pair.store(third, "k3");
  assert.equal(await pair.verdict(there), "follows");
  const fourth = await pair.switchOver(third, "again");
  await pair.store(fourth, "k4");
  await lose(fourth);
  assert.equal(await keysOf(await pair.recreate(there)), "k1,k2,k3,k4");

  const folder = join(pair.cluster.directory, there);
  for (const name of readdirSync(folder).filter((it) => it !== "archive"))
    rmSync(join(folder, name), { recursive: true });
  assert.equal(await pair.verdict(there), "ArtifactMissing");
  assert.equal(await pair.verdict(there, "--keep=own"), here);
});

test("a closed source reopens only if the handover is void, and a standby keeps its promise", async () => {
  await using pair = new Pair(await startCluster(1));
  const { first, cluster } = pair;
  const revert = (id: string, ...flags: string[]): RunningJob =>
    pair.job("reopen", ...first.flags, `--id=${id}`, "--if-voided", ...flags);
  await pair.store(first, "k1");
  await pair.closeWithoutTaker("one");
  await killAt(revert("one", `--directory=${join(cluster.folder, "missing")}`), /stays closed/);
  await assertClosed(first);

  // In this copy, the source is lost and created again.
  const copy = join(cluster.folder, "copy");
  await first.archiver?.stop("SIGKILL");
  cpSync(cluster.directory, copy, { recursive: true });
  assert.equal(await pair.verdict(here, `--directory=${copy}`), here);
  assert.ok(existsSync(join(copy, here, "archive/handovers/one.outcome.json")));
  delete first.archiver;

  // The folder that has answered is lost.
  const { seed, standby } = await pair.follow(there);
  assert.equal((await reportOf(pair.handOver(first, "one"))).reason, "HandoverUsed");
  await standby[Symbol.asyncDispose]();
  const { handover } = await reportOf(revert("one"));
  assert.deepEqual([handover?.outcome, handover?.bumped], ["Voided", true]);
  await pair.store(first, "k2");

  await pair.closeWithoutTaker("two", seed);
  assert.equal(await keysOf(await pair.promoted(await pair.follow(there, "", seed))), "k1,k2");
  assert.equal((await reportOf(revert("two"))).handover?.outcome, "Taken");
  await assertClosed(first);

  // The successor serves and has stored nothing, so only the outcome keeps the source from coming back.
  await lose(first);
  for (let count = 0; count < 20; count++)
    await claimHandover(cluster.store, `later-${count}`, "outcome", { says: "Voided" });
  await killAt(pair.lookUp(here), waiting);
  writeFileSync(pair.path(here, "two.outcome.json"), "{");
  assert.equal(await pair.verdict(here), "SidesDiverged");
  assert.equal(await pair.verdict(here, "--keep=own"), here);
  assert.equal(await pair.verdict(there), "follows");
});

test("a promotion keeps the source from coming back, and diverged sides wait for a choice", async () => {
  await using pair = new Pair(await startCluster(1));
  await pair.store(pair.first, "k1");
  const chosenAt = "2026-01-01T00:00:00Z";
  writeFileSync(pair.consentTimeFile, chosenAt);
  const promoted = await pair.promoted(await pair.follow(there, "Force"));
  const claim = join(pair.cluster.directory, "_pairs", there, here, "turn-0000000001.json");
  assert.partialDeepStrictEqual(JSON.parse(readFileSync(claim, "utf8")), { chosenAt });
  await killAt(pair.lookUp(here, "--may-begin"), waiting);
  await pair.store(pair.first, "k-abandoned");
  await lose(pair.first);
  assert.equal(await pair.verdict(here), "SidesDiverged");
  await pair.store(promoted, "k2");
  assert.equal(await pair.verdict(here, "--keep=other"), "follows");
  // The choice is stored, and a consent that stays in Git does not overturn it.
  assert.equal(await pair.verdict(here, "--keep=own"), "follows");
  await lose(await pair.switchOver(promoted, "back"));
  assert.equal(await keysOf(await pair.recreate(here)), "k1,k2");
});

for (const isDrill of [false, true]) {
  const source = isDrill ? "has gone on beside it" : "was lost";
  test(`a side that has given up its writes follows the newest turn of a source that ${source}`, async () => {
    await using pair = new Pair(await startCluster(1));
    const { first } = pair;
    await pair.claim(here, "first", "--revision=1");
    await pair.store(first, "k1");
    if (!isDrill) await lose(first);
    const promoted = await pair.promoted(await pair.follow(there, "Force"));
    // A promotion without the storage leaves no outcome.
    rmSync(pair.path(here, "promoted-1.outcome.json"));
    await pair.store(promoted, "k-abandoned");
    await lose(promoted);
    assert.equal((await pair.claim(here, "back", "--after=2")).claimed?.number, 3);
    if (isDrill) {
      await pair.store(first, "k2");
      await lose(first);
    }
    await lengthenPromise(pair);
    assert.equal(await pair.verdict(there, "--keep=other"), "follows");
    const { standby } = await pair.follow(there, "");
    const { problem } = await standby.says("its state", (it) => it.state === "Following");
    assert.equal(problem, undefined);
    const { manifest, message } = await reportOf(pair.job("newest", `--cluster=${here}`));
    assert.ok(manifest, message);

    const restored = await pair.recreate(here);
    const revision = Number((await restored.client.kv.get("k1")).header?.revision);
    await pair.claim(here, "restored", `--revision=${revision}`);
    await pair.store(restored, "k3");
    await standby.says("the new log", (it) => it.revision === revision + 1 && !it.problem);
  });
}

test("a pair goes on from the handover of a release without pairs", {
  skip: lacksHistory(),
}, async () => {
  await using pair = new Pair(await startCluster(1));
  pair.entry = releasedEntry(pair.cluster.folder, commitOf["0.9"]);
  pair.knowsPairs = false;
  await pair.store(pair.first, "k1");
  const second = await pair.switchOver(pair.first, "old", `TakeOver old ${there}`);
  await pair.store(second, "k2");
  pair.entry = undefined;
  assert.equal(await pair.verdict(here, "--may-begin"), "follows");
  pair.knowsPairs = true;
  await lose(await pair.switchOver(second, "new"));
  assert.equal(await pair.verdict(here), there);
});

test("an archiver without members learns of a promotion, and a slow restore cannot claim after it", async () => {
  await using pair = new Pair(await startCluster(1));
  assert.equal((await pair.claim(here, "first", "--after=0", "--revision=1")).claimed?.number, 1);
  await pair.store(pair.first, "k1");
  await pair.first.member.stop("SIGKILL");
  const { lastTurn } = await reportOf(pair.lookUp(here));
  const promoted = await pair.promoted(await pair.follow(there, "Force"));
  const { reason, rival } = await pair.claim(here, "restored", `--after=${lastTurn}`);
  assert.deepEqual([reason, rival], ["TurnTaken", { number: 2, side: there, claimed: true }]);
  const reported = () => pair.first.archiver?.status?.turn;
  await until("the lost turn", () => reported()?.side === there, 90);
  assert.equal(reported()?.storing, undefined);
  await pair.store(promoted, "k2");
  await until("the other side's log", () => reported()?.storing === true, 90);
  const consented = ["--after=2", "--revision=1000000002", "--bump-revision=1000000000"];
  assert.equal((await pair.claim(here, "restored", ...consented)).claimed?.revision, 2_000_000_002);
});

test("the takeover of a release without claims counts as an epoch", {
  skip: lacksHistory(),
}, async () => {
  await using pair = new Pair(await startCluster(1));
  await pair.claim(here, "first", "--revision=1");
  pair.entry = releasedEntry(pair.cluster.folder, commitOf["0.12"]);
  assert.equal(failureOf({ report: await pair.claim(here, "old") })?.reason, "ImageTooOld");
  await pair.store(pair.first, "k1");
  await pair.store(await pair.switchOver(pair.first, "old"), "k2");
  pair.entry = undefined;
  const { rival } = await pair.claim(here, "recovered");
  assert.deepEqual(rival, { number: 2, side: there, handover: "old" });
  assert.equal((await pair.claim(there, "upgraded")).claimed?.number, 3);
  assert.equal(await pair.verdict(here), "follows");
});

test("a handover is voided without members, but only where the cluster has archived", async () => {
  await using pair = new Pair(await startCluster(1));
  const { first } = pair;
  await pair.store(first, "k1");
  const clusterId = (await first.client.kv.get("k1")).header?.clusterId.toString(16);
  await pair.switchOver(first, "taken");
  const end = async (id: string, cluster = clusterId): Promise<string | undefined> => {
    const flags = [...first.flags, `--id=${id}`, `--cluster-id=${cluster}`, "--only-void"];
    const { reason, handover } = await reportOf(pair.job("reopen", ...flags));
    return reason ?? handover?.outcome;
  };
  assert.deepEqual(
    [await end("taken"), await end("open", "1"), await end("open")],
    ["Taken", "ArtifactMissing", "Voided"],
  );
});
