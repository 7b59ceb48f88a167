/** Decides which stored line a running cluster continues, or begins one (src/backup/choice/DESIGN.md#lines). */

import { parentIdOf } from "../archive/index.ts";
import { ancestorsMax, type Descent } from "../catalog/family.ts";
import { type Line, labelledBy, overlap, replacedBy, unique } from "../choice/lines.ts";
import type { Evidence } from "../older/hashes.ts";
import { clusterIdOf, lineOfLabel } from "../older/labels.ts";
import type { DataIdentity, LineRecord } from "../types.ts";

export interface RunningCluster {
  /** `<namespace>/<cluster>/`. */
  readonly prefix: string;
  /** Hexadecimal. */
  readonly clusterID: string;
  /** Undefined for etcd and older releases. */
  readonly identity: DataIdentity | undefined;
  readonly held: readonly string[];
  readonly past: readonly string[];
  readonly places: readonly string[];
  /** Undefined without `--lineage`. */
  readonly given: Descent | undefined;
  /** The default lineage, unless that is taken. */
  readonly stem: string;
}

export interface OwnLine extends Descent {
  readonly line: LineRecord;
}

/** Each comparison may make the member read all of its data. */
const comparedMax = 3;
const replacedMax = 16;

export const hasItsId = ({ identity }: RunningCluster, line: Line): boolean =>
  identity !== undefined && line.ids.includes(identity.id);

export const isHeld = ({ held }: RunningCluster, line: Line): boolean =>
  line.histories.some(({ id }) => held.includes(id));

export const isAtItsPlace = ({ places }: RunningCluster, line: Line): boolean =>
  overlap(places, line.places);

/** 1 for the stem itself, N for `stem.N`, and 0 for any other name. */
function numberOf(name: string, stem: string): number {
  if (name === stem) return 1;
  return (name.startsWith(`${stem}.`) && Number(name.slice(stem.length + 1))) || 0;
}

/** Two writers that begin at once come to the same name. */
function nextName(stem: string, taken: readonly string[]): string {
  const last = Math.max(0, ...taken.map((it) => numberOf(it, stem)));
  return last === 0 ? stem : `${stem}.${last + 1}`;
}

const hasItsLabel = ({ given, stem }: RunningCluster, { lineages }: Line): boolean =>
  lineages.some((it) => (given ? it === given.lineage : numberOf(it, stem) > 0));

/** Whether nothing that is recorded tells the cluster from this line, although they share no ID. */
function mayBeItsOwn(own: RunningCluster, line: Line): boolean {
  const { identity } = own;
  if (clusterIdOf(line.newest) !== own.clusterID) return false;
  if (isHeld(own, line)) return true;
  if (identity === undefined || identity.isLate) return true;
  // An older program may have saved this cluster, but not before its restore.
  const revision = line.backups.at(-1)?.revision ?? 0;
  return line.ids.length === 0 && revision > (identity.parentRevision ?? 0);
}

/** The lines that the cluster may continue, the likeliest first. */
export function candidatesOf(own: RunningCluster, lines: readonly Line[]): Line[] {
  const byId = lines.filter((it) => hasItsId(own, it) || (isHeld(own, it) && mayBeItsOwn(own, it)));
  const all = byId.length > 0 ? byId : lines.filter((it) => mayBeItsOwn(own, it));
  const rankOf = (it: Line): number => Number(isAtItsPlace(own, it)) + Number(hasItsLabel(own, it));
  return all
    .filter((it) => byId.length > 0 || own.given === undefined || hasItsLabel(own, it))
    .reverse()
    .sort((a, b) => rankOf(b) - rankOf(a))
    .slice(0, comparedMax);
}

/** Undefined if the cluster begins a line. */
export async function continuedLine(
  own: RunningCluster,
  lines: readonly Line[],
  compare: (line: Line, needsProof: boolean) => Promise<Evidence>,
): Promise<Line | undefined> {
  let presumed: Line | undefined;
  // The earlier lines of a place have the same ID, and may be too old to contradict a folder that was put back.
  let needsProof = false;
  for (const [at, line] of candidatesOf(own, lines).entries()) {
    const evidence = await compare(line, needsProof);
    const isKnown = (hasItsId(own, line) && !needsProof) || isHeld(own, line);
    if (evidence === "Same" || (evidence === "None" && isKnown)) return line;
    needsProof ||= hasItsId(own, line) && isAtItsPlace(own, line);
    // Compaction can leave no evidence. Every nightly backup would then be a cluster of its own.
    const isLikely = at === 0 && (hasItsLabel(own, line) || isAtItsPlace(own, line));
    if (evidence === "None" && isLikely && !hasLeft(own, line)) presumed = line;
  }
  return presumed;
}

/** Whether the members were restored from a backup of this line, since it stored last. */
const hasLeft = ({ prefix, past }: RunningCluster, { lineages, newest }: Line): boolean =>
  lineages
    .map((it) => parentIdOf(prefix, it))
    .some((id) => past.includes(id) && newest.origin?.parents?.includes(id) === false);

/** The default lineage stays the same, also if another program saves the cluster under a given one. */
export function recordOf(own: RunningCluster, line: Line): OwnLine {
  const { id, since, parent, replaces = [] } = line;
  const isDefault = ({ lineage, schedule }: Descent & { schedule?: string }): boolean =>
    lineage.startsWith(own.clusterID) || schedule?.endsWith(lineage) === true;
  const { lineage, ancestors } = own.given ?? line.states.findLast(isDefault) ?? line.newest;
  return {
    ...{ lineage, ...(ancestors && { ancestors }) },
    line: { id, since, ...(parent && { parent }), ...(replaces.length > 0 && { replaces }) },
  };
}

