/** Reads a pair's epochs (DESIGN.md). */

import {
  type ArchivePlace,
  claimsFolder,
  coldText,
  type HandoverNote,
  handoversFolder,
  type PairStore,
  readClaims,
  readHistoryRecord,
  readOutcomes,
  type StoredClaim,
  unlessCold,
} from "../archive/index.ts";
import type { NewestEpoch } from "../archive-types.ts";
import { orderEpochs, type PairEpochs } from "../graph/index.ts";
import type { StoredObject } from "../types.ts";

export const placeOf = ({ destination }: PairStore, side: string): ArchivePlace => ({
  destination,
  prefix: `${side}/`,
});

export interface StoredEpochs extends PairEpochs {
  /** Set if a record in a cold tier hides which side has the newest epoch. It says what to do. */
  readonly coldProblem: string | undefined;
}

/** Lists the claims and the outcomes of both sides, in parallel. */
export async function readEpochs(pair: PairStore): Promise<StoredEpochs> {
  const outcomesOf = async (side: string) =>
    [side, await readOutcomes(placeOf(pair, side))] as const;
  const [claims, ...outcomes] = await Promise.all([
    readClaims(pair),
    outcomesOf(pair.side),
    outcomesOf(pair.otherSide),
  ]);
  const epochs = orderEpochs(claims, new Map(outcomes));
  const key = decisiveColdKey(
    epochs,
    claims,
    outcomes.flatMap(([, byId]) => [...byId]),
  );
  const result = "nothing shows which side of the pair may serve";
  return { ...epochs, coldProblem: key && coldText(key, result, recordFolders(pair)) };
}

/** The folders whose records decide between the sides. */
export const recordFolders = (pair: PairStore): string[] => [
  claimsFolder(pair),
  ...[pair.side, pair.otherSide].map((side) => handoversFolder(`${side}/`)),
];

/**
 * A cold record that may change who has the newest epoch: that epoch's claim, an outcome that may
 * void the claim, or a later outcome. Earlier records may stay cold.
 */
function decisiveColdKey(
  { all }: PairEpochs,
  claims: readonly StoredClaim[],
  outcomes: readonly [id: string, HandoverNote][],
): string | undefined {
  const { number, side, handover } = all.at(-1) ?? {};
  const newest = claims.findLast((it) => it.number <= (number ?? 0));
  if (side === undefined && newest?.isCold) return newest.key;
  const isDecisive = (id: string, { modifiedMs }: StoredObject): boolean =>
    id === handover || modifiedMs > (newest?.storedMs ?? 0);
  return outcomes.find(([id, { object }]) => object && isDecisive(id, object))?.[1].object?.key;
}

/**
 * The newest epoch, for a report. If the other side has it, this adds how that side took over, and
 * up to which revision it has this side's data. `clusterId` is that of this side's present members,
 * if it is known.
 */
export async function describeNewest(
  pair: PairStore,
  { all }: PairEpochs,
  clusterId: bigint | undefined,
): Promise<NewestEpoch> {
  const { number = 0, side, claim } = all.at(-1) ?? {};
  const newest = { number, ...(side && { side }), ...(claim && { claimed: true }) };
  if (side !== pair.otherSide) return newest;
  // The epochs since this side's last one.
  const lost = all.slice(all.findLastIndex((epoch) => epoch.side === pair.side) + 1);
  const { handover, sourceHistory, sourceRevision } = lost.findLast((it) => it.sourceHistory) ?? {};
  // A cold record must not keep this side from learning that it has lost the epoch.
  const source =
    sourceHistory && (await unlessCold(readHistoryRecord(placeOf(pair, pair.side), sourceHistory)));
  const isOwn =
    typeof source === "object" && "id" in source && source.clusterID === clusterId?.toString(16);
  return {
    ...newest,
    ...(handover && { handover }),
    ...(isOwn && sourceRevision && { sharedRevision: sourceRevision }),
  };
}
