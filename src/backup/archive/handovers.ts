/**
 * The two objects of a handover, below `<namespace>/<cluster>/archive/handovers/`
 * (src/backup/archive/DESIGN.md#handovers). They are never deleted, so that an ID is used once.
 */

import { quoinpb } from "../../proto/index.ts";
import { cachedReads } from "../catalog/record-cache.ts";
import { absentOr, count, is, type Shape, text, wrongField } from "../catalog/shapes.ts";
import { archivePrefix } from "../object-keys.ts";
import { offer } from "../storage/first-writer.ts";
import type { StoredObject } from "../types.ts";
import { unlessCold } from "./cold.ts";
import { encodeJson, readFields } from "./history-record.ts";
import type { ArchivePlace } from "./names.ts";

/** ready: a standby has replayed the announcement. outcome: how the handover has ended. */
export type HandoverStep = "ready" | "outcome";

export interface HandoverNote {
  /**
   * Damaged and Cold are never stored. They stand for an object that cannot be read, and so may
   * have any of the others. Only the readers of all outcomes give Cold.
   */
  readonly says: "Ready" | "Taken" | "Voided" | "Damaged" | "Cold";
  /** With Cold, the object that could not be read. */
  readonly object?: StoredObject;
  /** The entry of the source's log that the standby has answered, and the revision there. */
  readonly history?: string;
  readonly index?: number;
  readonly revision?: number;
  /** The standby's name. Absent if it was promoted by force. */
  readonly standby?: string;
  /** A random ID of the standby's data directory. It distinguishes standbys that have the same name. */
  readonly folder?: string;
  /** What the standby adds to its revision if it is promoted by force. */
  readonly forcedBump?: number;
  /** The outcome's number, which orders the takeovers of a pair. See `nextOutcomeNumber`. */
  readonly turn?: number;
  /** The number of the pair's epoch that was claimed for this outcome. */
  readonly claim?: number;
  /** In place of `history`: the ID of the cluster whose writes the user has given up. */
  readonly abandons?: string;
}

const format = "quoin-archive-handover/v1";
const shape: Shape = {
  says: is(/^(Ready|Taken|Voided)$/),
  history: absentOr(text),
  index: absentOr(count),
  revision: absentOr(count),
  standby: absentOr(text),
  folder: absentOr(text),
  forcedBump: absentOr(count),
  turn: absentOr(count),
  abandons: absentOr(text),
  claim: absentOr(count),
};
/** How many outcomes are read at once. Outside a pair, only that many of the last ones count. */
const outcomesMax = 16;

export const handoversFolder = (prefix: string): string => `${archivePrefix(prefix)}handovers/`;
const keyOf = (prefix: string, id: string, step: HandoverStep): string =>
  `${handoversFolder(prefix)}${id}.${step}.json`;

export const isClosed = (state: quoinpb.Handover | undefined): boolean =>
  state?.phase === quoinpb.HandoverPhase.CLOSED;

/** Rejects with ArtifactArchived if the object is cold. */
export async function readHandover(
  { destination, prefix }: ArchivePlace,
  id: string,
  step: HandoverStep,
): Promise<HandoverNote | undefined> {
  const found = await readFields(destination, keyOf(prefix, id, step));
  if (found === undefined) return undefined;
  const isValid = found["format"] === format && wrongField(found, shape) === undefined;
  return isValid ? (found as unknown as HandoverNote) : { says: "Damaged" };
}

/** The first writer wins. Resolves to what the storage holds afterwards. */
export async function claimHandover(
  place: ArchivePlace,
  id: string,
  step: HandoverStep,
  note: HandoverNote,
): Promise<HandoverNote> {
  const bytes = encodeJson({ format, id, ...note });
  await offer(place.destination, keyOf(place.prefix, id, step), bytes);
  return (await readHandover(place, id, step)) ?? { says: "Damaged" };
}

/** The outcome, if a standby of this storage has taken over from a cluster in this state. */
export async function takeoverOf(
  place: ArchivePlace,
  state: quoinpb.Handover | undefined,
): Promise<HandoverNote | undefined> {
  // The operator also closes a cluster without a handover, and then names no history.
  if (!state?.history || !isClosed(state)) return undefined;
  const outcome = await readHandover(place, state.id, "outcome");
  return outcome?.says === "Taken" && outcome.history === state.history ? outcome : undefined;
}

