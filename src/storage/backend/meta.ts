/**
 * Encodes the `meta` rows (src/storage/backend/DESIGN.md#meta-rows). The first five are etcd's
 * (server/storage/schema/schema.go). The others are Quoin's, and an export has only the last three.
 *
 * | key | value |
 * |---|---|
 * | consistent_index, term | 8 bytes big endian |
 * | confState | JSON of raftpb.ConfState |
 * | scheduledCompactRev, finishedCompactRev | a revision key with sub 0 |
 * | quoin_format | version of the row layout, 1 byte |
 * | quoin_revision, quoin_bytes, quoin_rows | 8 bytes big endian |
 * | quoin_first_revision | 8 bytes big endian; only if it is known |
 * | quoin_first_state | text; only if it is known |
 * | quoin_unfinished | 8 bytes big endian; only while there is such a revision, and then the format is 2 |
 * | quoin_handover | quoinpb.Handover; only if there is one. While it is closed, the format is 3 |
 * | quoin_identity | quoinpb.Identity; only if there is one |
 * | quoin_quotas | quotapb.Stored; only once a quota was set, and then the format is always 4 |
 */
import type { ConfState } from "../../core/raft/types.ts";
import { index, type MemberId, revision, term } from "../../core/types.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import type { Row } from "../../ports/index.ts";
import { quoinpb } from "../../proto/index.ts";
import { readU64, revRowKey, writeU64 } from "./keys.ts";
import { BackendError, type BackendMeta } from "./types.ts";

/** The row format that this version normally writes. */
const formatVersion = 1;
/** The format while a revision is partly written. Versions that cannot skip it refuse to start. */
const unfinishedVersion = 2;
/** The format while the cluster is closed. Versions that would take writes refuse to start. */
const closedVersion = 3;
/** The format once a quota was set. Versions that would apply refused writes refuse to start. */
const quotasVersion = 4;

export const unfinishedRow = "quoin_unfinished";
export const handoverRow = "quoin_handover";
const identityRow = "quoin_identity";
const quotasRow = "quoin_quotas";

/** Marks the meta rows that etcd does not have. */
export const ownMetaPrefix = "quoin_";

/** Encodes `meta` as rows, by name. */
export function encodeMeta(meta: BackendMeta): Map<string, Uint8Array> {
  const rows = new Map<string, Uint8Array>();
  rows.set("consistent_index", u64(meta.appliedIndex));
  rows.set("term", u64(meta.appliedTerm));
  if (meta.confState !== undefined) rows.set("confState", encodeConfState(meta.confState));
  if (meta.scheduledCompactRevision > 0 || meta.isCompactedAtZero) {
    rows.set("scheduledCompactRev", revRowKey(meta.scheduledCompactRevision, 0, false).subarray(1));
  }
  if (meta.finishedCompactRevision > 0 || meta.isCompactedAtZero) {
    rows.set("finishedCompactRev", revRowKey(meta.finishedCompactRevision, 0, false).subarray(1));
  }
  const { unfinished, handover, identity, quotas } = meta;
  rows.set("quoin_format", Buffer.from([formatOf(meta)]));
  if (handover) rows.set(handoverRow, quoinpb.encodeHandover(handover));
  if (identity) rows.set(identityRow, quoinpb.encodeIdentity(identity));
  if (quotas) rows.set(quotasRow, quotas);
  if (unfinished) rows.set(unfinishedRow, u64(unfinished));
  rows.set("quoin_revision", u64(meta.revision));
  rows.set("quoin_bytes", u64(meta.logicalBytes));
  if (meta.rows !== undefined) rows.set("quoin_rows", u64(meta.rows));
  if (meta.firstRevision) rows.set("quoin_first_revision", u64(meta.firstRevision));
  if (meta.firstState) rows.set("quoin_first_state", Buffer.from(meta.firstState));
  return rows;
}

function formatOf({ unfinished, handover, quotas }: BackendMeta): number {
  if (quotas) return quotasVersion;
  if (handover?.phase === quoinpb.HandoverPhase.CLOSED) return closedVersion;
  return unfinished ? unfinishedVersion : formatVersion;
}

/** For the counter in the first eight bytes. etcd counts up to 2^63-1. */
export const counterTooLarge = (name: string, bytes: Uint8Array): BackendError =>
  new BackendError(
    `the database's ${name} is ${Buffer.from(bytes).readBigUInt64BE()}, but Quoin counts only up to ` +
      "2^53-1. If a restore with --bump-revision has raised it, copy the keys with etcd's `etcdctl make-mirror`",
  );

/**
 * Reads rows (keys without the kind's byte). Throws BackendError for a newer or unknown format, and
 * for a counter that is too large.
 */
