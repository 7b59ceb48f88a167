/** Reads objects from S3. */

import type { Readable } from "node:stream";
import { GetObjectCommand } from "@aws-sdk/client-s3";
import { BackupError, tooLarge } from "../../errors.ts";
import { type RemoteObject, resumableDownload } from "../remote/download.ts";
import { isAbsent, statusOf } from "./errors.ts";
import type { S3Session } from "./session.ts";

/** Streams an object. Throws BackupError, with ArtifactMissing if the object does not exist. */
export function download(
  session: S3Session,
  key: string,
  uri: string,
  version: string | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const get: RemoteObject["get"] = async (offset, tag) => {
    const input = {
      ...session.target(key),
      VersionId: version,
      IfMatch: tag,
      Range: offset > 0 ? `bytes=${offset}-` : undefined,
    };
    const answer = await session.try(
      `read ${key}`,
      (client, options) => client.send(new GetObjectCommand(input), options),
      { signal, answer: refusalOf },
    );
    if (typeof answer === "string") return answer;
    const body = answer.Body as Readable;
    if (offset === 0 && answer.ContentLength === undefined) {
      body.destroy();
      throw new BackupError("DestinationFailed", `${uri} does not say how large its objects are.`);
    }
    const chunks = body[Symbol.asyncIterator]();
    return {
      tag: answer.ETag,
      length: answer.ContentLength,
      range: answer.ContentRange,
      next: () => chunks.next(),
      close: () => body.destroy(),
    };
  };
  return resumableDownload({ key, uri, get }, signal);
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

function refusalOf(error: unknown): "Absent" | "Replaced" | undefined {
  if (isAbsent(error)) return "Absent";
  return statusOf(error) === 412 ? "Replaced" : undefined;
}
