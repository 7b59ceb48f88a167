// The bytes of a modelled snapshot: an image as JSON, and then its sha256, as etcd's format ends.

import { createHash } from "node:crypto";
import type { SnapshotPiece } from "../../../../src/backup/stream.ts";
import type { Image } from "./life.ts";

export function piecesOf(image: Image): SnapshotPiece[] {
  const blob = Buffer.from(`<image ${JSON.stringify(image)}>`);
  const hash = createHash("sha256").update(blob).digest();
  return [blob, hash].map((it) => ({ blob: it, remainingBytes: 0 }));
}

/** Also finds it in an encrypted file. Undefined if there is none. */
export function imageIn(bytes: Uint8Array): Image | undefined {
  const [, json = ""] = /<image (.*?)>/.exec(Buffer.from(bytes).toString("latin1")) ?? [];
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
