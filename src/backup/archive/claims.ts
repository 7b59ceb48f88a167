/**
 * The stored claims of a pair's epochs (../epochs/DESIGN.md#stored). They are never deleted.
 * Their keys and their format call an epoch a "turn".
 */

import { cachedReads } from "../catalog/record-cache.ts";
import { absentOr, count, type Shape, text, wrongField } from "../catalog/shapes.ts";
import { shortHash } from "../object-keys.ts";
import { offer } from "../storage/first-writer.ts";
import type { Destination, StoredObject } from "../types.ts";
import { unlessCold } from "./cold.ts";
import { encodeJson, readFields } from "./history-record.ts";

/** A storage as one side of a pair sees it. The names are `<namespace>/<name>`. */
export interface PairStore {
  readonly destination: Destination;
  readonly side: string;
  readonly otherSide: string;
}

export interface EpochClaim {
  readonly side: string;
  /** The same in every attempt of one claimant. */
  readonly id: string;
  /** The members' initial-cluster token. A user's choice of a side has none. */
  readonly token?: string | undefined;
  /** The first revision of the epoch. Absent if no member has answered yet. */
  readonly revision?: number | undefined;
  /** Only in a standby's claim: the other side's history that it has replayed, and its revision there. */
  readonly sourceHistory?: string | undefined;
  readonly sourceRevision?: number | undefined;
  /** Only in the claim of a takeover: the ID of its handover. */
  readonly handover?: string | undefined;
  /** When a user chose that these members serve: by a consent, a restore in place or a recovery. */
  readonly chosenAt?: string | undefined;
  /** Outcomes with a higher `turn` were stored after this claim. */
  readonly seenOutcomes: number;
}

export interface StoredClaim {
  readonly number: number;
  readonly key: string;
  /** Undefined if the object is cold, damaged, or of a newer format. */
  readonly claim: EpochClaim | undefined;
  readonly isCold: boolean;
  /** By the storage's clock. */
  readonly storedMs: number;
}

const readsAtATime = 16;
const format = "quoin-pair-turn/v1";
const shape: Shape = {
  side: text,
  id: text,
  token: absentOr(text),
  revision: absentOr(count),
  sourceHistory: absentOr(text),
  sourceRevision: absentOr(count),
  handover: absentOr(text),
  chosenAt: absentOr(text),
  seenOutcomes: count,
};

/** No namespace has an underscore in its name, so no release mistakes this folder for a cluster's. */
export const claimsFolder = ({ side, otherSide }: PairStore): string =>
  `_pairs/${[side, otherSide].sort().join("/")}/`;

const keyOf = (pair: PairStore, number: number): string =>
  `${claimsFolder(pair)}turn-${String(number).padStart(10, "0")}.json`;

/**
 * The oldest first. One listing, and a read of each claim that this process has not seen. A cold
 * one is tried again, because its retrieval does not show in the listing.
 */
export async function readClaims(pair: PairStore): Promise<StoredClaim[]> {
  const { destination } = pair;
  const objects = await Array.fromAsync(destination.list(claimsFolder(pair)));
  const keys = new Set(objects.map(({ key }) => key));
  const cached = cachedReads<Record<string, unknown>>(destination, claimsFolder(pair), keys);
  const read = async (object: StoredObject): Promise<StoredClaim[]> => {
    const { key, modifiedMs: storedMs } = object;
    const [, digits] = /\/turn-(\d{10})\.json$/.exec(key) ?? [];
    if (digits === undefined) return [];
    const fields = await unlessCold(cached(object, () => readFields(destination, key)));
    if (fields === undefined) return [];
    const isCold = fields === "Cold";
    const isValid =
      !isCold &&
      fields["format"] === format &&
      wrongField(fields, shape) === undefined &&
      (fields["side"] === pair.side || fields["side"] === pair.otherSide);
    const claim = isValid ? (fields as unknown as EpochClaim) : undefined;
    return [{ number: Number(digits), key, claim, isCold, storedMs }];
  };
  const claims: StoredClaim[][] = [];
  while (objects.length > 0)
    claims.push(...(await Promise.all(objects.splice(0, readsAtATime).map(read))));
  return claims.flat();
}

/** The first writer wins. Only a later read tells who that was. */
export const offerClaim = (pair: PairStore, number: number, claim: EpochClaim): Promise<void> =>
  offer(pair.destination, keyOf(pair, number), encodeJson({ format, ...claim }));

/** Rejects unless this side may write claims. It leaves one object for each side. */
export const probeClaims = (pair: PairStore): Promise<void> =>
  pair.destination.writeSmall(
    `${claimsFolder(pair)}probe-${shortHash(pair.side)}.json`,
    encodeJson({ side: pair.side }),
  );
