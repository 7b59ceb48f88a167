import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { hasManifest, readCatalog } from "../../src/backup/catalog/catalog.ts";
import { encodeRecord } from "../../src/backup/catalog/records.ts";
import { BackupError, WrongContent } from "../../src/backup/errors.ts";
import { manifestKey } from "../../src/backup/object-keys.ts";
import type { CopyOptions } from "../../src/backup/options.ts";
import { deleteArtifact } from "../../src/backup/retention/remove.ts";
import { copy } from "../../src/backup/save/copy.ts";
import { openDestination } from "../../src/backup/storage/destination.ts";
import type { Manifest } from "../../src/backup/types.ts";
import { verifyKey } from "../../src/backup/verify/command.ts";
import type { VerifyMethod } from "../../src/backup/verify/verify.ts";
import {
  damage,
  jobOn,
  lineage,
  madeManifest,
  prefix,
  schedule,
  storeSound,
  unverified,
} from "./made-manifest.ts";
import { MemoryDestination } from "./memory-destination.ts";

const dayMs = 86_400_000;
const checksum = { kind: "Checksum" } as VerifyMethod;

/** Four backups, and an empty second storage. */
function pair(more: Partial<CopyOptions> = {}) {
  const from = new MemoryDestination();
  const to = new MemoryDestination();
  from.nowMs = to.nowMs = 10 * dayMs;
  const keys = [1, 2, 3, 4].map((day) => storeSound(from, day * dayMs).key);
  const cluster = { namespace: "shop", name: "orders" };
  const options = {
    kind: "copy",
    to: { kind: "s3", bucket: "b" },
    cluster,
    lineage,
    schedule,
    sweepAfterMs: 0,
    onlyEncrypted: false,
  } as const;
  const run = (second = jobOn(to)) => copy({ ...options, ...more }, jobOn(from), second);
  return { from, to, keys, run };
}

test("a copy takes what the second storage's retention keeps, once, and locks it", async () => {
  const { from, to, keys, run } = pair({
    retention: { keepLast: 2 },
    lock: { mode: "Governance", periodMs: dayMs },
  });
  storeSound(from, 5 * dayMs, { schedule: "shop/other" });
  assert.deepEqual((await run()).copied, { count: 2, present: 0 });
  assert.deepEqual(
    to.keys,
    keys.slice(2).flatMap((key) => [key, manifestKey(key)]),
  );
  for (const { lock } of to.objects.values()) assert.equal(lock?.until, "1970-01-12T00:00:00Z");
  assert.deepEqual((await run()).copied, { count: 0, present: 2 });
  storeSound(from, 6 * dayMs);
  to.nowMs += 2 * dayMs;
  assert.deepEqual((await run()).pruned, { deleted: 1, kept: 2 });
});

test("a copy whose retention cannot delete succeeds with a warning", async (t) => {
  const { from, to, run } = pair({ retention: { keepLast: 1 } });
  assert.equal((await run()).warning, undefined);
  storeSound(from, 6 * dayMs);
  const remove = to.delete.bind(to);
  t.mock.method(to, "delete", async (key: string) => {
    if (/\.db(\.\w+)?$/.test(key) && !key.endsWith(".json"))
      throw new BackupError("AccessDenied", "Denied.");
    await remove(key);
  });
  const { outcome, warning } = await run();
  assert.equal(outcome, "Succeeded");
  assert.match(warning ?? "", /Retention did not finish: .*Denied/);
});

test("a damaged backup is not copied, and does not hold up the others", async () => {
  const { from, to, keys, run } = pair();
  damage(from, keys[3]!);
  const { reason, copied } = await run();
  assert.deepEqual([reason, copied?.count], ["HashMismatch", 3]);
  assert.deepEqual(to.keys, from.keys.slice(0, -2));
});

test("a copy that is killed at any point is completed by the next one", async () => {
  for (let done = 0; done < 8; done++) {
    const { from, to, run } = pair();
    to.changesLeft = done;
    await assert.rejects(run(), /killed/);
    to.changesLeft = Number.POSITIVE_INFINITY;
    assert.equal((await run()).outcome, "Succeeded");
    for (const [key, { bytes }] of from.objects)
      assert.deepEqual(to.objects.get(key)?.bytes, bytes, key);
  }
});

