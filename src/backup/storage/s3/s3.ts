/** Stores backups in an S3 bucket. */

import {
  AbortMultipartUploadCommand,
  DeleteObjectCommand,
  ListMultipartUploadsCommand,
  type ListMultipartUploadsCommandOutput,
  PutObjectCommand,
} from "@aws-sdk/client-s3";
import type { Logger } from "../../../ports/index.ts";
import { alreadyExists, isOf } from "../../errors.ts";
import { backOff } from "../../interruption.ts";
import { assertKey, assertPrefix, timeOfKey } from "../../object-keys.ts";
import type {
  Destination,
  HiddenObject,
  ListingRange,
  Lock,
  NewObject,
  ObjectWriter,
  StoredObject,
  Voting,
} from "../../types.ts";
import type { Variables } from "../kind.ts";
import { eitherSignal, type Timing, untilCleanedUp } from "../remote/retry.ts";
import { download, downloadSmall } from "./download.ts";
import { isAbsent, isForbidden, isRefusal, nameOf, statusOf } from "./errors.ts";
import { foldersBelow, hiddenObjects, liveObjects, requestPage } from "./listing.ts";
import type { S3Settings } from "./options.ts";
import {
  assertUnlocked,
  cannotSeeHolds,
  confirmProtection,
  discardIfRefused,
  lockFields,
  mayHideLock,
} from "./protection.ts";
import { type Attempt, contentMd5, S3Session } from "./session.ts";
import { assertKeyIsFree, S3Upload } from "./upload.ts";

const probeBytesMax = 64 << 10;

