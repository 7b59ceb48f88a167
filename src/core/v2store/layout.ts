/**
 * How the v2 tree is stored in v3's key space. Every key begins with sixteen 0xff bytes.
 *
 *     key                        value
 *     e <index mod 1024>         one or more events, from that index on
 *     i                          <index> SP <clearedIndex> SP <staleBytes> SP <markIndex> SP <bytesSinceMark>
 *     m                          hexadecimal ids of the members that hide these keys, with commas between
 *     n <parent> // <name>       node
 *     t <expiresMs> <path>       empty
 *
 * The values of `e` and `n` are sequences of fields (fields.ts). An event is: index, action, path, refresh, timeMs,
 * requestId, node, prevNode. A node is: kind, createdIndex, modifiedIndex, expiresMs, value. A directory has no
 * value, and an absent node has only its kind.
 *
 * The `e` keys are the slots of a ring. A row holds consecutive events of one transaction, and the slots of all but
 * its first event are empty. Every multiple of 16 begins a row.
 *
 * No path contains a double slash. So the children of /a are the keys that begin with `n/a//`, and all its
 * descendants are the keys that begin with `n/a/`.
 */
import { emptyBytes, fromLatin1, toLatin1 } from "../../lib/bytes/bytes.ts";
import { v2Prefix } from "../../lib/keys/reserved-keys.ts";
import { checkRow, encodeFields, type Field, FieldReader } from "./fields.ts";
import { type RowRange, type Rows, type V2Event, type V2Node, writeActions } from "./types.ts";

const prefix = toLatin1(v2Prefix);
const eventPrefix = `${prefix}e`;
const nodePrefix = `${prefix}n`;
const expiryPrefix = `${prefix}t`;
const expiryDigits = 13;
const space = 0x20;

export const headKey = `${prefix}i`;
export const membersKey = `${prefix}m`;
/** The key that every v2 transaction compares and writes. */
export const v2IndexKey = fromLatin1(headKey);
/** How many events a watcher can go back, as in etcd. */
const historyLength = 1000;
/** Each row costs every member about as much as a put, so events share rows. */
export const rowEventsMax = 16;
/** A multiple of `rowEventsMax`, and large enough that an overwritten row is wholly older than the history. */
export const ringSlots = 1024;

/** The value of the index key. */
export interface Head {
  /** The index of the last event. */
  readonly index: number;
  /** The history is cleared up to and including this index, by a restore or because of its size. */
  readonly clearedIndex: number;
  /** An estimate of all bytes that v2 has ever left for compaction to free. */
  readonly staleBytes: number;
  /** The events up to this index are deleted once the later ones are large enough. */
  readonly markIndex: number;
  /** The size of all events after `markIndex`. */
  readonly bytesSinceMark: number;
}

export const encodeHead = (head: Head): Uint8Array =>
  fromLatin1(
    `${head.index} ${head.clearedIndex} ${head.staleBytes} ${head.markIndex} ${head.bytesSinceMark}`,
  );

/** A store without the index key has index 0. */
export function decodeHead(value: Uint8Array = emptyBytes): Head {
  const numbers: number[] = [];
  let number = 0;
  for (const byte of value) {
    if (byte === space) numbers.push(number);
    number = byte === space ? 0 : number * 10 + (byte & 0x0f);
  }
  numbers.push(number);
  const [index = 0, clearedIndex = 0, staleBytes = 0, markIndex = 0, bytesSinceMark = 0] = numbers;
  return { index, clearedIndex, staleBytes, markIndex, bytesSinceMark };
}

/** The index key's value after a restore that raises the revision. Watchers of older indexes must start over. */
export function raiseV2Index(value: Uint8Array, by: number): Uint8Array {
  const head = decodeHead(value);
  const index = head.index + by;
  return encodeHead({ ...head, index, clearedIndex: index });
}

/** The lowest index that a watcher may ask for. */
export const oldestIndex = (head: Head): number =>
  Math.max(head.clearedIndex, head.index - historyLength) + 1;

const eventKeys = Array.from({ length: ringSlots }, (_, slot) =>
  [eventPrefix, String(slot).padStart(4, "0")].join(""),
);

export const eventKey = (index: number): string => eventKeys[index % ringSlots] as string;

/** The key of the row that holds an event of the history. Undefined if that row has been deleted. */
export function findEventKey(rows: Pick<Rows, "has">, index: number): string | undefined {
  for (let first = index; first >= index - (index % rowEventsMax); first--) {
    if (rows.has(eventKey(first))) return eventKey(first);
  }
  return undefined;
}

/** For a key that is known to have v2's prefix. */
export const isEventKey = (key: Uint8Array): boolean =>
  key[prefix.length] === eventPrefix.charCodeAt(prefix.length);

let lastPath: string | undefined;
let lastNodeKey = "";

/** A write asks for the same key twice. The second time, V8 has already flattened and hashed it. */
export function nodeKey(path: string): string {
  if (path === lastPath) return lastNodeKey;
  const cut = path.lastIndexOf("/");
  lastPath = path;
  lastNodeKey = `${nodePrefix}${path.slice(0, cut)}/${path.slice(cut)}`;
  return lastNodeKey;
}

