// The contract of `Destination`, as tests that every kind of storage runs.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { type TestContext, test } from "node:test";
import { BackupError } from "../../../src/backup/errors.ts";
import { destinationFrom, openDestination } from "../../../src/backup/storage/destination.ts";
import { offer } from "../../../src/backup/storage/first-writer.ts";
import type { Variables } from "../../../src/backup/storage/kind.ts";
import type { Destination, Lock } from "../../../src/backup/types.ts";

export interface Storage {
  /** Opens the storage at `folder`, which no other test uses. The contract closes it. */
  open(folder: string, signal?: AbortSignal): Promise<Destination>;
  /** Whether it keeps a deleted object as a version that can be read. */
  readonly versions?: boolean;
  /** Whether it can lock an object. If not, it must refuse to. */
  readonly locks?: boolean;
  /** Sets or lifts a legal hold, as an administrator would. */
  hold?(folder: string, key: string, isHeld: boolean): Promise<void>;
  /** Counts the unfinished uploads or files, where they can be seen. */
  unfinished?(folder: string): Promise<number>;
  /** Why it cannot run on this machine. */
  readonly skip?: string | false;
}

const mebibyte = 1 << 20;
const key = "shop/orders/20260501T000000Z-00000001.db";
const text = (words: string): Buffer => Buffer.from(words);

/** Opens a storage by the Job's flags, which are given by name. */
export const openByFlags = async (flags: object, env: Variables, signal?: AbortSignal) =>
  await openDestination(destinationFrom(new Map(Object.entries(flags))), signal, env);

export const lockForAnHour = (mode: Lock["mode"] = "Governance"): Lock => ({
  mode,
  until: new Date(Date.now() + 3_600_000).toISOString().replace(/\.\d+Z$/, "Z"),
});

export async function put(
  destination: Destination,
  at: string,
  bytes: Uint8Array,
  lock?: Lock,
): Promise<void> {
  const writer = await destination.create(at, { sizeBytes: bytes.byteLength, lock });
  for (let from = 0; from < bytes.byteLength; from += mebibyte) {
    await writer.write(bytes.subarray(from, from + mebibyte));
  }
  await writer.commit();
}

export const get = async (destination: Destination, at: string, version?: string) =>
  Buffer.concat(await Array.fromAsync(destination.read(at, version)));

export const listed = (destination: Destination, prefix: string): Promise<string[]> =>
  Array.fromAsync(destination.list(prefix), (object) => object.key);

export const failsAs = (code: BackupError["code"], message: RegExp) => (error: unknown) => {
  assert(error instanceof BackupError, String(error));
  assert.deepEqual([error.code, message.test(error.message)], [code, true], error.message);
  return true;
};

export const sha256 = (bytes: Uint8Array): string =>
  createHash("sha256").update(bytes).digest("hex");

interface Opened {
  readonly destination: Destination;
  readonly folder: string;
  readonly stop: AbortController;
  assertAllFinished(): Promise<void>;
}
type Check = (title: string, body: (opened: Opened) => Promise<void>) => void;

/** Registers the contract's tests for one storage. */
export function destinationContract(name: string, storage: Storage): void {
  const check: Check = (title, body) =>
    void test(`${name}: ${title}`, { skip: storage.skip ?? false }, async (t: TestContext) => {
      const folder = `contract/${randomBytes(6).toString("hex")}`;
      const stop = new AbortController();
      const destination = await storage.open(folder, stop.signal);
      t.after(() => destination.close());
      const assertAllFinished = async () => {
        if (storage.unfinished) assert.equal(await storage.unfinished(folder), 0);
      };
      await body({ destination, folder, stop, assertAllFinished });
    });
  checkWriting(check);
  checkListing(check);
  checkVersions(check, storage);
  checkLocks(check, storage);
}

