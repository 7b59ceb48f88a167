import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { BackupError, WrongContent } from "../../src/backup/errors.ts";
import { type Job, Steps } from "../../src/backup/job.ts";
import { manifestKey } from "../../src/backup/keys.ts";
import { parseManifest, writeClaim } from "../../src/backup/manifest.ts";
import { prune } from "../../src/backup/retention/prune.ts";
import type { Machine } from "../../src/backup/save/drill.ts";
import { verify, verifyOwn } from "../../src/backup/save/verify.ts";
import type { Manifest } from "../../src/backup/types.ts";
import { lineage, madeManifest, prefix, schedule, store, unverified } from "./made-manifest.ts";
import { MemoryDestination } from "./memory-destination.ts";

const nowMs = Date.parse("2026-05-20T00:00:00Z");
const dayMs = 86_400_000;
const scope = { prefix, lineage, schedule };
/** Checksum verification does not use the machine. */
const machine = {} as Machine;

/** A storage that runs a hook before each call. */
class Watched extends MemoryDestination {
  #before: (call: number) => Promise<void> = async () => {};
  #calls = 0;
  #isBusy = false;

  /** Sets the hook and restarts the count. The hook's own calls are not counted. */
  watch(before: (call: number) => Promise<void>): void {
    this.#before = before;
    this.#calls = 0;
  }

  async #call(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    await this.#before(this.#calls++);
    this.#isBusy = false;
  }

  override async *read(key: string): AsyncIterable<Uint8Array> {
    await this.#call();
    yield* super.read(key);
  }

  override async readSmall(key: string, maxBytes: number): Promise<Uint8Array | undefined> {
    await this.#call();
    return super.readSmall(key, maxBytes);
  }

  override async writeSmall(key: string, bytes: Uint8Array): Promise<void> {
    await this.#call();
    await super.writeSmall(key, bytes);
  }

  override async delete(key: string): Promise<void> {
    await this.#call();
    await super.delete(key);
  }
}

function jobOn(destination: MemoryDestination): Job {
  const ignore = () => {};
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore } as never;
  const steps = new Steps(logger, () => nowMs);
  const { signal } = new AbortController();
  return { destination, logger, signal, steps, nowMs: () => nowMs, version: "0.1.0" };
}

/** Bytes that pass the checksum, and their manifest. */
function artifact(time: string): { readonly manifest: Manifest; readonly bytes: Uint8Array } {
  const data = Buffer.alloc(1024, time);
  const sha256 = (of: Uint8Array) => createHash("sha256").update(of);
  const bytes = Buffer.concat([data, sha256(data).digest()]);
  const sizes = { sizeBytes: bytes.byteLength, snapshotBytes: bytes.byteLength };
  const more = { compression: "none", sha256: sha256(bytes).digest("hex"), ...sizes } as const;
  const made = madeManifest(time, more);
  return { manifest: { ...made, key: made.key.replace(/\.zst$/, "") }, bytes };
}

async function stored(destination: MemoryDestination, change: Partial<Manifest> = {}) {
  const { manifest, bytes } = artifact("2026-05-01T00:00:00Z");
  const all = { ...unverified(manifest), ...change };
  await store(destination, all);
  await destination.writeSmall(all.key, bytes);
  return all;
}

const checksum = (destination: MemoryDestination, manifest: Manifest): Promise<Manifest> =>
  verify(manifest, "Checksum", jobOn(destination), machine, "/none");

test("verify() is spared by the retention of other runs while it reads the object", async () => {
  const since = new Date(nowMs).toISOString();
  const lastWeek = new Date(nowMs - 7 * dayMs).toISOString();
  // A new backup already has `verifying`. Otherwise, or if the mark is stale, setting it takes four
  // calls.
  for (const [reads, change] of [
    [0, { verifying: { since } }],
    [4, {}],
    [4, { verifying: { since: lastWeek } }],
  ] as const) {
    const destination = new Watched();
    const manifest = await stored(destination, change);
    await store(destination, madeManifest("2026-05-02T00:00:00Z"));
    const counts: number[] = [];
    const pruneNow = async (): Promise<void> => {
      counts.push((await prune(destination, scope, { keepLast: 1 }, nowMs)).deleted);
    };
    destination.watch(async (call) => (call === reads ? pruneNow() : undefined));
    const verified = await checksum(destination, manifest);
    assert.deepEqual([verified.verified?.kind, verified.verifying], ["Checksum", undefined]);
    await pruneNow();
    assert.deepEqual(counts, [0, 1]);
  }
});