test("a copy succeeds although another run overtakes it at any write", async () => {
  for (let at = 0; at < 4; at++) {
    const { to, keys, run } = pair();
    const { writeSmall } = to;
    let writes = 0;
    to.writeSmall = async (...args) => {
      if (writes++ === at) assert.equal((await run()).outcome, "Succeeded");
      await writeSmall.apply(to, args);
    };
    assert.equal((await run()).outcome, "Succeeded");
    const copies = (await readCatalog(to, prefix)).filter(hasManifest).map(({ key }) => key);
    assert.deepEqual(copies, keys);
  }
});

test("plain backups from before a schedule's encryption are not spread", async () => {
  const { from, to, run } = pair({ onlyEncrypted: true });
  const { key } = storeSound(from, 5 * dayMs, { encryption: { recipients: ["age1a"] } });
  await run();
  assert.deepEqual(to.keys, [key, manifestKey(key)]);
});

const storeEncrypted = (storage: MemoryDestination, day: number): string =>
  storeSound(storage, day * dayMs, {
    key: `${madeManifest(day * dayMs).key}.age`,
    encryption: { recipients: ["age1a"] },
  }).key;

test("no plain backup is copied beside an encrypted one, and a copy that falls behind fails", async () => {
  const { from, to, run } = pair();
  const key = storeEncrypted(from, 5);
  const { outcome, message } = await run();
  assert.equal(outcome, "Succeeded");
  assert.match(message, /4 left out/);
  storeSound(from, 6 * dayMs);
  const refused = await run();
  assert.deepEqual([refused.outcome, refused.reason], ["Failed", "InvalidConfig"]);
  assert.deepEqual(to.keys, [key, manifestKey(key)]);
  const next = storeEncrypted(from, 7);
  assert.equal((await run()).outcome, "Succeeded");
  assert.deepEqual(to.keys, [key, manifestKey(key), next, manifestKey(next)]);
});

test("a copy that was lost is reported", async () => {
  const { to, keys, run } = pair();
  await run();
  to.objects.delete(keys[0]!);
  const { reason, copied } = await run();
  assert.deepEqual([reason, copied], ["HashMismatch", { count: 0, present: 3 }]);
});

test("after a failed drill of the source, the second storage gets a good backup again", async () => {
  const { from, to, keys, run } = pair({ retention: { keepLast: 1 } });
  await run();
  const { read } = from;
  from.read = () => {
    throw new WrongContent("another HashKV");
  };
  await assert.rejects(verifyKey(keys[3]!, jobOn(from), checksum));
  from.read = read;
  await run();
  assert(to.objects.has(keys[2]!));
});

test("a folder that does not exist has nothing to delete, and the first copy makes it", async () => {
  using volume = mkdtempDisposableSync(join(tmpdir(), "quoin-copy-"));
  const destination = await openDestination({
    kind: "directory",
    directory: join(volume.path, "new"),
  });
  const { to, keys, run } = pair();
  assert.equal(await deleteArtifact(destination, keys[0] as string, lineage, 0), false);
  assert.deepEqual((await run({ ...jobOn(to), destination })).copied, { count: 4, present: 0 });
});

test("a copy that matches no backup fails, and names what is there", async () => {
  await assert.rejects(pair({ lineage: "misspelt" }).run(), {
    code: "ArtifactMissing",
    message: new RegExp(`lineage misspelt\\b.*newest .* lineage ${lineage}`),
  });
});

test("a copy into its own storage is refused under any name, and changes nothing", async () => {
  const { from, run } = pair({ retention: { keepLast: 1 } });
  const before = from.keys;
  const alias: MemoryDestination = Object.assign(new MemoryDestination(), {
    uri: "memory://alias",
    objects: from.objects,
  });
  await assert.rejects(run(jobOn(alias)), { code: "InvalidConfig", message: /memory:..alias/ });
  assert.deepEqual(from.keys, before);
  // A backup that is deleted between the two listings does not make them two storages.
  const { list } = alias;
  alias.list = (prefix, range) => {
    for (const key of before.slice(-2)) from.objects.delete(key);
    return list.call(alias, prefix, range);
  };
  await assert.rejects(run(jobOn(alias)), { code: "InvalidConfig" });
  assert.deepEqual(from.keys, before.slice(0, -2));
});

test("a second storage with the very same objects is another one", async () => {
  const { from, to, run } = pair();
  for (const [key, object] of from.objects) to.objects.set(key, object);
  assert.deepEqual((await run()).copied, { count: 0, present: 4 });
  assert.deepEqual(to.keys, from.keys);
});