export function decodeMeta(rows: readonly Row[]): BackendMeta {
  const values = new Map(rows.map(([key, value]) => [Buffer.from(key).toString("latin1"), value]));
  const number = (name: string): number => {
    const value = values.get(name);
    if (value === undefined || value.byteLength < 8) return 0;
    const counter = readU64(value, 0);
    if (!Number.isSafeInteger(counter)) throw counterTooLarge(name, value);
    return counter;
  };
  const format = values.get("quoin_format")?.[0] ?? formatVersion;
  if (format > quotasVersion) {
    throw new BackendError(
      `Use a newer Quoin: the database has format ${format}, and this version supports up to ${quotasVersion}`,
    );
  }
  const confState = values.get("confState");
  const unfinished = number(unfinishedRow);
  const isCompactedAtZero = values.has("finishedCompactRev") && number("finishedCompactRev") === 0;
  const first = number("quoin_first_revision");
  const firstState = values.get("quoin_first_state");
  const handover = values.get(handoverRow);
  const identity = values.get(identityRow);
  const quotas = values.get(quotasRow);
  return {
    // A copy, because the row may be part of a large or a reused buffer.
    ...(quotas ? { quotas: new Uint8Array(quotas) } : {}),
    ...(handover ? { handover: quoinpb.decodeHandover(handover) } : {}),
    ...(identity ? { identity: quoinpb.decodeIdentity(identity) } : {}),
    ...(first > 0 ? { firstRevision: revision(first) } : {}),
    ...(firstState ? { firstState: toLatin1(firstState) } : {}),
    ...(unfinished > 0 ? { unfinished: revision(unfinished) } : {}),
    ...(isCompactedAtZero ? { isCompactedAtZero } : {}),
    appliedIndex: index(number("consistent_index")),
    appliedTerm: term(number("term")),
    confState: confState === undefined ? undefined : decodeConfState(confState),
    revision: revision(Math.max(1, number("quoin_revision"))),
    scheduledCompactRevision: revision(number("scheduledCompactRev")),
    finishedCompactRevision: revision(number("finishedCompactRev")),
    logicalBytes: number("quoin_bytes"),
    // An engine without meta rows is new, so its row count is known to be 0.
    rows: values.has("quoin_rows") || values.size === 0 ? number("quoin_rows") : undefined,
  };
}

/**
 * Quoin's own rows in a snapshot. Each begins with the snapshot's index and term. etcd keeps a row that
 * it does not know, but its restore changes those two, and so voids the row.
 */
export const stampedRows: readonly string[] = [handoverRow, identityRow, quotasRow];

export function exportedOwnRows(meta: BackendMeta): Row[] {
  return [...encodeMeta(meta)]
    .filter(([name]) => stampedRows.includes(name))
    .map(([name, value]) => [Buffer.from(name), Buffer.concat([stampOf(meta), value])]);
}

/** Decodes a snapshot's `meta` bucket. Of Quoin's own rows it takes only stamped ones that are not void. */
export function metaOfBucket(rows: readonly Row[]): BackendMeta {
  const ofEtcd = rows.filter(([key]) => !toLatin1(key).startsWith(ownMetaPrefix));
  const stamp = stampOf(decodeMeta(ofEtcd));
  const own = rows
    .filter(
      ([key, value]) =>
        stampedRows.includes(toLatin1(key)) && stamp.equals(value.subarray(0, stamp.length)),
    )
    .map(([key, value]): Row => [key, value.subarray(stamp.length)]);
  return decodeMeta([...ofEtcd, ...own]);
}

/** The quotas in a snapshot's `meta` bucket, also if their row is void. Undefined if there is no rule. */
export function quotasInBucket(rows: readonly Row[]): Uint8Array | undefined {
  const quotas = rows.find(([key]) => toLatin1(key) === quotasRow)?.[1].subarray(stampBytes);
  return quotas?.length ? new Uint8Array(quotas) : undefined;
}

/** The record of the ID in a snapshot's `meta` bucket, also if its row is void. */
export function identityInBucket(rows: readonly Row[]): quoinpb.Identity | undefined {
  const row = rows.find(([key]) => toLatin1(key) === identityRow)?.[1];
  return row && quoinpb.decodeIdentity(row.subarray(stampBytes));
}

const stampBytes = 16;
const stampOf = (meta: BackendMeta): Buffer =>
  Buffer.concat([u64(meta.appliedIndex), u64(meta.appliedTerm)]);

/** As Go's encoding/json writes a raftpb.ConfState: empty lists left out, ids as numbers. */
function encodeConfState(c: ConfState): Uint8Array {
  const list = (name: string, ids: readonly bigint[]): string =>
    ids.length === 0 ? "" : `"${name}":[${ids.join(",")}],`;
  return Buffer.from(
    `{${list("voters", c.voters)}${list("learners", c.learners)}` +
      `${list("voters_outgoing", c.votersOutgoing)}${list("learners_next", c.learnersNext)}` +
      `"auto_leave":${c.autoLeave}}`,
  );
}

/**
 * Throws BackendError for invalid JSON. Ids are quoted first, because JSON.parse would round them.
 */
function decodeConfState(bytes: Uint8Array): ConfState {
  const text = Buffer.from(bytes).toString("utf8");
  let fields: Record<string, unknown>;
  try {
    fields = JSON.parse(text.replace(/\d{5,}/g, '"$&"')) as Record<string, unknown>;
  } catch {
    throw new BackendError(`The stored confState is not valid JSON: ${JSON.stringify(text)}`);
  }
  const ids = (name: string): MemberId[] =>
    ((fields[name] ?? []) as (string | number)[]).map((id) => BigInt(id) as MemberId);
  return {
    voters: ids("voters"),
    learners: ids("learners"),
    votersOutgoing: ids("voters_outgoing"),
    learnersNext: ids("learners_next"),
    autoLeave: fields["auto_leave"] === true,
  };
}

function u64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  writeU64(bytes, 0, value);
  return bytes;
}
