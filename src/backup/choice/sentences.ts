/** Tells the user what a choice has passed over, or why there is none. Does no I/O. */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ArchiveContents,
  type ArchivedHistory,
  choiceOfBackup,
  choiceOfStretch,
  endOf,
  SeveralLines,
  standingOf,
} from "../archive/index.ts";
import { hasManifest, type StoredBackup } from "../catalog/catalog.ts";
import { newestFirst } from "../catalog/family.ts";
import type { BackupError } from "../errors.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { StoredState } from "../older/labels.ts";
import type { Manifest } from "../types.ts";
import { areLinked, type Line, timeMsOf } from "./lines.ts";

/** A Job's report has 4 KiB. */
const namedMax = 3;

const listed = (all: readonly string[]): string =>
  all.slice(0, namedMax).join("; ") +
  (all.length > namedMax ? `; and ${all.length - namedMax} more` : "");

/** The flag that chooses the line's newest state, and what that has. Undefined if it has none. */
export function newestOf(line: Line, verified?: ReadonlySet<Manifest>): string | undefined {
  const history = line.histories.findLast(({ stretches }) => stretches.length > 0);
  const stretch = history?.stretches.at(-1);
  const backup = line.backups.findLast((it) => verified?.has(it)) ?? line.backups.at(-1);
  if (history && stretch && (backup?.revision ?? 0) <= endOf(history).revision)
    return choiceOfStretch(stretch, history);
  return backup && choiceOfBackup(backup);
}

export function severalHeads(heads: readonly Line[], verified: ReadonlySet<Manifest>): BackupError {
  const isApart = (own: Line): boolean => !heads.some((it) => it !== own && areLinked(it, own));
  const choices = heads.map(
    (it) => `${isApart(it) ? `--lineage=${it.newest.lineage} or ` : ""}${newestOf(it, verified)}`,
  );
  const what = heads.every(isApart)
    ? "Backups of unrelated clusters have this name, as after an emptied disk or beside a running copy"
    : "Several clusters of this name were alive at the same time";
  return new SeveralLines(what, choices);
}

/** Names the parent, and the ended lines that nothing is known to have replaced. `said` may name some already. */
export function aboutOthers(
  chosen: StoredState,
  lines: readonly Line[],
  verified: ReadonlySet<Manifest>,
  said: readonly string[],
): { readonly warnings: string[]; readonly remarks: string[] } {
  const own = lines.find(({ states }) => states.includes(chosen)) as Line;
  const isSaid = ({ histories }: Line): boolean =>
    histories.some(({ id }) => said.some((text) => text.includes(id)));
  const earlier = lines.filter((it) => it.since < own.since && newestOf(it) && !isSaid(it));
  const isReplaced = ({ id }: Line): boolean => lines.some((it) => it.replaces?.includes(id));
  const parent = earlier.find(
    ({ id, lineages }) =>
      id === own.parent || (own.isOlder && chosen.ancestors?.[0] === lineages[0]),
  );
  const [warnings, remarks] = [[...said], [] as string[]];
  if (parent && own.replaces?.includes(parent.id))
    remarks.push(`This cluster has replaced its parent: ${newestOf(parent, verified)}.`);
  else if (parent) {
    warnings.push(
      `This is the data of a restored copy. If your clients used its parent, choose that: ${newestOf(parent, verified)}.`,
    );
  }
  const others = earlier.filter((it) => it !== parent && !isReplaced(it)).reverse();
  if (others.length > 0) {
    const states = listed(others.map((it) => newestOf(it, verified) as string));
    const isEmpty = "key" in chosen && chosen.origin?.keys === 0;
    warnings.push(
      `The cluster's data was replaced${isEmpty ? ", and this backup has no keys" : ""}. This name had other data before: ${states}.`,
    );
  }
  return { warnings, remarks };
}

/** `among` are the histories that the archive's rules have compared already. */
export function aboutNewer(
  chosen: StoredState,
  { backups, histories }: ArchiveContents,
  among: readonly ArchivedHistory[],
  whyNot: (it: Manifest) => string | undefined,
): string[] {
  const endMs = "key" in chosen ? timeMsOf(chosen) : endOf(chosen).endMs;
  const isNewer = (it: StoredBackup): boolean => {
    if (!hasManifest(it))
      return it.kind !== "deleting" && (parseArtifactKey(it.key)?.timeMs ?? 0) > endMs;
    if ("key" in chosen) return newestFirst(it.manifest, chosen) < 0;
    return standingOf(it.manifest, chosen, histories) === "Later";
  };
  const causeOf = (it: StoredBackup): string => {
    if (!hasManifest(it)) return "are incomplete, or have no readable manifest";
    const otherwise = it.manifest.possiblyStale
      ? "were taken without a quorum"
      : "have no later write";
    return whyNot(it.manifest) ?? otherwise;
  };
  const sentences = [...Map.groupBy(backups.filter(isNewer).reverse(), causeOf)].map(
    ([cause, some]) =>
      `Newer backups that ${cause}: ${some.length}. Passed over: ${listed(some.map(({ key }) => key))}.`,
  );
  const logs = histories
    .filter((it) => !among.includes(it) && endOf(it).endMs > endMs)
    .map((it) => `--history=${it.id} ends at ${utcText(endOf(it).endMs)}`);
  if (logs.length > 0) sentences.push(`Newer log of another cluster or schedule: ${listed(logs)}.`);
  return sentences;
}