function checkWriting(check: Check): void {
  check("an object of no, few and many bytes is seen after commit(), whole", async (opened) => {
    const { destination } = opened;
    for (const size of [0, 5, 8 * mebibyte, 8 * mebibyte + 1, 20 * mebibyte]) {
      const at = `${key}.${size}.x`;
      const bytes = randomBytes(size);
      const writer = await destination.create(at, { sizeBytes: size });
      for (let n = 0; n < size; n += 700_001) await writer.write(bytes.subarray(n, n + 700_001));
      assert.deepEqual(await listed(destination, at), []);
      await assert.rejects(get(destination, at), failsAs("ArtifactMissing", /There is no shop/));
      await writer.commit();
      const sizes = await Array.fromAsync(destination.list(at), (it) => [it.key, it.sizeBytes]);
      assert.deepEqual(sizes, [[at, size]]);
      assert.equal(sha256(await get(destination, at)), sha256(bytes));
    }
    await opened.assertAllFinished();
  });

  check("abort() leaves nothing, and after commit() it takes nothing back", async (opened) => {
    const { destination } = opened;
    const writer = await destination.create(key, { sizeBytes: 5 });
    await writer.write(text("hello"));
    await writer.abort();
    await opened.assertAllFinished();
    await assert.rejects(writer.write(text("more")), { code: "DestinationFailed" });
    const again = await destination.create(key, { sizeBytes: 5 });
    await again.write(text("hello"));
    await again.commit();
    await again.abort();
    assert.equal(String(await get(destination, key)), "hello");
  });

  check(
    "a taken key is refused at create(), and at commit() of a slower writer",
    async (opened) => {
      const { destination } = opened;
      for (const size of [5, 9 * mebibyte]) {
        const at = `${key}.${size}`;
        const slow = await destination.create(at, { sizeBytes: size });
        await slow.write(Buffer.alloc(size, "s"));
        await put(destination, at, text("fast"));
        const isTaken = failsAs("AlreadyExists", /left as it is/);
        await assert.rejects(destination.create(at, { sizeBytes: 1 }), isTaken);
        await assert.rejects(slow.commit(), isTaken);
        assert.equal(String(await get(destination, at)), "fast");
      }
      await opened.assertAllFinished();
    },
  );

  check("the signal of one read() ends that read, and no other", async ({ destination }) => {
    await put(destination, key, text("x"));
    const chunks = destination.read(key, undefined, AbortSignal.abort());
    await assert.rejects(Array.fromAsync(chunks), { code: "Interrupted" });
    assert.equal(String(await get(destination, key)), "x");
  });

  check("writeSmall() never replaces, and readSmall() is bounded", async (opened) => {
    const { destination } = opened;
    assert.equal(await destination.readSmall(key, 10), undefined);
    await destination.writeSmall(key, text("one"));
    assert.equal(String(await destination.readSmall(key, 3)), "one");
    await destination.writeSmall(key, text("one"));
    for (const other of ["two", "o", "one more"])
      await assert.rejects(destination.writeSmall(key, text(other)), { code: "AlreadyExists" });
    assert.equal(String(await get(destination, key)), "one");
    const isLarge = failsAs("InvalidSnapshot", /more than 2 bytes/);
    await assert.rejects(destination.readSmall(key, 2), isLarge);
    await opened.assertAllFinished();
  });

  check("writers that offer a key at once all read the same bytes", async ({ destination }) => {
    const offerAndRead = async (at: string, words: string): Promise<string> => {
      await offer(destination, at, text(words));
      return String(await get(destination, at));
    };
    const keys = ["a/1", "a/2", "a/3", "a/4", "a/5"];
    for (const at of keys) {
      const read = await Promise.all(["x", "y", "z"].map((words) => offerAndRead(at, words)));
      read.push(await offerAndRead(at, "late"));
      assert.match(read.join(""), /^(xxxx|yyyy|zzzz)$/);
    }
    // Only a storage that votes holds anything else afterwards.
    const others = (await listed(destination, "")).filter((at) => !keys.includes(at));
    const votes = others.filter((at) => at.includes(".vote-"));
    assert.deepEqual(others, destination.voting ? votes : []);
  });

  check("after the signal every step ends, but abort() and delete() clean up", async (opened) => {
    const { destination, stop } = opened;
    await put(destination, `${key}.gz`, text("to be taken back"));
    const writer = await destination.create(key, { sizeBytes: 0 });
    await writer.write(Buffer.alloc(9 * mebibyte));
    stop.abort();
    await assert.rejects(writer.commit(), { code: "Interrupted" });
    await assert.rejects(destination.create(key, { sizeBytes: 1 }), { code: "Interrupted" });
    await assert.rejects(get(destination, key), { code: "Interrupted" });
    await assert.rejects(destination.folders(""), { code: "Interrupted" });
    await writer.abort();
    await destination.delete(`${key}.gz`);
    await opened.assertAllFinished();
  });
}

