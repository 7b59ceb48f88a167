import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { hasManifest, readBackup } from "../../src/backup/catalog/catalog.ts";
import { encodeRecord, writeKeyClaim } from "../../src/backup/catalog/records.ts";
import { BackupError, WrongContent } from "../../src/backup/errors.ts";
import { manifestKey } from "../../src/backup/object-keys.ts";
import type { Machine } from "../../src/backup/restore/machine.ts";
import { prune } from "../../src/backup/retention/prune.ts";
import { deleteArtifact } from "../../src/backup/retention/remove.ts";
import { publish } from "../../src/backup/save/publish.ts";
import type { Manifest } from "../../src/backup/types.ts";
import { verifyAll, verifyKey } from "../../src/backup/verify/command.ts";
import { inScratch } from "../../src/backup/verify/trial-restore.ts";
import type { VerifyMethod } from "../../src/backup/verify/verify.ts";
import { createDisk } from "../../src/io/index.ts";
import {
  damage,
  jobOn,
  lineage,
  prefix,
  schedule,
  store,
  storeSound,
  unverified,
} from "./made-manifest.ts";
import { MemoryDestination } from "./memory-destination.ts";

const nowMs = Date.parse("2026-05-20T00:00:00Z");
const dayMs = 86_400_000;
const scope = { prefix, lineage, schedule };
const cluster = { namespace: "shop", name: "orders" };
/** Checksum verification does not use the machine. */
const checksum = { kind: "Checksum" } as VerifyMethod;

/** A storage with an old backup and a newer one. `before` runs when an artifact is read. */
function stocked(change: Partial<Manifest> = {}) {
  const hooks: { before?: (() => Promise<unknown>) | undefined } = {};
  const destination = new (class extends MemoryDestination {
    override async *read(key: string): AsyncIterable<Uint8Array> {
      await hooks.before?.();
      yield* super.read(key);
    }
  })();
  destination.nowMs = nowMs;
  const manifest = storeSound(destination, "2026-05-01T00:00:00Z", change);
  const newer = storeSound(destination, "2026-05-02T00:00:00Z");
  const { key } = manifest;
  const job = jobOn(destination);
  const verified = async () => {
    const backup = await readBackup(destination, key);
    assert(hasManifest(backup));
    return backup.manifest.verified;
  };
  const deletedAt = async (ms: number) =>
    (await prune(destination, scope, { keepLast: 1 }, ms)).deleted;
  /** Leaves the old backup as `save` does before its first verification. */
  const unpublish = async (): Promise<Manifest> => {
    destination.objects.delete(manifestKey(key));
    await writeKeyClaim(
      destination,
      { key, state: "storing", lineage, manifest: unverified(manifest) },
      nowMs,
    );
    return unverified(manifest);
  };
  return { destination, hooks, manifest, newer, key, job, verified, deletedAt, unpublish };
}

test("retention spares a backup while it is verified, the first time and later", async () => {
  for (const isFirst of [true, false]) {
    const { hooks, key, job, deletedAt, unpublish } = stocked();
    const counts: number[] = [];
    hooks.before = async () => counts.push(await deletedAt(nowMs));
    await (isFirst ? publish(await unpublish(), job, checksum) : verifyKey(key, job, checksum));
    assert.deepEqual([...counts, await deletedAt(nowMs)], [0, 1]);
  }
});

test("retention waits a day for a verification that died, also one of an older release", async () => {
  const since = new Date(nowMs).toISOString();
  const old = stocked({ verifying: { since } });
  const first = stocked();
  await first.unpublish();
  for (const { deletedAt } of [old, first]) {
    assert.deepEqual([await deletedAt(nowMs + dayMs - 1), await deletedAt(nowMs + dayMs)], [0, 1]);
  }
});

test("a backup that is deleted during its verification is no damage, and leaves nothing", async () => {
  const { destination, hooks, key, newer, job, deletedAt } = stocked();
  hooks.before = () => deleteArtifact(destination, key, lineage, nowMs);
  const { outcome, checked } = await verifyAll({ cluster }, job, checksum);
  assert.deepEqual([outcome, checked], ["Succeeded", { passed: 1, damaged: 0, damagedKeys: [] }]);
  await deletedAt(nowMs);
  assert.deepEqual(
    destination.keys.filter((it) => !it.startsWith(newer.key)),
    [],
  );
});

