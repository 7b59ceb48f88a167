/**
 * Requests as etcd's log shows them: keys as they are, values by their size, no passwords or tokens.
 * Source: etcd api/etcdserverpb/raft_internal_stringer.go.
 */
import { isUtf8 } from "node:buffer";
import * as rpcpb from "./gen/rpcpb.ts";

/** Longer texts are cut: a key may have as many bytes as a request. */
const textMax = 64 << 10;

type Kind = keyof rpcpb.InternalRaftRequest;

/** Formats a log entry's header and request. */
export function raftRequest(r: rpcpb.InternalRaftRequest): string {
  const kind = (Object.keys(r) as Kind[]).find((k) => k !== "header" && typeof r[k] === "object");
  if (kind === undefined) return "";
  const header = r.header === undefined ? "" : fields(r.header);
  const redacted = redactedText(r);
  return cut(
    redacted === undefined
      ? `header:{${header}} ${protoName(kind)}:{${fields(r[kind] as object)}}`
      : `header:<${header}> ${protoName(kind)}:<${redacted}>`,
  );
}

/** Undefined for requests that hold neither values nor secrets. */
function redactedText(r: rpcpb.InternalRaftRequest): string | undefined {
  if (r.put !== undefined) return put(r.put);
  if (r.txn !== undefined) return txn(r.txn);
  if (r.leaseGrant !== undefined) {
    return `ttl:${r.leaseGrant.ttl}-second id:${leaseText(r.leaseGrant.id)}`;
  }
  if (r.leaseRevoke !== undefined) return `id:${leaseText(r.leaseRevoke.id)}`;
  const secret = r.authenticate ?? r.authUserAdd ?? r.authUserChangePassword;
  return secret && `name:${secret.name}`;
}

export const range = (r: rpcpb.RangeRequest): string => cut(fields(r));

export const deleteRange = (r: rpcpb.DeleteRangeRequest): string => cut(fields(r));

/** Does not use `fields`, which would take 20 ms for the puts of a large txn. */
export function put(r: rpcpb.PutRequest): string {
  let text = r.key.byteLength > 0 ? ` key:${octal(r.key)}` : "";
  if (r.value.byteLength > 0) text += ` value_size:${r.value.byteLength}`;
  if (r.lease) text += ` lease:${r.lease}`;
  if (r.prevKv) text += " prev_kv:true";
  if (r.ignoreValue) text += " ignore_value:true";
  if (r.ignoreLease) text += " ignore_lease:true";
  return cut(text.slice(1));
}

/** Formats only what fits. A nested txn may have 100,000 operations, which would block the event loop. */
export function txn(request: rpcpb.TxnRequest): string {
  let text = "";
  for (const piece of txnPieces(request)) {
    text += piece;
    if (text.length > textMax) break;
  }
  return cut(text);
}

function* txnPieces({ compare, success, failure }: rpcpb.TxnRequest): Generator<string> {
  yield "compare:<";
  for (const [i, one] of compare.entries()) yield (i > 0 ? " " : "") + compareText(one);
  yield "> success:<";
  yield* opPieces(success);
  yield "> failure:<";
  yield* opPieces(failure);
  yield ">";
}

function* opPieces(ops: readonly rpcpb.RequestOp[]): Generator<string> {
  for (const [i, op] of ops.entries()) {
    if (i > 0) yield " ";
    if (op.requestTxn === undefined) yield opText(op);
    else {
      yield "request_txn:<";
      yield* txnPieces(op.requestTxn);
      yield ">";
    }
  }
}

function opText(op: rpcpb.RequestOp): string {
  if (op.requestPut !== undefined) return `request_put:<${put(op.requestPut)}>`;
  if (op.requestRange !== undefined) return `request_range:{${fields(op.requestRange)}}`;
  if (op.requestDeleteRange === undefined) return "";
  return `request_delete_range:{${fields(op.requestDeleteRange)}}`;
}

