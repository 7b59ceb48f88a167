// Recognises objects that kube-apiserver had marked for deletion. It writes such a version before it
// deletes a pod, a namespace or an object with finalizers.

import { inflateRawSync } from "node:zlib";
import { type Client, isEtcdError } from "../../client/index.ts";
import { asBuffer, emptyBytes } from "../../lib/bytes/bytes.ts";
import { jsonFields } from "../../lib/text/json-fields.ts";
import { ProtoError, Reader } from "../../proto/index.ts";
import type { KeyVersion } from "../look-back/past/types.ts";

const protobufMagic = "k8s\0";
/** The numbers of the envelope's `raw`, the object's `metadata` and that one's `deletionTimestamp`. */
const protobufPath = [2, 1, 9];
const lengthDelimited = 2;

/**
 * kube-apiserver's --storage-compression-config wraps a value in a frame: this magic, one byte for the
 * algorithm, a checksum and the body (k8s.io/apiserver, pkg/storage/value/compression/format.go).
 */
const frameMagic = "\0k8s";
const frameHeaderBytes = 9;
const frameAlgorithms = { stored: 0, deflate: 1 };
/** kube-apiserver compresses no value that is larger. */
const inflatedBytesMax = 1472 * 1024;

/** Built-in kinds are stored as protobuf, and custom resources as JSON. An encrypted value tells nothing. */
export function isTerminating(value: Uint8Array): boolean {
  const bytes = asBuffer(unframed(asBuffer(value)));
  if (bytes.toString("latin1", 0, protobufMagic.length) === protobufMagic) {
    return (
      protobufPath.reduce<Uint8Array>(fieldOf, bytes.subarray(protobufMagic.length)).length > 0
    );
  }
  if (!bytes.includes('"deletionTimestamp"')) return false;
  const { metadata } = jsonFields(bytes.toString());
  return Boolean((metadata as { deletionTimestamp?: unknown } | undefined)?.deletionTimestamp);
}

/** The value without its frame, if it has one. Empty if the frame cannot be read. */
function unframed(value: Buffer): Uint8Array {
  if (value.toString("latin1", 0, frameMagic.length) !== frameMagic) return value;
  const algorithm = value[frameMagic.length];
  const body = value.subarray(frameHeaderBytes);
  if (algorithm === frameAlgorithms.stored) return body;
  if (algorithm !== frameAlgorithms.deflate) return emptyBytes;
  // The stream follows its inflated length, a varint.
  const stream = body.subarray(body.findIndex((byte) => byte < 0x80) + 1);
  try {
    return inflateRawSync(stream, { maxOutputLength: inflatedBytesMax });
  } catch {
    // Any client may store a value that begins like a frame.
    return emptyBytes;
  }
}

/** Empty if the field is missing, or the bytes are no message. */
function fieldOf(message: Uint8Array, number: number): Uint8Array {
  const reader = new Reader(message);
  try {
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      if (tag === ((number << 3) | lengthDelimited)) return reader.blob();
      reader.skip(tag);
    }
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  }
  return emptyBytes;
}

/** The last revision before the object was marked. Undefined if the cluster no longer has it. */
export async function revisionBeforeMark(
  client: Client,
  marked: KeyVersion,
  signal: AbortSignal,
): Promise<number | undefined> {
  try {
    for (let kv = marked; ;) {
      const revision = kv.modRevision - 1;
      const [earlier] = (await client.kv.get(kv.key, { revision, signal })).kvs;
      if (earlier === undefined) return undefined;
      if (!isTerminating(earlier.value)) return revision;
      kv = earlier;
    }
  } catch (error) {
    if (isEtcdError(error, "Compacted")) return undefined;
    throw error;
  }
}
