/**
 * The Destination of a cloud that has conditional writes and uploads in parts.
 * Terms: src/backup/DESIGN.md#terms
 */

import { randomBytes } from "node:crypto";
import { alreadyExists, BackupError, isOf, tooLarge } from "../../errors.ts";
import {
  assertKey,
  assertPrefix,
  isBeforeEnd,
  isInRange,
  temporaryStart,
} from "../../object-keys.ts";
import type {
  Destination,
  HiddenObject,
  ListingRange,
  Lock,
  NewObject,
  ObjectWriter,
  StoredObject,
} from "../../types.ts";
import { sortedFolders } from "../folders.ts";
import { type RemoteObject, resumableDownload } from "../remote/download.ts";
import { LockChecks } from "../remote/lock-checks.ts";
import { eitherSignal, untilCleanedUp } from "../remote/retry.ts";
import { writeOnce } from "../write-once.ts";
import type { CloudService, ListedPage, Listing, ObjectFacts } from "./service.ts";
import { CloudSession } from "./session.ts";
import { partWriter } from "./writer.ts";

const cancelMs = 10_000;

export class CloudDestination implements Destination {
  readonly uri: string;
  readonly #service: CloudService;
  readonly #session: CloudSession;
  /** Empty, or ends in a slash. */
  readonly #root: string;
  readonly #signal: AbortSignal | undefined;
  readonly #lockChecks = new LockChecks();
  /** Until a listing has succeeded, status 404 may mean that the bucket is missing. */
  #hasBucket = false;

  constructor(service: CloudService, uri: string, prefix = "", signal?: AbortSignal) {
    assertPrefix(prefix);
    this.uri = uri;
    this.#service = service;
    this.#session = new CloudSession(service, uri);
    this.#root = prefix && `${prefix}/`;
    this.#signal = signal;
  }

