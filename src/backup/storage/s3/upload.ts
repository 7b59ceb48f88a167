/** Streams an object to S3 as a multipart upload (src/backup/storage/DESIGN.md#s3). */

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  PutObjectCommand,
  type StorageClass,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { alreadyExists, BackupError } from "../../errors.ts";
import { backOff, throwIfInterrupted } from "../../interruption.ts";
import type { Lock, NewObject, ObjectWriter } from "../../types.ts";
import { isAbsent, isLocked, isRefusal, nameOf, statusOf } from "./errors.ts";
import { confirmProtection, discardIfRefused, lockFields } from "./protection.ts";
import { type Attempt, contentMd5, type Publishing, type S3Session } from "./session.ts";

/** Limits of S3. */
const partsMax = 10_000;
const partBytesMaxOfS3 = 5 * 2 ** 30;
const mebibyte = 2 ** 20;
const partBytesMin = 8 * mebibyte;
/** Most parts in flight, in addition to the one being filled. */
const partsInFlightMax = 2;
/** After an abort, parts in flight get this long to finish. */
const settleMs = 2000;
/** Time allowed for aborting an upload. */
const abortMs = 7000;
const abortsMax = 4;
const abortPauseMs = 100;

/** The part size for an object of about `sizeBytes`. It allows the data to grow to twice that. */
export function partBytesFor(sizeBytes: number): number {
  const needed = Math.ceil((2 * sizeBytes) / partsMax / mebibyte) * mebibyte;
  return Math.min(Math.max(needed, partBytesMin), partBytesMaxOfS3);
}

/** Rejects with AlreadyExists if the key has an object. */
export async function assertKeyIsFree(session: S3Session, key: string): Promise<void> {
  const found = await session.head(`look for ${key}`, key, {
    // A HEAD response has no body, so a missing object looks like a missing bucket or, without
    // list permission, like bad credentials. The upload will report the real error.
    answer: (error) => (isRefusal(error) ? "none" : undefined),
  });
  if (found !== "none") throw alreadyExists(key);
}

/**
 * The object is invisible until commit(). At most three parts are in memory. An object that fits in
 * one part is sent by a single request at commit().
 */
export class S3Upload implements ObjectWriter {
  readonly #session: S3Session;
  readonly #lock: Lock | undefined;
  readonly #key: string;
  readonly #isKeyRandom: boolean;
  readonly #storageClass: string | undefined;
  /** Stored in the object's metadata, to recognise our own object after a lost response. */
  readonly #mark = { "quoin-upload": randomUUID() };
  readonly #partBytes: number;
  readonly #stop = new AbortController();
  /** Aborts requests shortly after the session's signal, so that parts in flight can finish. */
  readonly #signal = this.#stop.signal;
  readonly #stopSoon = (): void => void setTimeout(() => this.#stop.abort(), settleMs).unref();

  #filling: Buffer | undefined;
  #filled = 0;
  readonly #free: Buffer[] = [];
  readonly #inFlight = new Set<Promise<void>>();
  readonly #parts: CompletedPart[] = [];
  #partsBegun = 0;
  #uploadId: string | undefined;
  #failure: BackupError | undefined;
  #state: "open" | "committed" | "aborted" = "open";

