/** Downloads objects from S3 and resumes after broken connections. */

import { GetObjectCommand, type GetObjectCommandOutput } from "@aws-sdk/client-s3";
import { artifactMissing, BackupError, tooLarge } from "../../errors.ts";
import { backOff, throwIfInterrupted } from "../../interruption.ts";
import { isAbsent, statusOf } from "./errors.ts";
import type { S3Session } from "./session.ts";

/** Give up after this many broken connections in a row that delivered no data. */
const breaksMax = 4;
const pauseMs = 500;

/**
 * Streams an object. After a broken connection it resumes, provided that the object is unchanged.
 * Throws BackupError, with ArtifactMissing if the object does not exist.
 */
export async function* download(
  session: S3Session,
  key: string,
  uri: string,
  version: string | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const doing = `read ${key}`;
  let at = 0;
  let identity: { readonly etag: string | undefined; readonly sizeBytes: number } | undefined;
  for (let breaks = 0; ; breaks++) {
    const answer = await get(session, key, uri, at, identity?.etag, version, signal);
    identity ??= { etag: answer.ETag, sizeBytes: sizeOf(answer, uri) };
    let failure: BackupError | undefined;
    try {
      for await (const chunk of answer.Body as unknown as AsyncIterable<Uint8Array>) {
        at += chunk.byteLength;
        breaks = 0;
        yield chunk;
      }
    } catch (error) {
      throwIfInterrupted(signal);
      failure = session.error(error, doing);
      if (!failure.transient) throw failure;
    }
    if (at >= identity.sizeBytes) return;
    if (breaks >= breaksMax) throw failure ?? session.error(endedEarly(at), doing);
    await backOff(pauseMs, signal);
  }
}

/** Reads a small object into memory. Undefined if it does not exist. Throws BackupError. */
export async function downloadSmall(
  session: S3Session,
  key: string,
  maxBytes: number,
  version?: string,
): Promise<Uint8Array | undefined> {
  const input = { ...session.target(key), VersionId: version };
  const bytes = await session.try(
    `read ${key}`,
    async (client, options) => {
      const { Body } = await client.send(new GetObjectCommand(input), options);
      const chunks: Uint8Array[] = [];
      let length = 0;
      for await (const chunk of Body as unknown as AsyncIterable<Uint8Array>) {
        length += chunk.byteLength;
        if (length > maxBytes) throw tooLarge(key, maxBytes);
        chunks.push(chunk);
      }
      return Buffer.concat(chunks);
    },
    { answer: (error) => (isAbsent(error) ? "absent" : undefined) },
  );
  return bytes === "absent" ? undefined : bytes;
}

/** Requests the object from byte `at`. */
async function get(
  session: S3Session,
  key: string,
  uri: string,
  at: number,
  etag: string | undefined,
  VersionId: string | undefined,
  signal: AbortSignal | undefined,
): Promise<GetObjectCommandOutput> {
  const input = {
    ...session.target(key),
    VersionId,
    ...(at > 0 && { Range: `bytes=${at}-` }),
    ...(at > 0 && etag !== undefined && { IfMatch: etag }),
  };
  const answer = await session.try(
    `read ${key}`,
    (client, options) => client.send(new GetObjectCommand(input), options),
    { signal, answer: refusalOf },
  );
  if (answer === "Absent") throw artifactMissing(key, uri);
  const isSame = answer !== "Changed" && (etag === undefined || answer.ETag === etag);
  if (!isSame) {
    throw new BackupError(
      "HashMismatch",
      `${key} in ${uri} was replaced while it was read. Nothing of it was used; try again, and find ` +
        "out who writes there.",
      { transient: true },
    );
  }
  if (at > 0 && !answer.ContentRange?.startsWith(`bytes ${at}-`)) {
    throw new BackupError(
      "DestinationFailed",
      `The connection to ${uri} broke while ${key} was read, and the server cannot resume in the middle ` +
        "of an object. Nothing of it was used; try again.",
      { transient: true },
    );
  }
  return answer;
}

function refusalOf(error: unknown): "Absent" | "Changed" | undefined {
  if (isAbsent(error)) return "Absent";
  return statusOf(error) === 412 ? "Changed" : undefined;
}

const endedEarly = (bytes: number): Error =>
  Object.assign(new Error(`the connection ended ${bytes} bytes in`), { code: "ECONNRESET" });

function sizeOf({ ContentLength }: GetObjectCommandOutput, uri: string): number {
  if (ContentLength !== undefined) return ContentLength;
  throw new BackupError("DestinationFailed", `${uri} does not say how large its objects are.`);
}