type HandoverObject = StoredObject & { readonly id: string };

/** The newest first. */
async function objectsOf(place: ArchivePlace, step: HandoverStep): Promise<HandoverObject[]> {
  const folder = handoversFolder(place.prefix);
  const objects = await Array.fromAsync(place.destination.list(folder));
  const pattern = new RegExp(`^([\\w.-]+)\\.${step}\\.json$`);
  return objects
    .sort((a, b) => b.modifiedMs - a.modifiedMs)
    .flatMap((object) => {
      const [, id] = pattern.exec(object.key.slice(folder.length)) ?? [];
      return id === undefined ? [] : { ...object, id };
    });
}

const idsWith = async (place: ArchivePlace, step: HandoverStep): Promise<string[]> =>
  (await objectsOf(place, step)).map(({ id }) => id);

/** The handovers of a name that a standby has answered, and that have no outcome. */
export async function openHandovers(place: ArchivePlace): Promise<string[]> {
  const ended = new Set(await idsWith(place, "outcome"));
  return (await idsWith(place, "ready")).filter((id) => !ended.has(id));
}

/** Outcomes are never deleted, so their number orders the takeovers of a pair without a clock. */
export async function nextOutcomeNumber(sides: readonly ArchivePlace[]): Promise<number> {
  return (await Promise.all(sides.map((it) => idsWith(it, "outcome")))).flat().length + 1;
}

/** All outcomes of a name, by ID. One listing, and a read of each that this process has not seen. */
export async function readOutcomes(place: ArchivePlace): Promise<Map<string, HandoverNote>> {
  const listed = await objectsOf(place, "outcome");
  const keys = new Set(listed.map(({ key }) => key));
  const cached = cachedReads<HandoverNote>(place.destination, handoversFolder(place.prefix), keys);
  const read = async (object: HandoverObject): Promise<[string, HandoverNote][]> => {
    const outcome = await unlessCold(
      cached(object, () => readHandover(place, object.id, "outcome")),
    );
    if (outcome === "Cold") return [[object.id, { says: "Cold", object }]];
    return outcome ? [[object.id, outcome]] : [];
  };
  const found: [string, HandoverNote][][] = [];
  while (listed.length > 0)
    found.push(...(await Promise.all(listed.splice(0, outcomesMax).map(read))));
  return new Map(found.flat());
}

/** The last handovers of a name that a standby has taken. A restore warns of cold ones (../look-up/relatives.ts). */
export async function lastTakeovers(place: ArchivePlace): Promise<HandoverNote[]> {
  const ids = await idsWith(place, "outcome");
  const outcomes = await Promise.all(
    ids.slice(0, outcomesMax).map((id) => unlessCold(readHandover(place, id, "outcome"))),
  );
  return outcomes.flatMap((it) => (it !== "Cold" && it?.says === "Taken" ? it : []));
}

/**
 * All takeovers from one side of a pair. A damaged or cold outcome may be one by `other`.
 * It names no history, so it ends no cluster.
 */
export async function pairTakeovers(place: ArchivePlace, other: string): Promise<HandoverNote[]> {
  const read = async (id: string, outcome: HandoverNote): Promise<HandoverNote[]> => {
    if (!isUnreadable(outcome)) return outcome.says === "Taken" ? [outcome] : [];
    const [, digits] = /^(?:promoted|chosen)-(\d+)$/.exec(id) ?? [];
    if (digits !== undefined) return [{ ...outcome, standby: other, turn: Number(digits) }];
    const ready = await unlessCold(readHandover(place, id, "ready"));
    if (ready === undefined) return [];
    return [{ ...outcome, standby: other, revision: ready === "Cold" ? 0 : (ready.revision ?? 0) }];
  };
  const notes: HandoverNote[] = [];
  for (const [id, outcome] of await readOutcomes(place)) notes.push(...(await read(id, outcome)));
  return notes;
}

/**
 * Whether the outcome comes from a handover. False if it only records a promotion or the user's
 * choice of a side.
 */
export const hasClosedSource = ({ folder }: HandoverNote): boolean => folder !== undefined;

export const isUnreadable = ({ says }: HandoverNote): boolean =>
  says === "Damaged" || says === "Cold";

/** Who has taken over, for a message. */
export const takerOf = ({ standby }: HandoverNote): string =>
  standby === undefined ? "a standby that was promoted by force" : `the standby ${standby}`;
