/**
 * The record that begins a history.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { quoinpb } from "../../proto/index.ts";
import {
  absentOr,
  count,
  encryptionShape,
  is,
  listOf,
  named,
  originShape,
  parseObject,
  type Shape,
  text,
  time,
  wrongField,
} from "../catalog/shapes.ts";
import { isOf } from "../errors.ts";
import type { Lock, Manifest, StoredObject } from "../types.ts";
import { positionShape } from "./frames.ts";
import {
  type ArchivePlace,
  type ArchiveStore,
  historiesPrefix,
  historyKey,
  historyOfKey,
} from "./names.ts";

/** The cluster that a history belongs to. Either all of a history's frames are encrypted, or none. */
export interface HistoryOwner
  extends Pick<Manifest, "lineage" | "ancestors" | "schedule" | "encryption" | "origin"> {
  readonly id: string;
  /** Hexadecimal. */
  readonly clusterID: string;
  /** RFC 3339. */
  readonly beginTime: string;
}

export interface HistoryRecord extends HistoryOwner {
  /** Why no earlier history was continued. Missing also stands for damage, a switch of encryption, and clocks that went back. */
  readonly cause: "First" | "FellBehind" | "Replaced" | "Missing";
  /** The archiver's `--interval`. Readers derive from it how long to wait for a segment. */
  readonly intervalMs: number;
  /** The entry before the first archived one. Its checksum is 0 if it is unknown. */
  readonly start: quoinpb.Position;
}

const format = "quoin-archive-history/v1";
const recordBytesMax = 64 << 10;

export const encodeJson = (record: object): Uint8Array =>
  Buffer.from(`${JSON.stringify(record, undefined, 2)}\n`);

/** Stores the record, with the encryption of the store's keys. It may be repeated with the same record. */
export async function beginHistory(
  { destination, prefix, keys }: ArchiveStore,
  fields: Omit<HistoryRecord, "encryption">,
  lock?: Lock,
): Promise<HistoryRecord> {
  const { encryption } = keys;
  const record = { ...fields, ...(encryption && { encryption }) };
  await destination.writeSmall(
    historyKey(prefix, record.id),
    encodeJson({ format, ...record }),
    lock,
  );
  return record;
}

/** One small listing, to see whether a history has begun. */
export const historyIds = async (place: ArchivePlace): Promise<string[]> => [
  ...(await listHistories(place)).keys(),
];

/** The objects of the records, by the ID of their history. */
export async function listHistories({
  destination,
  prefix,
}: ArchivePlace): Promise<Map<string, StoredObject>> {
  const records = new Map<string, StoredObject>();
  for await (const object of destination.list(historiesPrefix(prefix))) {
    const id = historyOfKey(prefix, object.key);
    if (id !== undefined) records.set(id, object);
  }
  return records;
}

const shape: Shape = {
  id: text,
  clusterID: is(/^[0-9a-f]{1,16}$/),
  lineage: text,
  ancestors: absentOr(listOf(text)),
  schedule: absentOr(named),
  encryption: encryptionShape,
  origin: originShape,
  beginTime: time,
  cause: is(/^(First|FellBehind|Replaced|Missing)$/),
  intervalMs: count,
  start: positionShape,
};

/** A record of a newer format is not parsed. Only its format's number is returned. */
export type FoundHistory = HistoryRecord | { readonly newerFormat: string };

/** Undefined if the record is missing or damaged. Rejects with ArtifactArchived if it is cold. */
export async function readHistoryRecord(
  { destination, prefix }: ArchivePlace,
  id: string,
): Promise<FoundHistory | undefined> {
  const { format: found, ...fields } =
    (await readFields(destination, historyKey(prefix, id))) ?? {};
  if (found !== format) {
    const [, newerFormat] =
      /^quoin-archive-history\/v(\d{1,9})$/.exec(typeof found === "string" ? found : "") ?? [];
    return newerFormat === undefined ? undefined : { newerFormat };
  }
  const isValid = wrongField(fields, shape) === undefined && fields["id"] === id;
  return isValid ? (fields as unknown as HistoryRecord) : undefined;
}

/** A time by which the base's last entry was applied. Older members send none, so the Job's clock is used. */
export const timeOfBase = ({ archive, completionTime }: Manifest): number =>
  archive?.timeMs ?? Date.parse(completionTime);

/** Undefined if the object is missing. A damaged one has no fields. Rejects with ArtifactArchived if it is cold. */
export async function readFields(
  destination: ArchivePlace["destination"],
  key: string,
): Promise<Record<string, unknown> | undefined> {
  try {
    const bytes = await destination.readSmall(key, recordBytesMax);
    return bytes && (parseObject(bytes) ?? {});
  } catch (error) {
    if (!isOf(error, ["InvalidSnapshot"])) throw error;
    return {};
  }
}
