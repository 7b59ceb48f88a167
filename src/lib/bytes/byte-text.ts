/**
 * Converts any bytes to a string and back without loss, like Python's surrogateescape. Valid UTF-8
 * is decoded as usual. Any other byte becomes the lone surrogate U+DC00 + byte. This lets arguments
 * and input lines be strings while keys keep their exact bytes.
 */

const replacement = "\ufffd";
const escapeBase = 0xdc00;

export function textOfBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = buffer.toString("utf8");
  if (!text.includes(replacement)) return text;
  // A client of etcd can log megabytes of such bytes, so this makes no string for each of them.
  const units = Buffer.alloc(2 * buffer.length);
  let end = 0;
  for (let at = 0; at < buffer.length;) {
    const length = utf8Length(buffer, at);
    const code = length === 0 ? escapeBase + buffer[at]! : codePointAt(buffer, at, length);
    // Above U+FFFF, UTF-16 takes two surrogates.
    if (code > 0xffff) end = units.writeUInt16LE(0xd800 + ((code - 0x10000) >> 10), end);
    end = units.writeUInt16LE(code > 0xffff ? 0xdc00 + (code & 0x3ff) : code, end);
    at += Math.max(length, 1);
  }
  return units.toString("utf16le", 0, end);
}

export function bytesOfText(text: string): Buffer {
  const bytes = Buffer.from(text);
  if (text.isWellFormed()) return bytes;
  // Each lone surrogate has become the three bytes of U+FFFD. What follows an escape moves up.
  let end = 0;
  for (let at = 0, from = 0; at < text.length; at++) {
    const code = text.codePointAt(at)!;
    const length = code < 0x80 ? 1 : code < 0x800 ? 2 : code <= 0xffff ? 3 : 4;
    if (code >= escapeBase + 0x80 && code <= escapeBase + 0xff) bytes[end++] = code - escapeBase;
    else for (let i = 0; i < length; i++) bytes[end++] = bytes[from + i]!;
    from += length;
    if (code > 0xffff) at++;
  }
  return bytes.subarray(0, end);
}

function codePointAt(bytes: Buffer, at: number, length: number): number {
  let code = length === 1 ? bytes[at]! : bytes[at]! & (0x7f >> length);
  for (let i = 1; i < length; i++) code = (code << 6) | (bytes[at + i]! & 0x3f);
  return code;
}

/** The length of the UTF-8 sequence at `at`, or 0 if it is invalid (RFC 3629, section 4). */
export function utf8Length(bytes: Buffer, at: number): number {
  const first = bytes[at] as number;
  if (first < 0x80) return 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  // These bounds exclude overlong forms, surrogates, and code points above U+10FFFF.
  const secondMin = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const secondMax = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  const second = bytes[at + 1] ?? 0;
  if (second < secondMin || second > secondMax) return 0;
  for (let i = 2; i < length; i++) if (((bytes[at + i] ?? 0) & 0xc0) !== 0x80) return 0;
  return length;
}