/** The operand is printed even if it is 0. */
function compareText({ result, target, key, rangeEnd, ...union }: rpcpb.Compare): string {
  const { value, lease, ...counters } = union;
  const quote = value === undefined ? quoted : octal;
  const parts = [fields({ result: nameOf(rpcpb.CompareResult, result) })];
  parts.push(fields({ target: nameOf(rpcpb.CompareTarget, target), key }, quote));
  if (value !== undefined) parts.push(`value_size:${value.byteLength}`);
  if (lease !== undefined) parts.push(`lease:${lease}`);
  for (const [name, n] of Object.entries(counters)) {
    if (n !== undefined) parts.push(`${protoName(name)}:${n}`);
  }
  parts.push(fields({ rangeEnd }, quote));
  return parts.filter((part) => part !== "").join(" ");
}

/** An alarm as `etcdctl alarm list` shows it. */
export const alarm = (a: rpcpb.AlarmMember): string => fields(a);

/** NOSPACE or CORRUPT. */
export const alarmName = (type: rpcpb.AlarmType): string =>
  nameOf(rpcpb.AlarmType, type)?.text ?? "NONE";

/** Protobuf's text format on one line; fields that are not set are left out. */
function fields(message: object, quote: Quote = quoted): string {
  const parts: string[] = [];
  for (const [name, value] of Object.entries(message)) {
    for (const one of Array.isArray(value) ? value : [value]) {
      const text = valueText(name, one, quote);
      if (text !== undefined) parts.push(`${protoName(name)}:${text}`);
    }
  }
  return parts.join(" ");
}

function valueText(name: string, value: unknown, quote: Quote): string | undefined {
  if (value instanceof Uint8Array) return value.byteLength === 0 ? undefined : quote(value);
  if (value instanceof Name) return value.text;
  if (typeof value === "object") return value === null ? undefined : `{${fields(value)}}`;
  if (!value) return undefined;
  if (typeof value === "string") return quoted(Buffer.from(value));
  const names = enums[name];
  return names === undefined ? String(value) : nameOf(names, value as number)?.text;
}

/** An enum value, which is printed without quotes. */
class Name {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

type Names = Readonly<Record<string, number>>;

/** Undefined for 0, which is left out. */
const nameOf = (names: Names, value: number): Name | undefined =>
  value === 0
    ? undefined
    : new Name(Object.keys(names).find((name) => names[name] === value) ?? String(value));

const enums: Readonly<Record<string, Names>> = {
  sortOrder: rpcpb.SortOrder,
  sortTarget: rpcpb.SortTarget,
  action: rpcpb.AlarmAction,
  alarm: rpcpb.AlarmType,
};

const protoNames: Readonly<Record<string, string>> = { id: "ID", memberId: "memberID" };

const protoName = (name: string): string =>
  protoNames[name] ?? name.replace(/[A-Z]+/g, (upper) => `_${upper.toLowerCase()}`);

const leaseText = (id: bigint): string => BigInt.asUintN(64, id).toString(16).padStart(16, "0");

type Quote = (bytes: Uint8Array) => string;

const head = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.byteLength, textMax));

/** Quotes bytes as protobuf-go does, keeping valid UTF-8 readable. */
function quoted(bytes: Uint8Array): string {
  const first = head(bytes);
  const text = isUtf8(first) ? first.toString() : first.toString("latin1");
  const special = isUtf8(first) ? /\p{Cc}|["\\]/gu : /[^ -~]|["\\]/g;
  return `"${text.replace(special, (char) => goEscapes[char] ?? `\\x${codeOf(char, 16, 2)}`)}"`;
}

const goEscapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

/** Quotes with octal escapes, like the older library that prints etcd's redacted requests. */
const octal: Quote = (bytes) =>
  `"${head(bytes)
    .toString("latin1")
    .replace(/[^ -~]|["\\]/g, (char) => goEscapes[char] ?? `\\${codeOf(char, 8, 3)}`)}"`;

const codeOf = (char: string, radix: number, digits: number): string =>
  char.charCodeAt(0).toString(radix).padStart(digits, "0");

const cut = (text: string): string =>
  text.length <= textMax ? text : `${text.slice(0, textMax)}...`;