function checkListing(check: Check): void {
  check("list() is in the order of the keys' bytes, and below the prefix only", async (opened) => {
    const { destination } = opened;
    const keys = [
      "a-b/x.db",
      "a/B.db",
      "a/b.db",
      "a/b.db.manifest.json",
      "a/b/z.db",
      "a/é.db",
      "b/x",
    ];
    for (const it of keys.toReversed()) await put(destination, it, text(it));
    for (const prefix of ["", "a/", "a/b", "nothing/"]) {
      const below = keys.filter((it) => it.startsWith(prefix));
      assert.deepEqual(await listed(destination, prefix), below);
    }
    const ranged = destination.list("a/", { after: "a/B.db", before: "a/b/" });
    assert.deepEqual(await Array.fromAsync(ranged, (it) => it.key), keys.slice(2, 4));
    for await (const object of destination.list("")) {
      assert.equal(object.sizeBytes, Buffer.byteLength(object.key));
      assert(Math.abs(object.modifiedMs - Date.now()) < 600_000);
    }
  });

  check("a shallow list() leaves out what is in folders", async ({ destination }) => {
    const keys = ["a/1.db", "a/2.db", "a/archive/log/x", "a/archive/y", "a/z.db", "b/deep/x"];
    for (const it of keys) await put(destination, it, text(it));
    const shallow = (prefix: string, after?: string): Promise<string[]> =>
      Array.fromAsync(destination.list(prefix, { after, isShallow: true }), (it) => it.key);
    assert.deepEqual(await shallow("a/"), ["a/1.db", "a/2.db", "a/z.db"]);
    assert.deepEqual(await shallow("a/", "a/1.db"), ["a/2.db", "a/z.db"]);
    assert.deepEqual(await shallow("a/archive/"), ["a/archive/y"]);
    for (const prefix of ["", "a", "b/", "nothing/"]) assert.deepEqual(await shallow(prefix), []);
    await destination.delete("a/archive/y");
    assert.deepEqual(await Array.fromAsync(destination.listHidden("a/", { isShallow: true })), []);
  });

  check("a list() that begins in one folder goes on in the next", async ({ destination }) => {
    const keys = ["a/h/log/1", "a/h/log/3", "a/h/proofs/0", "a/h/sealed/0", "a/i/log/0"];
    for (const it of keys) await put(destination, it, text(it));
    const rest = destination.list("a/h/", { after: "a/h/log/2" });
    assert.deepEqual(await Array.fromAsync(rest, (it) => it.key), keys.slice(1, 4));
  });

  check("a list() with `enough` has at least the first objects", async ({ destination }) => {
    const keys = ["a/1", "a/20", "a/21/x", "a/22", "a/23", "a/3"];
    for (const it of keys) await put(destination, it, text(it));
    const first = destination.list("a/2", { after: "a/20", enough: 2 });
    assert.deepEqual((await Array.fromAsync(first, (it) => it.key)).slice(0, 2), keys.slice(2, 4));
  });

  check(
    "folders() has the folders directly below the prefix, in order",
    async ({ destination }) => {
      const keys = [
        "a-b/x",
        "a/B/x",
        "a/b/deep/x",
        "a/b/x",
        "a/b/y",
        "a/file",
        "a/é +/x",
        "b/x",
        "top",
      ];
      for (const it of keys.toReversed()) await put(destination, it, text(it));
      assert.deepEqual(await destination.folders(""), ["a-b/", "a/", "b/"]);
      assert.deepEqual(await destination.folders("a/"), ["a/B/", "a/b/", "a/é +/"]);
      for (const prefix of ["b/", "nothing/", "top/"])
        assert.deepEqual(await destination.folders(prefix), []);
      await assert.rejects(destination.folders("../"), { code: "InvalidConfig" });
    },
  );

  check("delete() is done once the object is gone, however it went", async ({ destination }) => {
    await put(destination, key, text("x"));
    await destination.delete(key);
    await destination.delete(key);
    await destination.delete("never/was");
    assert.deepEqual(await listed(destination, ""), []);
  });

  check("keys do not lead out of the storage", async ({ destination }) => {
    for (const it of ["../x", "/etc/passwd", "a/../../x"]) {
      await assert.rejects(async () => get(destination, it), { code: "InvalidConfig" });
      await assert.rejects(destination.create(it, { sizeBytes: 1 }), { code: "InvalidConfig" });
      await assert.rejects(destination.delete(it), { code: "InvalidConfig" });
    }
  });
}