test("prune() waits a day for a run that verifies, and no longer", async () => {
  const destination = new MemoryDestination();
  const since = new Date(nowMs).toISOString();
  const { key } = await stored(destination, { verifying: { since } });
  await store(destination, madeManifest("2026-05-02T00:00:00Z"));
  const deletedAt = async (ms: number) =>
    (await prune(destination, scope, { keepLast: 1 }, ms)).deleted;
  assert.equal(await deletedAt(nowMs + dayMs - 1), 0);
  assert(destination.objects.has(key));
  assert.equal(await deletedAt(nowMs + dayMs), 1);
});

test("verify() promises nothing of an artefact that is deleted at any moment of it", async () => {
  const calls = 10;
  for (let first = 0; first < calls; first++) {
    for (let second = first; second < calls; second++) {
      for (let third = second; third < calls; third++) {
        const destination = new Watched();
        const manifest = await stored(destination);
        const { key } = manifest;
        const steps: [number, () => Promise<void>][] = [
          [first, () => writeClaim(destination, { key, state: "deleting", lineage }, nowMs)],
          [second, () => destination.delete(key)],
          [third, () => destination.delete(manifestKey(key))],
        ];
        const upTo = async (call: number) => {
          while (steps[0] !== undefined && steps[0][0] <= call) await steps.shift()?.[1]();
        };
        destination.watch(upTo);
        await checksum(destination, manifest).catch((error: unknown) => {
          assert(error instanceof BackupError && error.code === "ArtifactMissing", String(error));
        });
        destination.watch(async () => {});
        await upTo(calls);
        assert.deepEqual([...destination.objects.keys()], [], `${first} ${second} ${third}`);
      }
    }
  }
});

test("verify() takes `verified` away when the object is found damaged, and only then", async () => {
  const verified = { kind: "Restore", time: "2026-05-01T00:10:00Z" } as const;
  const destination = new MemoryDestination();
  const manifest = await stored(destination, { verified });
  const promise = () => {
    const bytes = destination.objects.get(manifestKey(manifest.key))?.bytes ?? Buffer.alloc(0);
    const found = parseManifest(bytes, manifest.key);
    return found.kind === "manifest" ? found.manifest : undefined;
  };
  const { read } = destination;
  /** Fails the third read. The first two only check that the object exists. */
  const failWith = (error: Error): void => {
    let reads = 0;
    destination.read = (key) => {
      if (++reads === 3) throw error;
      return read.call(destination, key);
    };
  };
  // An unreachable storage or a local drill failure does not prove the object bad.
  for (const code of ["DestinationUnreachable", "DrillFailed"] as const) {
    failWith(new BackupError(code, "no answer"));
    await assert.rejects(checksum(destination, manifest), { code });
    assert.deepEqual(promise(), manifest);
  }
  failWith(new WrongContent("another HashKV"));
  await assert.rejects(checksum(destination, manifest), { code: "DrillFailed" });
  assert.deepEqual(promise(), unverified(manifest));
  await store(destination, manifest);
  destination.read = read;
  const { bytes } = destination.objects.get(manifest.key) ?? { bytes: Buffer.alloc(0) };
  await destination.writeSmall(manifest.key, Buffer.from(bytes).fill(1, 100, 101));
  await assert.rejects(checksum(destination, manifest), { code: "HashMismatch" });
  assert.deepEqual(promise(), unverified(manifest));
});

test("verifyOwn() takes back what is not what was sent, and a manifest of nothing", async () => {
  for (const damage of ["changed", "gone"]) {
    const destination = new MemoryDestination();
    const manifest = await stored(destination);
    if (damage === "gone") await destination.delete(manifest.key);
    else await destination.writeSmall(manifest.key, new Uint8Array(5));
    const job = { ...jobOn(destination), stored: { manifest } };
    await assert.rejects(verifyOwn(manifest, "Checksum", job, machine, "/none"), BackupError);
    assert.deepEqual([[...destination.objects.keys()], job.stored], [[], undefined], damage);
  }
});
