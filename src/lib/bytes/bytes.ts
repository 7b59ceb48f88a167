/**
 * Byte strings: comparison and the latin1 form used as map keys. latin1 by `Buffer` keeps byte
 * order; `TextDecoder("latin1")` is windows-1252 and would break it.
 */

export const emptyBytes: Uint8Array = new Uint8Array(0);

/** A Buffer over the same memory; no copy. */
export const asBuffer = (b: Uint8Array): Buffer =>
  Buffer.isBuffer(b) ? b : Buffer.from(b.buffer, b.byteOffset, b.byteLength);

/** Byte-wise order: negative, zero or positive. */
export const compareBytes = (a: Uint8Array, b: Uint8Array): number => Buffer.compare(a, b);

export const equalBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a.byteLength === b.byteLength && Buffer.compare(a, b) === 0;

/** The lowest byte string above all that have this prefix. Undefined if the prefix has only 0xff bytes. */
export function afterPrefix(prefix: Uint8Array): Uint8Array | undefined {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return undefined;
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end[last] = (end[last] as number) + 1;
  return end;
}

/** One character per byte; the order of these strings is the order of the bytes. */
export const toLatin1 = (b: Uint8Array): string => latin1Of(b, 0, b.length);

export const fromLatin1 = (s: string): Uint8Array => Buffer.from(s, "latin1");

/** `toLatin1` of the bytes [start, end), without allocating a view. */
export const latin1Of = (b: Uint8Array, start: number, end: number): string =>
  Buffer.prototype.toString.call(b, "latin1", start, end);

/** Memory that is not cleared, and may share its buffer. The caller must fill all of it. */
export const allocateBytes = (size: number): Uint8Array => Buffer.allocUnsafe(size);

/** What `allocateRoomy` leaves free on each side. */
const roomBytes = 64;
/** Buffers from `allocateRoomy` that have not been widened yet. */
const roomy = new WeakSet<ArrayBufferLike>();

/** Allocates `size` bytes with spare space on both sides, so they can be framed without a copy. */
export function allocateRoomy(size: number): Buffer {
  const whole = Buffer.allocUnsafeSlow(roomBytes + size + roomBytes);
  roomy.add(whole.buffer);
  return whole.subarray(roomBytes, roomBytes + size);
}

/**
 * Extends `content` in place by `before` and `after` writable bytes. Works once, and only for a
 * whole buffer from `allocateRoomy`. Otherwise returns undefined.
 */
export function widened(content: Uint8Array, before: number, after: number): Buffer | undefined {
  const { buffer, byteOffset, byteLength } = content;
  if (before > roomBytes || after > roomBytes) return undefined;
  if (byteOffset !== roomBytes || buffer.byteLength !== byteLength + 2 * roomBytes)
    return undefined;
  if (!roomy.delete(buffer)) return undefined;
  return Buffer.from(buffer, byteOffset - before, before + byteLength + after);
}
