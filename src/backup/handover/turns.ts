/** Decides which side of a pair may serve (src/backup/archive/DESIGN.md#pairs). Does no I/O, and reads no clock. */

import type { HandoverNote } from "../archive/index.ts";

/** A history or a backup. */
export interface StoredByCluster {
  readonly clusterID: string;
  readonly sequence: number;
  readonly revision: number;
  readonly history?: string;
  readonly isRestorable: boolean;
}

export interface StoredSide {
  /** `<namespace>/<name>`. */
  readonly name: string;
  readonly stored: readonly StoredByCluster[];
  readonly takeovers: readonly HandoverNote[];
}

/** The last cluster that has stored under a side's name. */
export interface LastCluster {
  readonly side: string;
  readonly clusterID: string;
  readonly revision: number;
  /** The takeover after which it has stored no write. */
  readonly end: HandoverNote | undefined;
}

const turnOf = (note: HandoverNote | undefined): number => note?.turn ?? 0;
const byTurn = (a?: HandoverNote, b?: HandoverNote): number => turnOf(a) - turnOf(b);

export function lastClusterOf(side: StoredSide, among = side.stored): LastCluster | undefined {
  const { clusterID } = among.toSorted((a, b) => a.sequence - b.sequence).at(-1) ?? {};
  if (clusterID === undefined) return undefined;
  const own = side.stored.filter((it) => it.clusterID === clusterID);
  const revision = own.reduce((most, it) => Math.max(most, it.revision), 0);
  const isOwn = ({ abandons, history }: HandoverNote): boolean =>
    abandons === clusterID || (history !== undefined && own.some((it) => it.history === history));
  const ends = side.takeovers.filter((it) => isOwn(it) && revision <= (it.revision ?? 0));
  return { side: side.name, clusterID, revision, end: ends.sort(byTurn).at(-1) };
}

/** The sides that may have served last. None if nothing is stored, and two if only the user can tell. */
export function holdersAmong(sides: readonly StoredSide[]): string[] {
  const open = sides.flatMap((it) => lastClusterOf(it) ?? []).filter(({ end }) => !end);
  if (open.length > 0) return open.map(({ side }) => side);
  // The side that has taken over last has stored nothing yet.
  const notes = sides.flatMap(({ takeovers }) => takeovers).sort(byTurn);
  const takers = notes.filter((it) => byTurn(it, notes.at(-1)) === 0).map((it) => it.standby);
  const names = sides.map(({ name }) => name);
  const hasStranger = takers.some((it) => !names.includes(it ?? ""));
  return names.filter((it) => hasStranger || takers.includes(it));
}

/** The cluster with the newest data that can be restored. */
export function newestAmong(sides: readonly StoredSide[], holder: string): LastCluster | undefined {
  const restorable = ({ stored }: StoredSide) => stored.filter((it) => it.isRestorable);
  const rank = ({ side, end }: LastCluster): number =>
    end ? turnOf(end) : Number.MAX_SAFE_INTEGER - Number(side !== holder);
  return sides
    .flatMap((it) => lastClusterOf(it, restorable(it)) ?? [])
    .filter(({ end }) => end?.abandons === undefined)
    .sort((a, b) => rank(a) - rank(b) || a.revision - b.revision)
    .at(-1);
}