test("a copy counts as verified once its source does, unless its own bytes have changed", async () => {
  const { from, to, run } = pair();
  const [sound, harmed] = [5, 6].map((day) => {
    const manifest = unverified(storeSound(from, day * dayMs));
    from.plant(manifestKey(manifest.key), encodeRecord(manifest));
    return manifest.key;
  }) as [string, string];
  await run();
  damage(to, harmed);
  for (const key of [sound, harmed]) await verifyKey(key, jobOn(from), checksum);
  assert.equal((await run()).reason, "HashMismatch");
  const copies = (await readCatalog(to, prefix)).filter(hasManifest).slice(-2);
  assert.deepEqual(
    copies.map(({ manifest, failure }) => manifest.verified?.kind ?? failure?.reason),
    ["Checksum", "HashMismatch"],
  );
});

test("a damaged copy does not keep an intact backup from being copied", async () => {
  const { to, keys, run } = pair({ retention: { keepLast: 2 } });
  await run();
  damage(to, keys[3]!);
  await assert.rejects(verifyKey(keys[3]!, jobOn(to), checksum));
  await run();
  assert(to.objects.has(keys[1]!) && to.objects.has(keys[2]!));
});

test("final and safety backups are copied, and retention neither counts nor deletes them", async () => {
  const { from, to, keys, run } = pair({ retention: { keepLast: 1 } });
  const unscheduled = (day: number, backup: string, of = lineage): string =>
    storeSound(from, day * dayMs, { backup, lineage: of, schedule: undefined as never }).key;
  const safety = unscheduled(0, "shop/undo-safety-1a2b3");
  const final = unscheduled(5, "shop/orders-final-1a2b3c4d");
  unscheduled(6, "shop/by-hand");
  unscheduled(7, "shop/orders-final-5e6f7a8b", "stranger");
  await run();
  assert.deepEqual((await run()).copied, { count: 0, present: 3 });
  assert.deepEqual(
    to.keys,
    [safety, keys[3]!, final].flatMap((key) => [key, manifestKey(key)]),
  );
});