test("only proven damage takes `verified` away, and the manifest stays as it was written", async () => {
  const { destination, hooks, manifest, key, job, verified } = stocked();
  const [sound, written] = [key, manifestKey(key)].map((it) => destination.objects.get(it));
  // An unreachable storage or a local drill failure does not prove the object bad.
  for (const code of ["DestinationUnreachable", "DrillFailed"] as const) {
    hooks.before = () => Promise.reject(new BackupError(code, "no answer"));
    await assert.rejects(verifyKey(key, job, checksum), { code });
    assert.deepEqual(await verified(), manifest.verified);
  }
  hooks.before = undefined;
  damage(destination, key);
  await assert.rejects(verifyKey(key, job, checksum), { code: "HashMismatch" });
  assert.equal(await verified(), undefined);
  destination.plant(key, sound!.bytes);
  destination.nowMs -= dayMs;
  await verifyKey(key, job, checksum);
  assert.equal((await verified())?.kind, "Checksum", "the last result wins, whatever its clock");
  assert.equal(destination.objects.get(manifestKey(key)), written);
  assert.equal(
    destination.keys.filter((it) => it.startsWith(key)).length,
    3,
    "older results are deleted",
  );
});

test("a right checksum does not outweigh a drill that found wrong data", async () => {
  const { hooks, key, job, verified, unpublish } = stocked();
  hooks.before = () => Promise.reject(new WrongContent("another HashKV"));
  await assert.rejects(publish(await unpublish(), job, checksum), { code: "DrillFailed" });
  hooks.before = undefined;
  await assert.rejects(verifyKey(key, job, checksum), /another HashKV/);
  assert.equal(await verified(), undefined);
});

test("a first verification deletes an object that differs from what was sent", async () => {
  for (const isGone of [false, true]) {
    const { destination, key, job, unpublish } = stocked();
    const manifest = await unpublish();
    if (isGone) destination.objects.delete(key);
    else damage(destination, key);
    job.stored = { manifest };
    await assert.rejects(publish(manifest, job, checksum), BackupError);
    assert.deepEqual(
      [destination.keys.filter((it) => it.startsWith(key)), job.stored],
      [[], undefined],
    );
  }
});

test("a storage that deletes nothing gets the manifest of a damaged backup, unverified", async () => {
  const { destination, key, job, verified, unpublish } = stocked();
  destination.keepsMs = dayMs;
  damage(destination, key);
  await assert.rejects(publish(await unpublish(), job, checksum), { code: "HashMismatch" });
  assert.deepEqual(
    [destination.objects.has(manifestKey(key)), await verified()],
    [true, undefined],
  );
});

test("all backups are read, also after a damaged or a lost one, and damage is reported each time", async () => {
  const { destination, key, newer, job } = stocked();
  storeSound(destination, "2026-05-03T00:00:00Z");
  storeSound(destination, "2026-05-04T00:00:00Z", { schedule: "shop/other" });
  damage(destination, key);
  destination.objects.delete(newer.key);
  for (let run = 0; run < 2; run++) {
    const { reason, checked } = await verifyAll({ cluster, schedule }, job, checksum);
    const found = [reason, checked?.passed, checked?.damagedKeys.toSorted()];
    assert.deepEqual(found, ["HashMismatch", 1, [key, newer.key]]);
  }
});

