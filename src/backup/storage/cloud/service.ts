/**
 * The requests that CloudDestination needs from a service. Each is one attempt, without retries.
 * Terms: src/backup/DESIGN.md#terms
 */

import type { Readable } from "node:stream";
import { BackupError, type BackupErrorCode } from "../../errors.ts";
import type { HiddenObject, ListingRange, Lock, StoredObject } from "../../types.ts";
import type { ObjectBody } from "../remote/download.ts";

/** Keys include the destination's prefix. A tag identifies an object's content. */
export interface CloudService {
  /** Gets a token if the last one is old, so that its failure is not blamed on the bucket. */
  authorize(signal: AbortSignal): Promise<void>;
  stat(key: string, signal: AbortSignal): Promise<ObjectFacts>;
  /** The bytes from `offset` on, if the object still has the tag. */
  get(wanted: WantedObject, offset: number, signal: AbortSignal): Promise<Download>;
  /**
   * The object gets `id` as metadata, so that the writer recognises it after a lost answer. It
   * never replaces another object.
   */
  upload(key: string, id: string, lock: Lock | undefined): Upload;
  /** With `listing` "versions" or "softDeleted", a page may also have live objects. */
  page(
    prefix: string,
    listing: Listing,
    token: string | undefined,
    signal: AbortSignal,
    /** Keys before `after` may be left out. A shallow page has `folders`. */
    range: Omit<ListingRange, "before">,
  ): Promise<ListedPage>;
  /** The listings that together have all hidden objects. */
  readonly hiddenListings: readonly Listing[];
  remove(key: string, tag: string, signal: AbortSignal): Promise<void>;
  /** Undefined if the service did not answer. */
  refusalOf(error: unknown): ServiceRefusal | undefined;
  /** What to do about these errors. */
  readonly advice: Readonly<Record<"AccessDenied" | "InvalidConfig", string>>;
  close(): void;
}

export type Listing = "live" | "versions" | "softDeleted";

export interface ObjectFacts {
  readonly tag: string;
  readonly uploadId: string | undefined;
  /** The end of the object's own lock, or of its bucket's. */
  readonly lockedUntilMs: number;
  readonly isUnderLegalHold: boolean;
}

export interface WantedObject {
  readonly key: string;
  readonly version: string | undefined;
  readonly tag: string | undefined;
}

export interface Download extends Pick<ObjectBody, "tag" | "length" | "range"> {
  readonly body: Readable;
}

export interface Upload {
  /** Parts come in order, and a failed one comes again. The last one commits the object. */
  send(part: Buffer, offset: number, isLast: boolean, signal: AbortSignal): Promise<void>;
  /** Runs after the commit, for a service that may need a further request to set the lock. */
  finishLock?(signal: AbortSignal): Promise<void>;
  cancel(signal: AbortSignal): Promise<void>;
}

export interface ListedPage {
  readonly live: readonly StoredObject[];
  /** The versions of a key come oldest first. */
  readonly hidden: readonly HiddenObject[];
  readonly folders?: readonly string[] | undefined;
  readonly next: string | undefined;
}

export interface ServiceRefusal {
  readonly status: number;
  readonly text: string;
  /** Set if the status alone would mislead. InvalidConfig means that locks are not available. */
  readonly code?: BackupErrorCode | undefined;
}

export const noListing = (endpoint: string): BackupError =>
  new BackupError(
    "InvalidConfig",
    `The answer of ${endpoint} is no listing. The endpoint must be the address of the storage's API, ` +
      "without a bucket or a container in it. Check also that no proxy answers in the server's place.",
  );