  async create(key: string, { lock, isKeyRandom, partBytes }: NewObject): Promise<ObjectWriter> {
    assertKey(key);
    if (lock) await this.#lockChecks.beforeWrite();
    if (!isKeyRandom && (await this.#stat(key, this.#signal)) !== undefined)
      throw alreadyExists(key);
    const id = randomBytes(12).toString("hex");
    const upload = this.#service.upload(this.#root + key, id, lock);
    const aborted = new AbortController();
    const signal = AbortSignal.any([aborted.signal, ...(this.#signal ? [this.#signal] : [])]);
    const send = async (part: Buffer, offset: number, isLast: boolean): Promise<void> => {
      try {
        await this.#session.try(`store ${key}`, signal, (attemptSignal) =>
          upload.send(part, offset, isLast, attemptSignal),
        );
      } catch (error) {
        // An attempt whose answer was lost may have committed the object.
        const found = await this.#stat(key, signal).catch(() => undefined);
        if (found !== undefined && found.uploadId !== id) throw alreadyExists(key);
        if (isOf(error, ["ArtifactMissing"]) && !found)
          throw new BackupError("DestinationFailed", error.message, { transient: true });
        if (found === undefined) throw error;
      }
      if (!isLast || lock === undefined) return;
      await this.#lockChecks.afterWrite(async () => {
        await this.#assertLocked(key, lock);
        if (upload.finishLock)
          await this.#session.try(`lock ${key}`, this.#signal, upload.finishLock);
      });
    };
    const cancel = (): Promise<void> => {
      aborted.abort();
      return upload.cancel(AbortSignal.timeout(cancelMs));
    };
    return partWriter(send, cancel, partBytes);
  }

  async *read(key: string, version?: string, own?: AbortSignal): AsyncGenerator<Uint8Array> {
    assertKey(key);
    const signal = eitherSignal(this.#signal, own);
    const get: RemoteObject["get"] = async (offset, tag) => {
      const wanted = { key: this.#root + key, version, tag };
      const request = () => this.#session.transfer(`read ${key}`, wanted, offset, signal);
      try {
        return (await this.#unlessMissing(signal, request)) ?? "Absent";
      } catch (error) {
        // The session gives this code to a failed condition.
        if (isOf(error, ["HashMismatch"])) return "Replaced";
        throw error;
      }
    };
    yield* resumableDownload({ key, uri: this.uri, get }, signal);
  }

  async readSmall(
    key: string,
    maxBytes: number,
    version?: string,
  ): Promise<Uint8Array | undefined> {
    const chunks: Uint8Array[] = [];
    let length = 0;
    try {
      for await (const chunk of this.read(key, version)) {
        length += chunk.length;
        if (length > maxBytes) throw tooLarge(key, maxBytes);
        chunks.push(chunk);
      }
    } catch (error) {
      if (isOf(error, ["ArtifactMissing"])) return undefined;
      throw error;
    }
    return Buffer.concat(chunks);
  }

  writeSmall(key: string, bytes: Uint8Array, lock?: Lock): Promise<void> {
    return writeOnce(this, key, bytes, lock);
  }

  async *list(prefix: string, range: ListingRange = {}): AsyncGenerator<StoredObject> {
    for await (const { live } of this.#pages(prefix, "live", range)) yield* live;
  }

  async *listHidden(prefix: string, range: ListingRange = {}): AsyncGenerator<HiddenObject> {
    const newest = new Map<string, HiddenObject>();
    const alive = new Set<string>();
    for (const listing of this.#service.hiddenListings) {
      for await (const { live, hidden } of this.#pages(prefix, listing, range)) {
        for (const { key } of live) alive.add(key);
        for (const object of hidden) {
          // A version that can be read is worth more than one that must be undeleted.
          if (object.version || !newest.get(object.key)?.version) newest.set(object.key, object);
        }
      }
    }
    yield* [...newest.values()]
      .filter(({ key }) => !alive.has(key))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  async folders(prefix: string): Promise<string[]> {
    const found: string[] = [];
    for await (const { folders = [] } of this.#pages(prefix, "live", { isShallow: true })) {
      for (const folder of folders) found.push(folder.slice(this.#root.length));
    }
    return sortedFolders(prefix, found);
  }

  async delete(key: string): Promise<void> {
    const signal = untilCleanedUp(this.#signal);
    const found = await this.#stat(key, signal);
    if (found === undefined) return;
    // With versioning, the service would hide a locked object and report success.
    if (found.isUnderLegalHold || found.lockedUntilMs > Date.now()) {
      const why = found.isUnderLegalHold
        ? "under a hold"
        : `locked until ${new Date(found.lockedUntilMs).toISOString()}`;
      throw new BackupError("ObjectLocked", `${key} in ${this.uri} is ${why}, and was kept.`);
    }
    await this.#unlessMissing(signal, () =>
      this.#session.try(`delete ${key}`, signal, (attemptSignal) =>
        this.#service.remove(this.#root + key, found.tag, attemptSignal),
      ),
    ).catch(async (error: unknown) => {
      // The condition also fails if the object is gone, as after an answer that was lost.
      if (!isOf(error, ["HashMismatch"]) || (await this.#stat(key, signal))) throw error;
    });
  }

  /** The services discard unfinished uploads themselves, after a week. */
  async sweep(): Promise<number> {
    return 0;
  }

  close(): void {
    this.#service.close();
  }

  /** A server that has no locks may ignore the request for one. */
  async #assertLocked(key: string, lock: Lock): Promise<void> {
    const found = await this.#stat(key, this.#signal);
    if ((found?.lockedUntilMs ?? 0) >= Date.parse(lock.until)) return;
    await this.delete(key).catch(() => {});
    throw new BackupError(
      "InvalidConfig",
      `${this.uri} did not lock ${key}. ${this.#service.advice.InvalidConfig}`,
    );
  }

  #stat(key: string, signal: AbortSignal | undefined): Promise<ObjectFacts | undefined> {
    assertKey(key);
    return this.#unlessMissing(signal, () =>
      this.#session.try(`look for ${key}`, signal, (attemptSignal) =>
        this.#service.stat(this.#root + key, attemptSignal),
      ),
    );
  }

  async #unlessMissing<T>(
    signal: AbortSignal | undefined,
    request: () => Promise<T>,
  ): Promise<T | undefined> {
    try {
      return await request();
    } catch (error) {
      if (!isOf(error, ["ArtifactMissing"])) throw error;
      if (!this.#hasBucket) await this.#page(temporaryStart, "live", undefined, signal);
      return undefined;
    }
  }

  /** Pages have the keys of the range, without the root. Both services list in order. */
  async *#pages(prefix: string, listing: Listing, range: ListingRange): AsyncGenerator<ListedPage> {
    assertPrefix(prefix);
    let token: string | undefined;
    do {
      // A page may be empty although more follow.
      const page = await this.#page(prefix, listing, token, this.#signal, range);
      const live = this.#own(page.live);
      const hidden = this.#own(page.hidden);
      const isWanted = ({ key }: StoredObject) => isInRange(key, prefix, range);
      yield { ...page, live: live.filter(isWanted), hidden: hidden.filter(isWanted) };
      token = [...live, ...hidden].every(({ key }) => isBeforeEnd(key, range))
        ? page.next
        : undefined;
    } while (token !== undefined);
  }

  async #page(
    prefix: string,
    listing: Listing,
    token: string | undefined,
    signal: AbortSignal | undefined,
    { after, isShallow }: ListingRange = {},
  ): Promise<ListedPage> {
    const range = { after: after && this.#root + after, isShallow };
    try {
      const page = await this.#session.try("list objects", signal, (attemptSignal) =>
        this.#service.page(this.#root + prefix, listing, token, attemptSignal, range),
      );
      this.#hasBucket = true;
      return page;
    } catch (error) {
      throw isOf(error, ["ArtifactMissing"])
        ? new BackupError("BucketMissing", error.message)
        : error;
    }
  }

  /** Consoles mark folders by empty objects whose names end in a slash. */
  #own<T extends StoredObject>(objects: readonly T[]): T[] {
    return objects
      .filter(({ key }) => !key.endsWith("/"))
      .map((it) => ({ ...it, key: it.key.slice(this.#root.length) }));
  }
}