/** A destination that is a bucket, or a prefix in one. */
export class S3Destination implements Destination {
  readonly uri: string;
  /** No request can show that a server checks a condition and stores the object in one step. */
  readonly voting: Voting = {
    store: (key, bytes) => this.#putSmall(key, bytes, undefined),
    pause: (ms) => backOff(ms, this.#session.signal),
  };
  readonly #session: S3Session;
  readonly #logger: Logger | undefined;
  #hasAskedForHold = false;
  #hasWarnedOfVersions = false;

  /** Throws BackupError InvalidConfig. */
  constructor(
    options: S3Settings,
    signal: AbortSignal | undefined,
    env: Variables,
    timing?: Timing,
    logger?: Logger,
  ) {
    this.#logger = logger;
    const { bucket, prefix } = options;
    if (prefix !== undefined) assertPrefix(prefix);
    this.uri = prefix === undefined ? `s3://${bucket}` : `s3://${bucket}/${prefix}`;
    this.#session = new S3Session(options, signal, env, timing);
  }

  async create(key: string, object: NewObject): Promise<ObjectWriter> {
    assertKey(key);
    if (object.lock) await this.#session.lockChecks.beforeWrite();
    if (!object.isKeyRandom) await assertKeyIsFree(this.#session, key);
    return new S3Upload(this.#session, key, object);
  }

  read(key: string, version?: string, signal?: AbortSignal): AsyncIterable<Uint8Array> {
    assertKey(key);
    return download(
      this.#session,
      key,
      this.uri,
      version,
      eitherSignal(this.#session.signal, signal),
    );
  }

  async readSmall(
    key: string,
    maxBytes: number,
    version?: string,
  ): Promise<Uint8Array | undefined> {
    assertKey(key);
    return downloadSmall(this.#session, key, maxBytes, version);
  }

  async writeSmall(key: string, bytes: Uint8Array, lock?: Lock): Promise<void> {
    assertKey(key);
    const holds = () => this.#holds(key, bytes);
    if (lock) await this.#session.lockChecks.beforeWrite();
    // Some servers ignore the condition, so look first.
    if (await holds()) return;
    await this.#putSmall(key, bytes, lock).catch(discardIfRefused(this.#session, key, lock, holds));
    await confirmProtection(this.#session, key, lock);
  }

  mayHideLock(key: string): Promise<boolean> {
    return mayHideLock(this.#session, key);
  }

  listHidden(prefix: string, range: ListingRange = {}): AsyncIterable<HiddenObject> {
    assertPrefix(prefix);
    return hiddenObjects(this.#session, prefix, range);
  }

  list(prefix: string, range: ListingRange = {}): AsyncIterable<StoredObject> {
    assertPrefix(prefix);
    return liveObjects(this.#session, prefix, range, (problem) => {
      if (this.#hasWarnedOfVersions) return;
      this.#hasWarnedOfVersions = true;
      this.#logger?.warn(
        "cannot list versions; if the bucket has versions, SeaweedFS may leave the newest objects out of a listing",
        { storage: this.uri, advice: "allow s3:ListBucketVersions", problem },
      );
    });
  }

  async folders(prefix: string): Promise<string[]> {
    assertPrefix(prefix);
    return foldersBelow(this.#session, prefix);
  }

  async delete(key: string): Promise<void> {
    assertKey(key);
    const signal = untilCleanedUp(this.#session.signal);
    const found = await this.#session.head(`delete ${key}`, key, {
      signal,
      // A user who may not read the object may still delete it.
      answer: (error) => (isAbsent(error) ? "gone" : isRefusal(error) ? "unknown" : undefined),
    });
    if (found === "gone") return;
    if (found !== "unknown") {
      assertUnlocked(key, found);
      // Only a bucket with versions has holds. A server that does not know the request sends the object.
      if (found.VersionId && (found.ContentLength ?? 0) <= probeBytesMax)
        await this.#checkSightOfHolds(key, signal);
    }
    await this.#session.try(
      `delete ${key}`,
      (client, options) => client.send(new DeleteObjectCommand(this.#session.target(key)), options),
      {
        signal,
        answer: (error) => (isGone(error) ? "gone" : undefined),
      },
    );
  }

  /** Aborts only uploads of backups and segments. MinIO lists no uploads, and expires them itself. */
  async sweep(prefix: string, olderThanMs: number): Promise<number> {
    assertPrefix(prefix);
    const latestMs = Date.now() - olderThanMs;
    const old: { readonly key: string; readonly uploadId: string }[] = [];
    for await (const { key, uploadId, begunMs } of this.#unfinished(prefix)) {
      if (begunMs < latestMs && timeOfKey(key) !== undefined) old.push({ key, uploadId });
    }
    for (const { key, uploadId } of old) {
      const upload = { ...this.#session.target(key), UploadId: uploadId };
      await this.#session.try(
        `end the unfinished upload of ${key}`,
        (client, options) => client.send(new AbortMultipartUploadCommand(upload), options),
        { answer: (error) => (isGone(error) ? "gone" : undefined) },
      );
    }
    return old.length;
  }

  close(): void {
    this.#session.close();
  }

  /** False if the key is free. Rejects with AlreadyExists if it has other bytes. */
  async #holds(key: string, bytes: Uint8Array): Promise<boolean> {
    const found = await this.readSmall(key, bytes.byteLength).catch((error: unknown) => {
      if (isOf(error, ["InvalidSnapshot"])) throw alreadyExists(key);
      // Without s3:ListBucket, a missing object is reported as denied.
      if (isOf(error, ["AccessDenied"])) return undefined;
      throw error;
    });
    if (found !== undefined && Buffer.compare(found, bytes) !== 0) throw alreadyExists(key);
    return found !== undefined;
  }

  /** Writes on the condition that the key is free. An object with the same bytes counts as written. */
  #putSmall(key: string, bytes: Uint8Array, lock: Lock | undefined): Promise<void> {
    const input = {
      ...this.#session.target(key),
      ...this.#session.encryption,
      ...lockFields(lock),
      ...contentMd5(bytes),
      Body: bytes,
    };
    const store: Attempt<void> = async (client, options) => {
      const put = (condition: { IfNoneMatch?: string }) =>
        client.send(new PutObjectCommand({ ...input, ...condition }), options);
      try {
        await this.#session.ifKeyIsFree("PutObject", put);
      } catch (error) {
        // After a lost response, the object in the way is our own.
        const mayExist = statusOf(error) === 412 || isForbidden(error);
        if (!mayExist || !(await this.#holds(key, bytes))) throw error;
      }
    };
    return this.#session.try(`store ${key}`, store);
  }

  async #checkSightOfHolds(key: string, signal: AbortSignal | undefined): Promise<void> {
    if (this.#hasAskedForHold || this.#logger === undefined) return;
    this.#hasAskedForHold = true;
    if (!(await cannotSeeHolds(this.#session, key, signal))) return;
    this.#logger.warn(
      "cannot see legal holds; if the bucket has Object Lock, retention can hide a held backup behind a delete marker",
      { storage: this.uri, advice: "allow s3:GetObjectLegalHold and s3:GetObjectRetention" },
    );
  }

  async *#unfinished(
    prefix: string,
  ): AsyncGenerator<{ key: string; uploadId: string; begunMs: number }> {
    let after: UploadMarker | undefined = {};
    while (after !== undefined) {
      const page: ListMultipartUploadsCommandOutput = await this.#unfinishedPage(prefix, after);
      for (const { Key = "", UploadId, Initiated } of page.Uploads ?? []) {
        const key = this.#session.keyOf(Key);
        if (key === undefined || UploadId === undefined) continue;
        // SeaweedFS lists uploads without their time.
        const begunMs = Initiated?.getTime() ?? timeOfKey(key);
        if (begunMs !== undefined) yield { key, uploadId: UploadId, begunMs };
      }
      after = markerAfter(page);
    }
  }

  #unfinishedPage(prefix: string, after: UploadMarker): Promise<ListMultipartUploadsCommandOutput> {
    const input = { ...this.#session.below(prefix), ...after };
    return requestPage(this.#session, "list unfinished uploads", prefix, (client, options) =>
      client.send(new ListMultipartUploadsCommand(input), options),
    );
  }
}

interface UploadMarker {
  readonly KeyMarker?: string;
  readonly UploadIdMarker?: string;
}

function markerAfter(page: ListMultipartUploadsCommandOutput): UploadMarker | undefined {
  const { IsTruncated, NextKeyMarker, NextUploadIdMarker } = page;
  if (IsTruncated !== true || NextKeyMarker === undefined) return undefined;
  return {
    KeyMarker: NextKeyMarker,
    ...(NextUploadIdMarker !== undefined && { UploadIdMarker: NextUploadIdMarker }),
  };
}

/** Whether the object or upload has already been removed. */
const isGone = (error: unknown): boolean => isAbsent(error) || nameOf(error) === "NoSuchUpload";
