/** Chooses a restore's revision bump, so that no revision that the storage shows is used again. */

import {
  type ArchiveContents,
  type ArchiveStore,
  manifestsOf,
  readArchive,
} from "../archive/index.ts";
import { isRefusedListing } from "../errors.ts";
import type { Job } from "../job.ts";
import { findRelatives, type Relatives } from "../look-up/relatives.ts";
import { growsAgain } from "../look-up/waiting.ts";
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
  readonly catalog?: ArchiveContents;
  readonly relatives?: Relatives;
}

type Asked = Pick<SeedOptions, "revisionBump" | "initialCluster" | "name">;

/** Several members raise their bump in such steps, so that an archive that grows gives each the same. */
const stepMin = 1_000_000_000;

const isAlone = ({ initialCluster, name }: Asked): boolean =>
  initialCluster.split(",").every((it) => it.startsWith(`${name}=`));

/**
 * A bump must lead beyond every revision that clients have seen. A second restore of the past would not,
 * because the first has bumped too. So if known revisions use up half of the bump, it is raised.
 */
export function bumpFor(o: Asked, revision: number, highest: number): RevisionBump {
  const { revisionBump } = o;
  const lacking = highest - revision - revisionBump / 2;
  if (revisionBump === 0 || lacking <= 0) return { revisionBump, note: "" };
  const seen = `Clients may have seen revision ${highest}`;
  if (isAlone(o)) {
    const note = `${seen}, so the bump counts from there.`;
    return { revisionBump: highest - revision + revisionBump, note };
  }
  const step = Math.max(revisionBump, stepMin);
  return {
    revisionBump: revisionBump + Math.ceil(lacking / step) * step,
    note: `${seen}, so the bump was raised. Check that all members report the same revision.`,
  };
}

function highestIn(all: readonly ArchiveContents[], exceptClusterID?: string): number {
  const stored = all.flatMap((contents) => [
    ...contents.histories.flatMap(({ clusterID, runs, rejected }) =>
      [...runs, ...rejected].map(({ revision }) => ({ clusterID, revision })),
    ),
    ...manifestsOf(contents).map(({ cluster, revision }) => ({ ...cluster, revision })),
  ]);
  return stored
    .filter(({ clusterID }) => clusterID !== exceptClusterID)
    .reduce((most, { revision }) => Math.max(most, revision), 0);
}

/** The bump for data of this revision. It counts the cluster's name and its relatives. */
export async function chooseBump(
  o: SeedOptions,
  revision: number,
  { store, ...known }: KnownRevisions,
  job: Job,
): Promise<RevisionBump> {
  if (o.revisionBump === 0) return { revisionBump: 0, note: "" };
  let catalog: ArchiveContents;
  try {
    catalog = known.catalog ?? (await readArchive(store));
  } catch (error) {
    if (!isRefusedListing(error)) throw error;
    const note = "The storage cannot be listed, so the bump does not count its later revisions.";
    return { revisionBump: o.revisionBump, note, warning: note };
  }
  const relatives = known.relatives ?? (await findRelatives(store, catalog));
  const all = [catalog, ...relatives.found.map(({ contents }) => contents)];
  const bump = bumpFor(o, revision, highestIn(all));
  const { clusterID } = identityOf(o);
  const first = bumpFor(o, revision, highestIn(all, clusterID));
  const own = catalog.histories.filter((it) => it.clusterID === clusterID);
  const mayBeLate = !isAlone(o) && first.revisionBump !== bump.revisionBump;
  if (mayBeLate && (await growsAgain(store, own, job))) {
    const note =
      "A cluster with this token is running, so this member has the bump that its first members got. " +
      "To restore anew, use another token.";
    return { revisionBump: first.revisionBump, note };
  }
  const warning = known.relatives === undefined ? relatives.warning : undefined;
  return { ...bump, note: [bump.note, warning].filter(Boolean).join(" "), warning };
}
