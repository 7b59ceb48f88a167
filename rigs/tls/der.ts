// Writes DER (X.690) without checking it, so that tests can also make malformed certificates.

export function item(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const lengthBytes = hexBytes(length.toString(16));
  const head = length < 128 ? [tag, length] : [tag, 0x80 + lengthBytes.length, ...lengthBytes];
  return Buffer.concat([Buffer.from(head), content]);
}

const hexBytes = (hex: string): Buffer => Buffer.from(hex.length % 2 ? `0${hex}` : hex, "hex");

export const sequence = (...parts: Buffer[]): Buffer => item(0x30, ...parts);

/** A positive INTEGER. */
export function integer(hex: string): Buffer {
  const bytes = hexBytes(hex);
  return item(0x02, (bytes[0] ?? 0) < 0x80 ? Buffer.of() : Buffer.of(0), bytes);
}

export const bitString = (bytes: Buffer): Buffer => item(0x03, Buffer.of(0), bytes);

export function objectId(dotted: string): Buffer {
  const [first = 0n, second = 0n, ...rest] = dotted.split(".").map(BigInt);
  const base128 = (arc: bigint, more = 0): number[] => [
    ...(arc < 128n ? [] : base128(arc / 128n, 0x80)),
    more + Number(arc % 128n),
  ];
  return item(0x06, Buffer.from([40n * first + second, ...rest].flatMap((arc) => base128(arc))));
}

/** A UTCTime, or from 2050 on a GeneralizedTime (RFC 5280 section 4.1.2.5). */
export function time(date: Date): Buffer {
  const digits = Buffer.from(`${date.toISOString().replace(/\D/g, "").slice(0, 14)}Z`);
  return date.getUTCFullYear() < 2050 ? item(0x17, digits.subarray(2)) : item(0x18, digits);
}