/** The stored line that the cluster was restored from, directly or through lines that stored nothing. */
export function parentOf(own: RunningCluster, lines: readonly Line[]): Line | undefined {
  const { parents = [], parentRevision = 0 } = own.identity ?? {};
  const hasRevision = (it: Line): boolean => it.backups.some((b) => b.revision === parentRevision);
  const namesOf = ({ ids, histories, lineages }: Line): string[] => [
    ...ids,
    ...histories.map(({ id }) => id),
    ...lineages.map((it) => parentIdOf(own.prefix, it)),
  ];
  for (const id of [...parents, ...own.past]) {
    const named = lines.filter((it) => namesOf(it).includes(id));
    if (named.length > 0) return named.findLast(hasRevision) ?? named.at(-1);
  }
  // A snapshot without an ID tells etcdutl only its revision.
  const isSource = (it: Line): boolean =>
    it.backups.some((b) => b.revision === parentRevision && b.origin?.identity === undefined);
  return parents.length === 0 && parentRevision > 1 ? lines.findLast(isSource) : undefined;
}

/** Whether the line was restored from the cluster, or has replaced it. */
const comesAfter = ({ replaces = [], newest }: Line, { identity }: RunningCluster): boolean =>
  identity !== undefined &&
  [...replaces, ...(newest.origin?.identity?.parents ?? [])].some(
    (it) => numberOf(it, identity.id) > 0,
  );

export interface Beginning {
  readonly since: number;
  readonly parent: Line | undefined;
  /** The cluster has taken over from its parent by a handover. */
  readonly isHandedOver: boolean;
}

export function newLine(own: RunningCluster, lines: readonly Line[], how: Beginning): OwnLine {
  const { identity, given } = own;
  // A copied disk or a folder that was put back repeats the parents of its original.
  const originals = lines.filter((it) => hasItsId(own, it) || isHeld(own, it));
  // A machine can return after all of its backups have expired. Its line is still the earlier one.
  const successor = originals.length > 0 ? undefined : lines.find((it) => comesAfter(it, own));
  const since = successor ? successor.since - 1 : how.since;
  const isNew = originals.length === 0 && successor === undefined;
  const parent = isNew ? how.parent : undefined;
  const isRestored = isNew && (parent ?? identity?.parentRevision) !== undefined;
  const isSibling = (it: Line): boolean =>
    (parent !== undefined && it.parent === parent.id) ||
    overlap(identity?.parents ?? [], [...it.ids, ...(it.newest.origin?.identity?.parents ?? [])]);
  const related = isRestored
    ? [...(parent ? [parent] : []), ...lines.filter(isSibling).reverse()]
    : originals.filter((it) => isAtItsPlace(own, it));
  const named = given ? labelledBy(given, lines) : [];
  const isInPlace = (it: Line): boolean =>
    it.places.length > 0
      ? isAtItsPlace(own, it)
      : named.includes(it) || (given === undefined && hasItsLabel(own, it));
  // Data from elsewhere takes a line's place too. But an emptied cluster that was recovered also has an unknown parent.
  const isFromElsewhere = ({ lineages, newest }: Line): boolean =>
    parent !== undefined ||
    identity?.parents === undefined ||
    given?.ancestors?.some((it) => ![...lineages, ...(newest.ancestors ?? [])].includes(it)) ===
      true;
  const replaced = (isRestored ? [...related, ...named.slice(-1).filter(isFromElsewhere)] : [])
    .filter((it) => isInPlace(it) || (it === parent && how.isHandedOver))
    .flatMap((it) => [it, ...replacedBy(it, lines)]);
  const labels = given ?? defaultLabels(own, lines, related, replaced[0]);
  const id = nextName(
    identity?.id ?? lineOfLabel(labels.lineage),
    lines.flatMap((it) => [it.id, ...(it.replaces ?? [])]),
  );
  // These name no stored line. They only let a replaced cluster know itself if it returns.
  const remembered = replaced
    .flatMap((it) => [...it.ids, ...(it.replaces ?? [])])
    .filter((of) => !lines.some((it) => it.id === of));
  const replaces = unique([...replaced.map((it) => it.id), ...remembered]).slice(0, replacedMax);
  // A lineage of its own says that a copy is not meant to stand for its parent.
  const standsForParent = parent !== undefined && (given === undefined || named.includes(parent));
  const line = { id, since, ...(standsForParent && { parent: parent.id }) };
  return { ...labels, line: { ...line, ...(replaces.length > 0 && { replaces }) } };
}

/** The default schedule is named after the lineage. So with the replaced line's, retention goes on. */
function defaultLabels(
  own: RunningCluster,
  lines: readonly Line[],
  related: readonly Line[],
  replaced: Line | undefined,
): Descent {
  const labelsOf = ({ lineages, newest }: Line): string[] => [
    ...lineages,
    ...(newest.ancestors ?? []),
  ];
  const lineage = replaced
    ? recordOf(own, replaced).lineage
    : nextName(own.stem, lines.flatMap(labelsOf));
  const same = replaced?.lineages ?? [];
  const ancestors = unique(related.slice(0, 1).flatMap(labelsOf)).filter(
    (it) => !same.includes(it),
  );
  return { lineage, ...(ancestors.length > 0 && { ancestors: ancestors.slice(0, ancestorsMax) }) };
}