  constructor(session: S3Session, key: string, object: NewObject) {
    const { sizeBytes, lock, partBytes, isShortLived } = object;
    this.#storageClass = isShortLived ? undefined : session.options.storageClass;
    this.#lock = lock;
    this.#session = session;
    this.#key = key;
    this.#isKeyRandom = object.isKeyRandom ?? false;
    this.#partBytes = partBytes ?? partBytesFor(sizeBytes);
    const { signal } = session;
    if (signal?.aborted) this.#stopSoon();
    else signal?.addEventListener("abort", this.#stopSoon, { once: true });
  }

  async write(chunk: Uint8Array): Promise<void> {
    await this.#doing(async () => {
      for (let at = 0; at < chunk.byteLength;) {
        this.#filling ??= this.#free.pop() ?? Buffer.allocUnsafeSlow(this.#partBytes);
        const taken = Math.min(chunk.byteLength - at, this.#partBytes - this.#filled);
        this.#filling.set(chunk.subarray(at, at + taken), this.#filled);
        this.#filled += taken;
        at += taken;
        // Send a full first part only when more data follows. Otherwise a single PUT is enough.
        if (this.#filled === this.#partBytes && at < chunk.byteLength) await this.#sendPart();
      }
      if (this.#filled === this.#partBytes && this.#uploadId !== undefined) await this.#sendPart();
    });
  }

  async commit(): Promise<void> {
    await this.#doing(async () => {
      if (this.#uploadId === undefined) {
        await this.#putWhole();
        return;
      }
      if (this.#filled > 0) await this.#sendPart();
      await Promise.all(this.#inFlight);
      this.#throwFailure();
      await this.#complete(this.#uploadId);
    });
    this.#end("committed");
    await confirmProtection(this.#session, this.#key, this.#lock);
  }

  async abort(): Promise<void> {
    if (this.#state !== "open") return;
    this.#end("aborted");
    this.#filling = undefined;
    // A part that arrives after the abort would stay in the bucket.
    const settled = Promise.all(this.#inFlight);
    await Promise.race([settled, sleep(settleMs, undefined, { ref: false })]);
    this.#stop.abort();
    await settled;
    const UploadId = this.#uploadId;
    if (UploadId === undefined) return;
    // If this fails, a later run's sweep cleans up.
    await this.#takeBack(UploadId).catch(() => {});
  }

  /** The session's signal outlives the upload, and its listener would retain the parts' buffers. */
  #end(state: "committed" | "aborted"): void {
    this.#state = state;
    this.#session.signal?.removeEventListener("abort", this.#stopSoon);
  }

  /**
   * Aborts repeatedly until the server reports NoSuchUpload, because a part in flight may arrive
   * after the first abort. Uses its own signal, as the session's may have aborted already.
   */
  async #takeBack(UploadId: string): Promise<void> {
    const signal = AbortSignal.timeout(abortMs);
    const input = { ...this.#target, UploadId };
    for (let attempt = 0; attempt < abortsMax; attempt++) {
      const answer = await this.#session.try(
        `abort the upload of ${this.#key}`,
        (client, options) => client.send(new AbortMultipartUploadCommand(input), options),
        { signal, answer: (error) => (nameOf(error) === "NoSuchUpload" ? "gone" : undefined) },
      );
      if (answer === "gone") return;
      await backOff(abortPauseMs, signal);
    }
  }

  get #target() {
    return this.#session.target(this.#key);
  }

  get #settings() {
    const StorageClass = this.#storageClass as StorageClass | undefined;
    return {
      ...this.#session.encryption,
      ...lockFields(this.#lock),
      Metadata: this.#mark,
      ...(StorageClass && { StorageClass }),
    };
  }

  get #what(): string {
    return `store ${this.#key}`;
  }

  async #doing(act: () => Promise<void>): Promise<void> {
    try {
      throwIfInterrupted(this.#session.signal);
      if (this.#state !== "open") throw new Error(`the upload is ${this.#state}`);
      this.#throwFailure();
      await act();
    } catch (error) {
      const failure = this.#session.error(error, this.#what);
      await this.abort();
      throw failure;
    }
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #sendPart(): Promise<void> {
    this.#uploadId ??= await this.#begin();
    const buffer = this.#filling as Buffer;
    const body = buffer.subarray(0, this.#filled);
    this.#filling = undefined;
    this.#filled = 0;
    this.#partsBegun++;
    if (this.#partsBegun > partsMax) {
      throw new BackupError(
        "SnapshotFailed",
        `The snapshot grew to more than twice the size the member had announced, and S3 takes no more ` +
          `than ${partsMax} parts. Earlier backups are untouched; run the backup again.`,
        { transient: true },
      );
    }
    const sent = this.#upload(this.#partsBegun, body, this.#uploadId)
      .then(() => void this.#free.push(buffer))
      .catch((error: BackupError) => {
        this.#failure ??= error;
      })
      .finally(() => this.#inFlight.delete(sent));
    this.#inFlight.add(sent);
    if (this.#inFlight.size >= partsInFlightMax) await Promise.race(this.#inFlight);
    throwIfInterrupted(this.#session.signal);
    this.#throwFailure();
  }

  async #begin(): Promise<string> {
    const begun = await this.#session.try(
      this.#what,
      (client, options) =>
        client.send(
          new CreateMultipartUploadCommand({ ...this.#target, ...this.#settings }),
          options,
        ),
      { signal: this.#signal },
    );
    if (begun.UploadId === undefined) throw new Error("the answer has no UploadId");
    return begun.UploadId;
  }

  async #upload(PartNumber: number, Body: Buffer, UploadId: string): Promise<void> {
    const { ETag } = await this.#session.try(
      `${this.#what} (part ${PartNumber})`,
      (client, options) =>
        client.send(
          new UploadPartCommand({
            ...this.#target,
            ...contentMd5(Body),
            UploadId,
            PartNumber,
            Body,
          }),
          options,
        ),
      { signal: this.#signal },
    );
    if (ETag === undefined) throw this.#session.error(new Error("part without ETag"), this.#what);
    this.#parts[PartNumber - 1] = { PartNumber, ETag };
  }

  #complete(UploadId: string): Promise<void> {
    const whole = { ...this.#target, UploadId, MultipartUpload: { Parts: this.#parts } };
    return this.#giveName(
      "CompleteMultipartUpload",
      (condition) => (client, options) =>
        client.send(new CompleteMultipartUploadCommand({ ...whole, ...condition }), options),
    );
  }

  #putWhole(): Promise<void> {
    const Body = this.#filling?.subarray(0, this.#filled) ?? Buffer.alloc(0);
    const whole = { ...this.#target, ...contentMd5(Body), Body, ...this.#settings };
    const isOurs = async (): Promise<boolean> => (await this.#owner()) === "Us";
    return this.#giveName(
      "PutObject",
      (condition) => (client, options) =>
        client.send(new PutObjectCommand({ ...whole, ...condition }), options),
    ).catch(discardIfRefused(this.#session, this.#key, this.#lock, isOurs));
  }

  /**
   * Publishes the object unless its key exists. After a lost response, the retry gets 412 or
   * NoSuchUpload although the object is ours. #mark identifies that case.
   */
  async #giveName(
    request: Publishing,
    act: (condition: { IfNoneMatch?: string }) => Attempt<unknown>,
  ): Promise<void> {
    // Some servers ignore the condition, and the upload may have taken long.
    if (!this.#isKeyRandom) await assertKeyIsFree(this.#session, this.#key);
    const answer = await this.#session.try(
      this.#what,
      (...attempt) => this.#session.ifKeyIsFree(request, (condition) => act(condition)(...attempt)),
      { signal: this.#signal, answer: refusalOf },
    );
    if (answer === undefined) return;
    const owner = await this.#owner();
    if (owner === "Us") return;
    if (answer === "NoSuchUpload") throw this.#session.error(named(answer), this.#what);
    if (answer === "PreconditionFailed" && owner === "Nobody")
      throw this.#session.error(named(answer), this.#what);
    throw alreadyExists(this.#key);
  }

  async #owner(): Promise<"Us" | "Another" | "Nobody"> {
    const found = await this.#session.head(this.#what, this.#key, {
      signal: this.#signal,
      answer: (error) => (isAbsent(error) ? "none" : undefined),
    });
    if (found === "none") return "Nobody";
    return found.Metadata?.["quoin-upload"] === this.#mark["quoin-upload"] ? "Us" : "Another";
  }
}

type Refusal = "PreconditionFailed" | "Locked" | "NoSuchUpload";

function refusalOf(error: unknown): Refusal | undefined {
  if (statusOf(error) === 412) return "PreconditionFailed";
  // A write-once bucket checks its lock before the condition.
  if (isLocked(error)) return "Locked";
  return nameOf(error) === "NoSuchUpload" ? "NoSuchUpload" : undefined;
}

const named = (name: string): Error => Object.assign(new Error(), { name });