for (const stem of ["shop/", "shop/archive-"]) {
  const labelsOf = (digit: string) => ({
    lineage: digit.repeat(16),
    schedule: stem + digit.repeat(16),
  });

  /** Cluster "a" has one backup with its default schedule. Each save's clock is a day further behind. */
  function withDefaults() {
    const options = { ...labelsOf("a"), retention: { keepLast: 1 } };
    const { from, to, run } = pair(options);
    const beginnings = new Map<string, number>();
    const parentOf: Record<string, string> = { b: "a", c: "b", d: "a" };
    let saves = 0;
    const save = (id: string, change: Partial<Manifest> = {}): string => {
      const sequence = 100 * dayMs + ++saves;
      const since = beginnings.get(id) ?? sequence;
      beginnings.set(id, since);
      return storeSound(from, (10 - saves) * dayMs, {
        ...labelsOf(id),
        ...(id !== "a" && { ancestors: [labelsOf("a").lineage] }),
        origin: { sequence, line: { id, since, ...(parentOf[id] && { parent: parentOf[id] }) } },
        ...change,
      }).key;
    };
    return { to, run, save, options, first: save("a") };
  }

  test(`a copy of ${stem}LINEAGE follows the cluster through its restores, and prunes each on its own`, async () => {
    const { to, run, save, first } = withDefaults();
    save("b");
    const second = save("b");
    assert.deepEqual((await run()).copied, { count: 2, present: 0 });
    const third = save("c", { ancestors: [labelsOf("b").lineage, labelsOf("a").lineage] });
    await run();
    const newest = save("c", { ancestors: [labelsOf("b").lineage, labelsOf("a").lineage] });
    const { outcome, warning, outlook, message } = await run();
    assert.equal(outcome, "Succeeded");
    assert.deepEqual(
      [first, second, third, newest].map((key) => to.objects.has(key)),
      [true, true, false, true],
    );
    assert.deepEqual([warning, outlook], [undefined, "Newest"]);
    assert.match(message, new RegExp(`until you delete them: --key=${second} `));
    // A member that was left behind without a quorum is no sign of life.
    save("a", { possiblyStale: true });
    const later = save("c", { ancestors: [labelsOf("b").lineage, labelsOf("a").lineage] });
    assert.deepEqual([(await run()).outlook, to.objects.has(later)], ["Newest", true]);
  });

  test(`a copy of ${stem}LINEAGE follows a guess, and does not prune by it`, async () => {
    const { to, run, save, first } = withDefaults();
    const keys = [first, save("f"), save("f")];
    const { outlook, message } = await run();
    assert.deepEqual([outlook, keys.filter((key) => !to.objects.has(key))], ["Newest", []]);
    assert(message.includes(`To prune them, copy with --schedule=${labelsOf("f").schedule} `));
  });

  test(`a copy of ${stem}LINEAGE fails beside an emptied cluster, until it gets the flags that it names`, async () => {
    const { to, run, save, options, first } = withDefaults();
    const emptied = save("e", { ancestors: [] });
    const { reason, message } = await run();
    assert.equal(reason, "InvalidConfig");
    assert.deepEqual(to.keys, [first, manifestKey(first)]);
    const wanted = labelsOf("e");
    assert(message.includes(`--schedule=${wanted.schedule} --lineage=${wanted.lineage} `), message);
    Object.assign(options, wanted);
    const { outcome, warning, outlook } = await run();
    assert.deepEqual([outcome, outlook, to.objects.has(emptied)], ["Succeeded", "Other", true]);
    assert.match(warning ?? "", /second storage\. A restore would now refuse to choose/);
    assert.match(warning ?? "", /That cluster's backups have the ID a\./);
    await deleteArtifact(to, first, labelsOf("a").lineage, to.nowMs);
    assert.equal((await run()).warning, undefined);
  });

  test(`a copy of ${stem}LINEAGE only warns of a drill beside a living source`, async () => {
    const { to, run, save } = withDefaults();
    save("d");
    const own = save("a");
    assert.equal((await run()).warning, undefined);
    const drill = save("d");
    const { outcome, warning } = await run();
    assert.equal(outcome, "Succeeded");
    assert(warning?.includes(drill));
    assert.deepEqual(to.keys, [own, manifestKey(own)]);
  });
}

test("a copy of a named schedule prunes a cluster that was restored under a new lineage", async () => {
  const { from, to, keys, run } = pair({ retention: { keepLast: 1 } });
  const line = { id: "b", since: 5 * dayMs, parent: "a" };
  const [, newest] = [5, 6].map((day) => {
    const origin = { sequence: day * dayMs, line };
    return storeSound(from, day * dayMs, { lineage: "later", ancestors: [lineage], origin }).key;
  });
  await run();
  assert.deepEqual(
    to.keys,
    [keys[3]!, newest!].flatMap((key) => [key, manifestKey(key)]),
  );
});

test("a copy of a named schedule warns while the restored cluster has only other schedules", async () => {
  const { from, run } = pair();
  const restored = { lineage: "later", ancestors: [lineage] };
  storeSound(from, 5 * dayMs, { ...restored, schedule: "shop/other" });
  const { outcome, warning } = await run();
  assert.equal(outcome, "Succeeded");
  assert.match(warning ?? "", /copy with --schedule=shop\/other --lineage=later /);
  storeSound(from, 6 * dayMs, restored);
  storeSound(from, 7 * dayMs, { ...restored, schedule: "shop/other" });
  const later = await run();
  assert.equal(later.warning, undefined);
  assert.match(later.message, /another schedule or none: 1/);
});

function failOutsidePrefix(storage: MemoryDestination, error: BackupError): void {
  const folders = storage.folders.bind(storage);
  storage.folders = (below) => (below.startsWith(prefix) ? folders(below) : Promise.reject(error));
}

test("a copy whose second storage cannot be checked says so, and succeeds", async () => {
  const { to, run } = pair();
  failOutsidePrefix(to, new BackupError("DestinationFailed", "It is broken."));
  const { outcome, outlook, warning, message } = await run();
  assert.deepEqual([outcome, outlook, warning], ["Succeeded", "Unchecked", undefined]);
  assert.match(message, /could not be checked: It is broken/);
});

test("credentials for one cluster's prefix are enough for the check", async () => {
  const { to, run } = pair();
  failOutsidePrefix(to, new BackupError("AccessDenied", "Denied."));
  const { outlook, warning } = await run();
  assert.deepEqual([outlook, warning], ["Newest", undefined]);
});