test("a check that matches no backup fails", async () => {
  const checking = verifyAll({ cluster, schedule: "shop/misspelt" }, stocked().job, checksum);
  await assert.rejects(checking, { code: "ArtifactMissing", message: /one of schedule shop\// });
});

test("the report names the newest five damaged backups", async () => {
  const destination = new MemoryDestination();
  const keys = [1, 2, 3, 4, 5, 6, 7].map((day) => storeSound(destination, day * dayMs).key);
  for (const key of keys) damage(destination, key);
  const { checked, message } = await verifyAll({ cluster }, jobOn(destination), checksum);
  assert.deepEqual(checked, { passed: 0, damaged: 7, damagedKeys: keys.slice(2).reverse() });
  assert.ok(message.includes(`The newest damaged one is ${keys.at(-1)}.`), message);
});

test("an older release withdraws an earlier pass by writing the manifest again", async () => {
  const { destination, manifest, key, job, verified } = stocked();
  await verifyKey(key, job, checksum);
  destination.nowMs += dayMs;
  destination.plant(manifestKey(key), encodeRecord(unverified(manifest)));
  assert.equal(await verified(), undefined);
  await verifyKey(key, job, checksum);
  assert.equal((await verified())?.kind, "Checksum");
});

test("a backup is verified and deleted by its key in a storage that cannot be listed", async (t) => {
  for (const code of ["AccessDenied", "InvalidConfig"] as const) {
    const { destination, key, job, deletedAt } = stocked();
    const list = t.mock.method(destination, "list", () => {
      throw new BackupError(code, "no");
    });
    assert.equal((await verifyKey(key, job, checksum)).outcome, "Succeeded");
    await assert.rejects(deleteArtifact(destination, key, "other", nowMs), /belongs to lineage/);
    assert.equal(await deleteArtifact(destination, key, lineage, nowMs), true);
    await assert.rejects(verifyKey(key, job, checksum), { code });
    const left = () => destination.keys.filter((it) => it.startsWith(key));
    assert.match(left().join(" "), /^\S+\.verification-\S+$/);
    list.mock.restore();
    await deletedAt(nowMs);
    assert.deepEqual(left(), []);
  }
});

test("a backup that was copied to another folder is verified; a renamed one names its key", async () => {
  const { destination, manifest, key, job } = stocked();
  const copyTo = (to: string): string => {
    store(destination, { ...manifest, key: to }, destination.objects.get(key)?.bytes);
    destination.plant(manifestKey(to), destination.objects.get(manifestKey(key))!.bytes);
    return to;
  };
  const copied = copyTo(key.replace(prefix, "kept/"));
  assert.equal((await verifyKey(copied, job, checksum)).manifest?.key, copied);
  await assert.rejects(
    verifyKey(copyTo("kept/monday.db"), job, checksum),
    new RegExp(`describes the key "${key}"`),
  );
});

test("a backup that cannot be read, or has lost its manifest, is reported and holds up no other", async () => {
  const { destination, hooks, job } = stocked();
  destination.objects.delete(manifestKey(storeSound(destination, "2026-05-03T00:00:00Z").key));
  hooks.before = async () => {
    hooks.before = undefined;
    throw new BackupError("AccessDenied", "the key is disabled");
  };
  const { outcome, message } = await verifyAll({ cluster }, job, checksum);
  assert.equal(outcome, "Failed");
  assert.match(message, /1 passed verification \(Checksum\), 0 damaged, 2 not checked/);
});

test("a storage that deletes nothing is not asked again for each old record", async (t) => {
  const { destination, key, job } = stocked();
  destination.keepsMs = 100 * dayMs;
  const deletions = t.mock.method(destination, "delete").mock;
  for (let i = 0; i < 20; i++) await verifyKey(key, job, checksum);
  assert.equal(deletions.callCount(), 2 * 20);
});

test("retention spares a backup that passes its first check while retention runs", async () => {
  const { destination, manifest, newer, key, job, deletedAt } = stocked();
  for (const it of [manifest, newer])
    destination.plant(manifestKey(it.key), encodeRecord(unverified(it)));
  const { list } = destination;
  destination.list = async function* (listed, range) {
    if (listed === key) {
      destination.list = list;
      await verifyKey(key, job, checksum);
    }
    yield* list.call(destination, listed, range);
  };
  assert.equal(await deletedAt(nowMs), 0);
});

test("a drill leaves the folder of another user's process alone", async (t) => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "quoin-scratch-"));
  for (const pid of [1, 2]) mkdirSync(join(scratch.path, `quoin-drill-${pid}-0`));
  t.mock.method(process, "kill", (pid: number) => {
    throw Object.assign(new Error("kill"), { code: pid === 1 ? "EPERM" : "ESRCH" });
  });
  await inScratch(scratch.path, { disk: createDisk() } as Machine, async () => {});
  assert.deepEqual(readdirSync(scratch.path), ["quoin-drill-1-0"]);
});