export const pathOfNodeKey = (key: string): string =>
  key.slice(nodePrefix.length).replace("//", "/");

/** "0" is the byte after the slash. */
export const descendantsOf = (path: string): RowRange => ({
  start: `${nodePrefix}${path}/`,
  end: `${nodePrefix}${path}0`,
});

export const childrenOf = (path: string): RowRange => descendantsOf(`${path}/`);

export const expiryKey = (expiresMs: number, path: string): string =>
  expiryPrefix + String(Math.max(0, expiresMs)).padStart(expiryDigits, "0") + path;

export const pathOfExpiryKey = (key: string): string =>
  key.slice(expiryPrefix.length + expiryDigits);

export const allExpiries: RowRange = { start: expiryPrefix, end: `${expiryPrefix}\xff` };

export const expiriesUntil = (timeMs: number): RowRange => ({
  start: expiryPrefix,
  end: expiryKey(timeMs + 1, ""),
});

/** Every key with the prefix. As in v3, a zero byte leaves the end open. */
export const reservedKeys: RowRange = { start: prefix, end: "\0" };

/** The parts of `reservedKeys` in which v2 writes nothing. A colon is the byte after the digits. */
export const unusedRanges: readonly RowRange[] = [
  { start: prefix, end: eventKey(0) },
  { start: `${eventKey(ringSlots - 1)}\0`, end: headKey },
  { start: `${headKey}\0`, end: membersKey },
  { start: `${membersKey}\0`, end: descendantsOf("").start },
  { start: descendantsOf("").end, end: `${expiryPrefix}0` },
  { start: `${expiryPrefix}:`, end: reservedKeys.end },
];

/** etcd counts time in 64 bits of nanoseconds, so a later time than this (in 2262) wraps around. */
export const latestMs = 9_223_372_036_854;

/** Whether a value is a time or a TTL that v2 can hold. */
export const isTimeMs = (json: unknown): json is number =>
  Number.isInteger(json) && Math.abs(json as number) <= latestMs;

/** Rows hold positions in this list, so its order must not change. */
const actions: readonly V2Event["action"][] = ["expire", ...writeActions];
const NodeKind = { none: 0, directory: 1, key: 2 } as const;

/** Times may be negative, and 0 stands for none. */
const timeOffsetMs = latestMs + 1;
const timeField = (ms: number | undefined): number => (ms === undefined ? 0 : ms + timeOffsetMs);

function takeTime(reader: FieldReader): number | undefined {
  const field = reader.count(latestMs + timeOffsetMs);
  return field === 0 ? undefined : field - timeOffsetMs;
}

function addNode(fields: Field[], node: V2Node | undefined): void {
  if (node === undefined) {
    fields.push(NodeKind.none);
    return;
  }
  const kind = node.value === undefined ? NodeKind.directory : NodeKind.key;
  fields.push(kind, node.createdIndex, node.modifiedIndex, timeField(node.expiresMs));
  if (node.value !== undefined) fields.push(node.value);
}

function takeNode(reader: FieldReader, path: string): V2Node | undefined {
  const kind = reader.count(NodeKind.key);
  if (kind === NodeKind.none) return undefined;
  const createdIndex = reader.count();
  const modifiedIndex = reader.count();
  const expiresMs = takeTime(reader);
  const value = kind === NodeKind.key ? reader.bytes() : undefined;
  return { path, value, createdIndex, modifiedIndex, expiresMs };
}

export function encodeNode(node: V2Node): Uint8Array {
  const fields: Field[] = [];
  addNode(fields, node);
  return encodeFields(fields);
}

/** The node's value is a view of `row`. Throws ForeignRowError. */
export function decodeNode(path: string, row: Uint8Array): V2Node {
  const reader = new FieldReader(row);
  const node = takeNode(reader, path);
  checkRow(node !== undefined && reader.isAtEnd);
  return node;
}

export function encodeEvents(events: readonly V2Event[]): Uint8Array {
  const fields: Field[] = [];
  for (const { index, action, path, refresh, timeMs, requestId, node, prevNode } of events) {
    fields.push(
      index,
      actions.indexOf(action),
      path,
      refresh ? 1 : 0,
      timeField(timeMs),
      requestId,
    );
    addNode(fields, node);
    addNode(fields, prevNode);
  }
  return encodeFields(fields);
}

/** The events' values are views of `row`. Throws ForeignRowError. */
export function decodeEvents(row: Uint8Array): V2Event[] {
  const reader = new FieldReader(row);
  const events = [takeEvent(reader)];
  while (!reader.isAtEnd) events.push(takeEvent(reader));
  return events;
}

function takeEvent(reader: FieldReader): V2Event {
  const index = reader.count();
  const action = actions[reader.count()];
  const path = reader.text();
  const refresh = reader.count(1) === 1;
  const timeMs = takeTime(reader);
  const requestId = reader.text();
  const node = takeNode(reader, path);
  const prevNode = takeNode(reader, path);
  checkRow(action !== undefined && timeMs !== undefined && (node ?? prevNode) !== undefined);
  return { kind: "event", index, action, path, node, prevNode, refresh, timeMs, requestId };
}
