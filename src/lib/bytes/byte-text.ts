/**
 * Converts any bytes to a string and back without loss, like Python's surrogateescape. Valid UTF-8
 * is decoded as usual. Any other byte becomes the lone surrogate U+DC00 + byte. This lets arguments
 * and input lines be strings while keys keep their exact bytes.
 */

const replacement = "\ufffd";
const escapedByte = /[\udc80-\udcff]/;

export function textOfBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = buffer.toString("utf8");
  if (!text.includes(replacement) || Buffer.from(text).equals(buffer)) return text;
  let result = "";
  for (let at = 0; at < buffer.length; ) {
    const length = utf8Length(buffer, at);
    if (length === 0) result += String.fromCharCode(0xdc00 + (buffer[at++] as number));
    else {
      result += buffer.toString("utf8", at, at + length);
      at += length;
    }
  }
  return result;
}

export function bytesOfText(text: string): Buffer {
  if (text.isWellFormed() || !escapedByte.test(text)) return Buffer.from(text);
  const parts: Buffer[] = [];
  for (const character of text) {
    const code = character.charCodeAt(0);
    const isEscaped = character.length === 1 && escapedByte.test(character);
    parts.push(isEscaped ? Buffer.from([code - 0xdc00]) : Buffer.from(character));
  }
  return Buffer.concat(parts);
}

/** The length of the UTF-8 sequence at `at`, or 0 if it is invalid. */
export function utf8Length(bytes: Buffer, at: number): number {
  const first = bytes[at] as number;
  const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  const sequence = bytes.subarray(at, at + length);
  // An invalid sequence does not survive the round trip.
  return Buffer.from(sequence.toString("utf8")).equals(sequence) ? length : 0;
}
