// A bucket in memory, which can be slow, fail, lose its answers and be full.

import {
  alreadyExists,
  artifactMissing,
  BackupError,
  tooLarge,
} from "../../../../src/backup/errors.ts";
import { throwIfInterrupted } from "../../../../src/backup/interruption.ts";
import { isInRange } from "../../../../src/backup/object-keys.ts";
import type { Destination, ListingRange, StoredObject } from "../../../../src/backup/types.ts";
import type { SimRandom } from "../../random.ts";
import type { Ledger } from "../checks/ledger.ts";
import type { Program } from "../program.ts";
import type { Scene } from "../scene.ts";
import { Actor } from "../world.ts";

type Request = "read" | "write" | "delete";

export interface StorageFaults {
  /** The share of requests that fail before they have an effect, and of changes that fail after it. */
  failPercent: number;
  losePercent: number;
  /** The most that a request takes on each way. */
  delayMs: number;
  isFull: boolean;
}

export const calmStorage: Readonly<StorageFaults> = {
  failPercent: 0,
  losePercent: 0,
  delayMs: 15,
  isFull: false,
};

type Observer = Pick<Ledger, "stored" | "deleted">;

export class Storage {
  readonly #uri: string;
  readonly #observer: Observer;
  readonly faults: StorageFaults = { ...calmStorage };
  readonly #scene: Scene;
  readonly #random: SimRandom;
  readonly #server: Actor;
  readonly #objects = new Map<string, { bytes: Uint8Array; readonly modifiedMs: number }>();

  constructor(scene: Scene, uri = "s3://bucket", observer: Observer = scene.ledger) {
    this.#uri = uri;
    this.#observer = observer;
    this.#scene = scene;
    this.#random = scene.world.random.fork("storage");
    this.#server = new Actor(scene.world, "storage", scene.clocks.of("storage"));
  }

  /** Changes a byte, or cuts the object short. */
  damage(key: string): void {
    const object = this.#objects.get(key);
    if (object === undefined) return;
    // The first byte of a record, so that it cannot turn into another valid one.
    const at = key.endsWith(".json") ? 0 : this.#random.below(object.bytes.length);
    const changed = object.bytes.map((byte, i) => (i === at ? byte ^ 0x55 : byte));
    object.bytes = this.#random.chance(70) ? changed : changed.subarray(0, at);
  }

  lose(key: string): void {
    this.#objects.delete(key);
  }

  /** Removes a backup with its records. */
  loseAll(artifact: string): void {
    for (const key of this.#objects.keys()) if (key.startsWith(artifact)) this.lose(key);
  }

  /** The storage as one program sees it. After `signal` aborts, it can only delete. */
  open(program: Program, signal: AbortSignal | undefined): Destination {
    const ask = async <T>(request: Request, work: () => T): Promise<T> => {
      if (request !== "delete") throwIfInterrupted(signal);
      return await this.#ask(program, request, work);
    };
    const get = (key: string) => ask("read", () => this.#objects.get(key)?.bytes);
    const put = (key: string, bytes: Uint8Array) =>
      ask("write", () => this.#put(key, Uint8Array.from(bytes), program));
    const page = (prefix: string, range: ListingRange) =>
      ask("read", () => this.#page(prefix, range));
    const uri = this.#uri;
    const { pageKeys } = this.#scene.swarm;
    return {
      uri,
      async create(key) {
        const chunks: Uint8Array[] = [];
        return {
          write: async (chunk) => void chunks.push(Uint8Array.from(chunk)),
          commit: () => put(key, Buffer.concat(chunks)),
          abort: async () => {},
        };
      },
      async *read(key) {
        const bytes = await get(key);
        if (bytes === undefined) throw artifactMissing(key, uri);
        yield Buffer.from(bytes);
      },
      async readSmall(key, maxBytes) {
        const bytes = await get(key);
        if (bytes !== undefined && bytes.length > maxBytes) throw tooLarge(key, maxBytes);
        return bytes;
      },
      writeSmall: put,
      async *list(prefix, range = {}) {
        for (let { after } = range; ;) {
          const objects = await page(prefix, { ...range, after });
          yield* objects;
          if (objects.length < pageKeys) return;
          after = objects.at(-1)?.key;
        }
      },
      async *listHidden() {},
      folders: (prefix) => ask("read", () => this.#folders(prefix)),
      delete: (key) =>
        ask("delete", () => {
          if (this.#objects.delete(key)) this.#observer.deleted(key, program);
        }),
      sweep: async () => 0,
      close() {},
    };
  }

  /** A request that is under way has its effect even if the program dies. */
  async #ask<T>(program: Program, request: Request, work: () => T): Promise<T> {
    const { world } = this.#scene;
    const random = this.#random;
    const { faults } = this;
    const uri = this.#uri;
    const fault = (error: BackupError): BackupError => {
      program.storageFaultMs = world.nowMs;
      return error;
    };
    const unreachable = () =>
      fault(
        new BackupError("DestinationUnreachable", `${uri} does not answer.`, { transient: true }),
      );
    if (faults.delayMs > 1000) program.storageFaultMs = world.nowMs;
    await world.sleep(random.between(1, faults.delayMs));
    try {
      if (random.chance(faults.failPercent)) throw unreachable();
      if (request === "write" && faults.isFull)
        throw fault(new BackupError("DestinationFull", `${uri} is full.`));
      const result = work();
      if (request !== "read" && random.chance(faults.losePercent)) throw unreachable();
      return result;
    } finally {
      await world.sleep(random.between(1, faults.delayMs), program);
    }
  }

  #put(key: string, bytes: Uint8Array, by: Program): void {
    const there = this.#objects.get(key);
    if (there !== undefined && Buffer.compare(there.bytes, bytes) !== 0) throw alreadyExists(key);
    if (there !== undefined) return;
    this.#objects.set(key, { bytes, modifiedMs: this.#server.wallMs() });
    this.#observer.stored(key, bytes, by);
  }

  #folders(prefix: string): string[] {
    const keys = [...this.#objects.keys()].filter((it) => it.startsWith(prefix));
    const folders = keys.map((it) => it.slice(0, it.indexOf("/", prefix.length) + 1));
    return [...new Set(folders)].filter(Boolean).sort();
  }

  #page(prefix: string, range: ListingRange): StoredObject[] {
    const found: StoredObject[] = [];
    for (const [key, { bytes, modifiedMs }] of this.#objects) {
      if (key.startsWith(prefix) && isInRange(key, prefix, range))
        found.push({ key, sizeBytes: bytes.length, modifiedMs });
    }
    return found.sort((a, b) => (a.key < b.key ? -1 : 1)).slice(0, this.#scene.swarm.pageKeys);
  }
}
