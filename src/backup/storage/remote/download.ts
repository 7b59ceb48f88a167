/** Streams an object from a remote storage, and resumes after a broken connection. */

import { artifactMissing, BackupError, codeOf } from "../../errors.ts";
import { backOff, throwIfInterrupted } from "../../interruption.ts";
import { unreachable } from "./verdict.ts";

/** An answer with an object's bytes, from some offset to the end. */
export interface ObjectBody {
  /** Changes when the object is replaced. */
  readonly tag: string | undefined;
  /** Headers Content-Length and Content-Range. */
  readonly length: number | undefined;
  readonly range: string | undefined;
  /** Rejects if the connection breaks or stays silent. */
  next(): Promise<IteratorResult<Uint8Array>>;
  /** Frees the connection, also if bytes are left. */
  close(): void;
}

export interface RemoteObject {
  /** These two name it in messages. */
  readonly key: string;
  readonly uri: string;
  /** Requests the bytes from `offset` on, if the object still has the tag. It does its own retries. */
  get(offset: number, tag: string | undefined): Promise<ObjectBody | "Absent" | "Replaced">;
}

/** A download resumes this often in a row without getting data. */
const breaksMax = 4;
const pauseMs = 500;

/** Never joins the bytes of two objects. Throws BackupError, with ArtifactMissing if there is no object. */
export async function* resumableDownload(
  object: RemoteObject,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  let offset = 0;
  /** The answer that gave the first byte. */
  let first: ObjectBody | undefined;
  for (let breaks = 0; ; breaks++) {
    const transfer = await object.get(offset, first?.tag);
    if (transfer === "Absent") throw artifactMissing(object.key, object.uri);
    if (transfer === "Replaced") throw replaced(object);
    let end: End;
    try {
      if (first !== undefined) assertContinues(object, first, transfer, offset);
      let next = await chunkOrEnd(transfer);
      while (next instanceof Uint8Array) {
        first ??= transfer;
        offset += next.byteLength;
        breaks = 0;
        yield next;
        next = await chunkOrEnd(transfer);
      }
      end = next;
    } finally {
      transfer.close();
    }
    const { length } = first ?? transfer;
    if (length === undefined ? end.kind === "closed" : offset >= length) return;
    throwIfInterrupted(signal);
    if (breaks >= breaksMax) throw keepsBreaking(object, offset, end);
    await backOff(pauseMs, signal);
  }
}

type End = { readonly kind: "closed" } | { readonly kind: "broken"; readonly error: unknown };

/** Any failure counts as a broken connection. A lasting cause shows in the next request. */
async function chunkOrEnd(transfer: ObjectBody): Promise<Uint8Array | End> {
  try {
    const next = await transfer.next();
    return next.done ? { kind: "closed" } : next.value;
  } catch (error) {
    return { kind: "broken", error };
  }
}

/** A server may ignore the request's condition, or its range. */
function assertContinues(
  object: RemoteObject,
  first: ObjectBody,
  { tag, range }: ObjectBody,
  offset: number,
): void {
  if (tag !== first.tag) throw replaced(object);
  // Without a tag, nothing shows that it is still the same object.
  if (tag !== undefined && range?.startsWith(`bytes ${offset}-`)) return;
  throw new BackupError(
    "DestinationFailed",
    `The connection to ${object.uri} broke while ${object.key} was read, and the server cannot resume ` +
      "in the middle of an object. Try again.",
    { transient: true },
  );
}

/**
 * Not HashMismatch, for which callers record damage or delete the object. A tag also changes when a
 * storage rewrites the same bytes, so only the next whole read can show damage.
 */
const replaced = ({ key, uri }: RemoteObject): BackupError =>
  new BackupError(
    "DestinationFailed",
    `${key} in ${uri} was replaced while it was read. Try again, and find out who writes there.`,
    { transient: true },
  );

/** It quotes only the error's code, because a library's message may have a signed URL. */
function keepsBreaking({ key, uri }: RemoteObject, offset: number, end: End): BackupError {
  const code = end.kind === "broken" ? codeOf(end.error) : undefined;
  const what = `The connection to ${uri} keeps breaking after ${offset} bytes of ${key}`;
  const message = `${what}${code ? ` (${code})` : ""}. ${unreachable.advice}`;
  return new BackupError(unreachable.code, message, { transient: true });
}
