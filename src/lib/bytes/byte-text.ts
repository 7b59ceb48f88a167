/**
 * Converts any bytes to a string and back without loss, like Python's surrogateescape. Valid UTF-8
 * is decoded as usual. Any other byte becomes the lone surrogate U+DC00 + byte. This lets arguments
 * and input lines be strings while keys keep their exact bytes.
 */

const replacement = "\ufffd";
/** With the flag u, the second half of a pair does not match. */
const escapedByte = /[\udc80-\udcff]/gu;

export function textOfBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = buffer.toString("utf8");
  if (!text.includes(replacement) || Buffer.from(text).equals(buffer)) return text;
  let result = "";
  let validFrom = 0;
  for (let at = 0; at < buffer.length; ) {
    const length = utf8Length(buffer, at);
    if (length > 0) at += length;
    else {
      if (validFrom < at) result += buffer.toString("utf8", validFrom, at);
      result += String.fromCharCode(0xdc00 + (buffer[at++] as number));
      validFrom = at;
    }
  }
  return result + buffer.toString("utf8", validFrom);
}

export function bytesOfText(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  const bytes = Buffer.alloc(Buffer.byteLength(text));
  let length = 0;
  let validFrom = 0;
  for (const { index } of text.matchAll(escapedByte)) {
    if (validFrom < index) length += bytes.write(text.slice(validFrom, index), length);
    bytes[length++] = text.charCodeAt(index) - 0xdc00;
    validFrom = index + 1;
  }
  length += bytes.write(text.slice(validFrom), length);
  return bytes.subarray(0, length);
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
