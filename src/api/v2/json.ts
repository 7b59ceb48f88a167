/** v2's JSON, byte for byte as etcd writes it. Every string here is bytes in latin1. */
import {
  isDirectory,
  type V2Error,
  type V2Event,
  type V2Listing,
  type V2Node,
  v2Errors,
  withoutRoot,
} from "../../core/v2store/index.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";

/** Any byte but the printable ASCII that Go's encoder leaves alone. */
const specialByte = /[^ !#-%'-;=?-[\]-\x7f]/;
/** The well-formed UTF-8 sequences of more than one byte (RFC 3629, section 4). */
const multibyte = [
  /[\xc2-\xdf][\x80-\xbf]/,
  /(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]/,
  /(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{2}/,
];
const special = new RegExp([...multibyte, specialByte].map(({ source }) => source).join("|"), "g");

const escapes = new Map<string, string>([
  ...Array.from({ length: 256 }, (_, byte): [string, string] => {
    const character = String.fromCharCode(byte);
    return [character, byte < 0x80 ? JSON.stringify(character).slice(1, -1) : "\\ufffd"];
  }),
  ["<", "\\u003c"],
  [">", "\\u003e"],
  ["&", "\\u0026"],
  ["\xe2\x80\xa8", "\\u2028"],
  ["\xe2\x80\xa9", "\\u2029"],
]);

/** A large value is escaped in slices of about this size, because its JSON can be six times as long. */
const sliceBytes = 32 << 10;
/** The most negative TTL that etcd's 64 bits of nanoseconds hold. */
const ttlSecondsMin = -9_223_372_036;

/** A byte that is not part of UTF-8 becomes U+FFFD. */
const escaped = (bytes: string): string =>
  specialByte.test(bytes) ? bytes.replace(special, (match) => escapes.get(match) ?? match) : bytes;

const jsonString = (bytes: string): string => `"${escaped(bytes)}"`;

export function errorJson({ code, cause, index }: V2Error): string {
  const { errorCode, message } = v2Errors[code];
  const causeField = cause === "" ? "" : `"cause":${jsonString(cause)},`;
  return `{"errorCode":${errorCode},"message":"${message}",${causeField}"index":${index}}\n`;
}

/** A short answer is one string. A long one is made as the client reads it. */
export type Json = string | Iterator<string>;

export function eventJson(event: V2Event): Json {
  const { action, index, node, prevNode, timeMs } = event;
  if (valueBytes(node) + valueBytes(prevNode) > sliceBytes) return longEventJson(event);
  const now = node === undefined ? removalJson(prevNode as V2Node, index) : leafJson(node, timeMs);
  const before = prevNode === undefined ? "" : `,"prevNode":${leafJson(prevNode, timeMs)}`;
  return `{"action":"${action}","node":${now}${before}}\n`;
}

function* longEventJson({ action, index, node, prevNode, timeMs }: V2Event): Generator<string> {
  yield `{"action":"${action}","node":`;
  if (node === undefined) yield removalJson(prevNode as V2Node, index);
  else yield* nodeJson(node, timeMs);
  if (prevNode !== undefined) {
    yield ',"prevNode":';
    yield* nodeJson(prevNode, timeMs);
  }
  yield "}\n";
}

/** The answer to a write with noValueOnSuccess. */
export const actionJson = ({ action }: V2Event): string => `{"action":"${action}"}\n`;

export function listingJson(listing: V2Listing, nowMs: number): Json {
  const { node } = listing;
  if (isDirectory(node) || valueBytes(node) > sliceBytes) return longListingJson(listing, nowMs);
  return `{"action":"get","node":${leafJson(node, nowMs)}}\n`;
}

function* longListingJson({ node, children }: V2Listing, nowMs: number): Generator<string> {
  yield '{"action":"get","node":';
  yield* nodeJson(node, nowMs, children);
  yield "}\n";
}

const valueBytes = (node: V2Node | undefined): number => node?.value?.length ?? 0;

function removalJson(node: V2Node, index: number): string {
  const dir = isDirectory(node) ? ',"dir":true' : "";
  return `{${keyField(node)}${dir}${indexFields(index, node.createdIndex)}}`;
}

/** A key with a short value, or a directory without its children. Not for the root. */
function leafJson(node: V2Node, nowMs: number): string {
  const { value, modifiedIndex, createdIndex } = node;
  const content = value === undefined ? '"dir":true' : `"value":"${escaped(toLatin1(value))}"`;
  return `{${keyField(node)},${content}${ttlFields(node, nowMs)}${indexFields(modifiedIndex, createdIndex)}}`;
}

function* nodeJson(
  node: V2Node,
  nowMs: number,
  children?: V2Listing["children"],
): Generator<string> {
  const { value, modifiedIndex, createdIndex } = node;
  if (value !== undefined && value.length <= sliceBytes) {
    yield leafJson(node, nowMs);
    return;
  }
  // The root has neither a key nor indexes.
  const start = createdIndex === 0 ? "{" : `{${keyField(node)},`;
  const end = createdIndex === 0 ? "}" : `${indexFields(modifiedIndex, createdIndex)}}`;
  const ttl = ttlFields(node, nowMs);
  if (value === undefined) {
    yield `${start}"dir":true${ttl}`;
    const nodes = children?.get(node.path) ?? [];
    for (const [i, child] of nodes.entries()) {
      yield i === 0 ? ',"nodes":[' : ",";
      yield* nodeJson(child, nowMs, children);
    }
    yield nodes.length === 0 ? end : `]${end}`;
  } else {
    yield `${start}"value":"`;
    for (const slice of slicesOf(value)) yield escaped(toLatin1(slice));
    yield `"${ttl}${end}`;
  }
}

/** Never cuts a UTF-8 sequence, which has at most three continuation bytes. */
function* slicesOf(value: Uint8Array): Generator<Uint8Array> {
  for (let from = 0; from < value.length;) {
    let to = from + sliceBytes;
    for (let i = 0; i < 3 && ((value[to] ?? 0) & 0xc0) === 0x80; i++) to++;
    yield value.subarray(from, to);
    from = to;
  }
}

const keyField = (node: V2Node): string => `"key":${jsonString(withoutRoot(node.path))}`;

const indexFields = (modified: number, created: number): string =>
  `,"modifiedIndex":${modified},"createdIndex":${created}`;

function ttlFields({ expiresMs }: V2Node, nowMs: number): string {
  if (expiresMs === undefined) return "";
  const expiration = `,"expiration":"${new Date(expiresMs).toISOString()}"`;
  const ttl = Math.max(ttlSecondsMin, Math.ceil((expiresMs - nowMs) / 1000));
  return ttl === 0 ? expiration : `${expiration},"ttl":${ttl}`;
}
