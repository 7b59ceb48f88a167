/**
 * Reads certificate revocation lists (RFC 5280 section 5.1). As in etcd, their signatures and dates
 * do not count. A list can have many thousand entries, which the parser of src/trust would refuse.
 *
 *   CertificateList  SEQUENCE { TBSCertList, algorithm, signature }
 *   TBSCertList      SEQUENCE { version INTEGER?, SEQUENCE algorithm, SEQUENCE issuer, Time, Time?,
 *                               SEQUENCE OF SEQUENCE { serial INTEGER, Time, ... }?, [0] ...? }
 */
import type { X509Certificate } from "node:crypto";
import { pemBlocks, pemText } from "../lib/secrets/pem.ts";

const tagInteger = 0x02;
const tagObjectId = 0x06;
const tagSequence = 0x30;
const tagUtcTime = 0x17;
const tagGeneralizedTime = 0x18;
const tagUtf8String = 0x0c;
const tagBmpString = 0x1e;
const tagExtensions = 0xa0;

/** Plain data, which can be sent to another thread. */
export interface RevocationList {
  readonly issuer: string;
  /** In upper-case hexadecimal, without leading zeros. */
  readonly serials: ReadonlySet<string>;
}

/** All lists of a file in DER or PEM. Throws if one is malformed, or if there is none. */
export function readRevocationLists(file: Buffer): RevocationList[] {
  const lists = pemLists(file) ?? derLists(file);
  return lists.map((list, index) => numbered(index, () => parseList(expect(list, tagSequence))));
}

/** Names the list in an error, because `openssl crl` shows only the first of a file. */
function numbered<T>(index: number, read: () => T): T {
  try {
    return read();
  } catch {
    throw malformed(`list ${index + 1} of the file is damaged; replace it`);
  }
}

/**
 * The first list counts for every issuer, as etcd's only list does. A further one counts for its own
 * issuer, because two CAs may give out the same serial number.
 */
export function isRevoked(cert: X509Certificate, lists: readonly RevocationList[]): boolean {
  const fields = itemsOf(readItem(readItem(cert.raw, 0).content, 0).content);
  // Its bytes are compared, because Node prints a negative number with a sign.
  const serial = serialIn(fields.find(({ tag }) => tag === tagInteger));
  return lists.some(
    ({ issuer, serials }, index) =>
      serials.has(serial) && (index === 0 || issuer === issuerAmong(fields)),
  );
}

/** Undefined if the file has no list in PEM. */
function pemLists(file: Buffer): Item[] | undefined {
  const markers = pemText(file).match(/-(BEGIN|END) [\w ]*CRL/g);
  if (markers === null) return undefined;
  const blocks = pemBlocks(file).filter(({ label }) => label === "X509 CRL");
  if (markers.length !== 2 * blocks.length) {
    throw malformed('each list needs the lines "BEGIN X509 CRL" and "END X509 CRL"');
  }
  // Every list in DER has this byte, and text does not.
  if (pemText(file).includes(String.fromCharCode(tagObjectId))) {
    throw malformed("the file mixes DER and PEM; convert each list with openssl crl");
  }
  return blocks.flatMap(({ bytes }, index) => numbered(index, () => derLists(bytes)));
}

/** One list or several in a row. Only white space may follow them. */
function derLists(bytes: Buffer): Item[] {
  const lists: Item[] = [];
  let at = 0;
  do {
    const list = numbered(lists.length, () => readItem(bytes, at));
    lists.push(list);
    at = list.end;
  } while (bytes.subarray(at).some((byte) => byte > 0x20));
  return lists;
}

function parseList(list: Buffer): RevocationList {
  const parts = itemsOf(expect(readItem(list, 0), tagSequence));
  if (parts[0]?.tag === tagInteger) parts.shift();
  const [algorithm, issuer, ...rest] = parts;
  expect(algorithm, tagSequence);
  const revoked = rest.find(({ tag }) => tag !== tagUtcTime && tag !== tagGeneralizedTime);
  const isEmpty = revoked === undefined || revoked.tag === tagExtensions;
  const entries = isEmpty ? [] : itemsOf(expect(revoked, tagSequence));
  return { issuer: comparableName(issuer), serials: new Set(entries.map(serialOf)) };
}

/** The issuer is the second SEQUENCE of a TBSCertificate. */
function issuerAmong(fields: readonly Item[]): string {
  return comparableName(fields.filter(({ tag }) => tag === tagSequence)[1]);
}

/** OpenSSL links a certificate to its CA whatever the string types, letter case and spacing. */
function comparableName(name: Item | undefined): string {
  const comparable = (attribute: Item): string => {
    const [type, value] = itemsOf(attribute.content);
    const text = value === undefined ? "" : textOf(value);
    return `${expect(type, tagObjectId).toString("hex")}=${text.trim().replace(/\s+/g, " ")}`.toLowerCase();
  };
  const parts = itemsOf(expect(name, tagSequence));
  return JSON.stringify(parts.map(({ content }) => itemsOf(content).map(comparable).sort()));
}

function textOf({ tag, content }: Item): string {
  if (tag === tagBmpString) return new TextDecoder("utf-16be").decode(content);
  // Without its zero bytes, a UniversalString in Latin letters reads as the other types do.
  return content.toString(tag === tagUtf8String ? "utf8" : "latin1").replaceAll("\0", "");
}

const serialOf = (entry: Item): string => serialIn(itemsOf(expect(entry, tagSequence))[0]);

/** Without leading zeros: a positive INTEGER may have one in front. */
function serialIn(integer: Item | undefined): string {
  const hex = expect(integer, tagInteger).toString("hex");
  return hex.toUpperCase().replace(/^0+(?=.)/, "");
}

interface Item {
  readonly tag: number;
  readonly content: Buffer;
  /** Offset after the item. */
  readonly end: number;
}

const malformed = (detail?: string): Error =>
  new Error(detail === undefined ? "x509: malformed crl" : `x509: malformed crl: ${detail}`);

function readItem(bytes: Buffer, at: number): Item {
  const tag = bytes[at];
  const first = bytes[at + 1];
  if (tag === undefined || first === undefined) throw malformed();
  let start = at + 2;
  let length = first;
  if (first & 0x80) {
    const count = first & 0x7f;
    if (count < 1 || count > 4 || start + count > bytes.length) throw malformed();
    length = bytes.readUIntBE(start, count);
    start += count;
  }
  const end = start + length;
  if (end > bytes.length) throw malformed();
  return { tag, content: bytes.subarray(start, end), end };
}

function itemsOf(content: Buffer): Item[] {
  const items: Item[] = [];
  for (let at = 0; at < content.length;) {
    const item = readItem(content, at);
    items.push(item);
    at = item.end;
  }
  return items;
}

function expect(item: Item | undefined, tag: number): Buffer {
  if (item?.tag !== tag) throw malformed();
  return item.content;
}
