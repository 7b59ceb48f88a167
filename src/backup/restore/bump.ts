/**
 * Chooses a restore's revision bump, so that no revision that the storage shows is used again.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchiveContents,
  type ArchiveStore,
  manifestsOf,
  readArchive,
} from "../archive/index.ts";
import { isRefusedListing } from "../errors.ts";
import { bumpIn, bumpRef, type Graph } from "../graph/index.ts";
import type { Job } from "../job.ts";
import { findRelatives, type Relatives } from "../look-up/relatives.ts";
import { waitForGrowth } from "../look-up/waiting.ts";
import { isClusterPrefix } from "../object-keys.ts";
import type { SeedOptions } from "../options.ts";
import { identityOf } from "./member.ts";

export interface RevisionBump {
  readonly revisionBump: number;
  /** Sentences for the report. May be empty. */
  readonly note: string;
  /** The part of `note` that says which revisions were not counted. */
  readonly warning?: string | undefined;
}

/** A cluster's name in a storage, and what has been read of it. */
export interface KnownRevisions {
  readonly store: ArchiveStore;
  readonly graph?: Graph;
  readonly relatives?: Relatives;
}

type Asked = Pick<SeedOptions, "revisionBump" | "initialCluster" | "name">;

/**
 * With several members, the bump is raised in steps of at least this size. Each member is restored
 * by itself, and must get the same bump although the archive grows meanwhile.
 */
const stepMin = 1_000_000_000;

const isAlone = ({ initialCluster, name }: Asked): boolean =>
  initialCluster.split(",").every((it) => it.startsWith(`${name}=`));

/**
 * A bump must lead beyond every revision that clients have seen, or their caches and watches would
 * take new writes for old ones.
 *
 * The requested bump is not always enough. For example, a backup of revision 500 is restored with a
 * bump of a billion, and that cluster reaches 1,000,000,900. A second restore of the same backup
 * would begin at 1,000,000,500, and use those revisions again. So if the highest stored revision
 * uses up more than half of the bump, the bump counts from there. The other half is the margin for
 * writes that were never stored.
 */
const raisedBump = (bump: number, revision: number, highest: number): number =>
  bump === 0 || highest - revision <= bump / 2 ? bump : highest - revision + bump;

export function bumpFor(options: Asked, revision: number, highest: number): RevisionBump {
  const { revisionBump } = options;
  const raised = raisedBump(revisionBump, revision, highest);
  if (raised === revisionBump) return { revisionBump, note: "" };
  const seen = `Clients may have seen revision ${highest}`;
  if (isAlone(options))
    return { revisionBump: raised, note: `${seen}, so the bump counts from there.` };
  const lacking = highest - revision - revisionBump / 2;
  const step = Math.max(revisionBump, stepMin);
  return {
    revisionBump: revisionBump + Math.ceil(lacking / step) * step,
    note: `${seen}, so the bump was raised. Check that all members report the same revision.`,
  };
}

export function highestIn(all: readonly ArchiveContents[]): number {
  const stored = all.flatMap((contents) => [
    ...contents.histories.flatMap(({ runs, damagedSegments }) => [...runs, ...damagedSegments]),
    ...manifestsOf(contents),
  ]);
  return stored.reduce((most, { revision }) => Math.max(most, revision), 0);
}

export interface RestoreStart extends RevisionBump {
  /** The references that the new member stores as its parents (../graph/parents.ts). */
  readonly parentRefs: readonly string[];
}

/**
 * The bump for data of this revision and these parents. It leads beyond the revisions that are
 * stored under the cluster's name and under its relatives.
 */
export async function chooseBump(
  options: SeedOptions,
  { revision, parentRefs }: { readonly revision: number; readonly parentRefs: readonly string[] },
  { store, ...known }: KnownRevisions,
  job: Job,
): Promise<RestoreStart> {
  const asked = { revisionBump: options.revisionBump, note: "", parentRefs };
  if (options.revisionBump === 0 || !isClusterPrefix(store.prefix)) return asked;
  let archiveContents: ArchiveContents;
  try {
    archiveContents = known.graph?.own.contents ?? (await readArchive(store));
  } catch (error) {
    if (!isRefusedListing(error)) throw error;
    const note = "The storage cannot be listed, so the bump does not count its later revisions.";
    return { ...asked, note, warning: note };
  }
  // A member may be restored when the others already run. The storage then shows their bumped
  // revisions, and it would choose a higher bump. So each member records this restore's name and
  // bump among its parents, and a late one finds them in the running cluster's history.
  const restore = `${identityOf(options).clusterID} ${parentRefs[0]} ${revision} ${options.revisionBump}`;
  const startWith = (bump: RevisionBump): RestoreStart => ({
    ...bump,
    parentRefs: isAlone(options)
      ? parentRefs
      : parentRefs.toSpliced(1, 0, bumpRef(restore, bump.revisionBump)),
  });
  for (const history of isAlone(options) ? [] : archiveContents.histories.toReversed()) {
    const given = bumpIn(history.origin?.parents, restore);
    // The bump is reused only while that cluster runs, so this waits for its next segment.
    if (given === undefined || !(await waitForGrowth(store, [history], job))) continue;
    const note =
      "The other members of this restore are running, so this one has their bump. " +
      "To restore anew, use another token.";
    return startWith({ revisionBump: given, note });
  }
  const relatives = known.relatives ?? (await findRelatives(store, archiveContents));
  const all = [archiveContents, ...relatives.found.map(({ contents }) => contents)];
  const bump = bumpFor(options, revision, highestIn(all));
  const warning = known.relatives === undefined ? relatives.warning : undefined;
  return startWith({ ...bump, note: [bump.note, warning].filter(Boolean).join(" "), warning });
}