function checkVersions(check: Check, { versions = false }: Storage): void {
  check(`a deleted object is ${versions ? "hidden" : "gone"}`, async ({ destination }) => {
    for (const words of ["older", "newest"]) {
      for (const at of ["a/deleted", "b/deleted", "a/back"]) {
        await put(destination, at, text(words));
        await destination.delete(at);
      }
    }
    await put(destination, "a/back", text("again"));
    assert.deepEqual(await listed(destination, ""), ["a/back"]);
    assert.equal(await destination.readSmall("a/deleted", 10), undefined);
    const hidden = await Array.fromAsync(destination.listHidden("a/"));
    assert.deepEqual(
      hidden.map((it) => [it.key, it.sizeBytes]),
      versions ? [["a/deleted", 6]] : [],
    );
    for (const { key, version } of hidden) {
      assert.equal(String(await get(destination, key, version)), "newest");
      assert.equal(String(await destination.readSmall(key, 10, version)), "newest");
    }
    assert.deepEqual(await Array.fromAsync(destination.listHidden("nothing/")), []);
  });
}

function checkLocks(check: Check, { locks = false, hold }: Storage): void {
  const title = locks ? "a locked object is not deleted" : "a lock is refused, and nothing stays";
  check(title, async ({ destination }) => {
    const writes = {
      large: () => put(destination, "large", Buffer.alloc(9 * mebibyte), lockForAnHour()),
      little: () => put(destination, "little", text("x"), lockForAnHour("Compliance")),
      small: () => destination.writeSmall("small", text("x"), lockForAnHour()),
    };
    for (const [at, write] of Object.entries(writes)) {
      if (locks) {
        await write();
        await assert.rejects(destination.delete(at), failsAs("ObjectLocked", /locked until/));
      } else await assert.rejects(write(), failsAs("InvalidConfig", /emove the lock/));
    }
    if (!locks) await put(destination, "plain", text("x"));
    assert.deepEqual(await listed(destination, ""), locks ? Object.keys(writes) : ["plain"]);
  });

  if (hold === undefined) return;
  check("a held object stays visible until its hold is lifted", async ({ destination, folder }) => {
    await put(destination, key, text("x"));
    await hold(folder, key, true);
    await assert.rejects(destination.delete(key), failsAs("ObjectLocked", /hold/));
    assert.deepEqual(await listed(destination, ""), [key]);
    await hold(folder, key, false);
    await destination.delete(key);
    assert.deepEqual(await listed(destination, ""), []);
  });
}
