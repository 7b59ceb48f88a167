/**
 * Builds the Job that claims a pair's epoch. See src/operator/cluster/plan/pair/DESIGN.md#claims.
 *
 * Members serve only once their side has the newest epoch.
 */

import { pairVariables } from "../../../../backup/index.ts";
import { type EtcdCluster, type Job, otherSideOf, sideOf } from "../../../types/index.ts";
import { annotationOrderedAt } from "../names.ts";
import { buildLookUpJob, type StorageReader } from "./look-up-job.ts";
import { flagsOf } from "./seed-job.ts";

/** The flags of `quoin backup claim`. */
export interface ClaimParams {
  /** Identifies the claim, so that a repeated Job finds its own epoch and takes no further one. */
  readonly id: string;
  /** The --initial-cluster-token of the members that are to serve. */
  readonly token: string;
  /** The members' present revision, if one has answered. */
  readonly revision: number | undefined;
  /**
   * How far beyond the revisions of earlier epochs this one begins. 0 if the members continue
   * theirs.
   */
  readonly bump: number;
  /**
   * The newest epoch that the claim may follow, of either side. Without it, the claim follows only
   * an epoch of its own side.
   */
  readonly after: number | undefined;
  /**
   * The members run on adopted volumes. The claim is then refused if the newest one has another
   * token.
   */
  readonly isAdopted?: boolean;
  /** When the user consented that the members serve without a claim (RFC 3339). */
  readonly forcedAt?: string | undefined;
  /** When the user began the primary's restore in place or recovery, or consented to overtake. */
  readonly chosenAt?: string | undefined;
}

export const claimJobName = ({ metadata }: EtcdCluster): string => `claim-${metadata.uid}`;

/**
 * The Job has the same pod as a Job that searches the storage, so the same network policies apply.
 * The plan replaces a Job whose digest annotation is outdated. That digest leaves out the revision,
 * the bump and the cluster ID, so that a change of those does not replace a running Job.
 */
export function buildClaimJob(
  cluster: EtcdCluster,
  params: ClaimParams,
  reader: StorageReader,
  { defaultImage, now }: { readonly defaultImage: string; readonly now: string },
): Job {
  const { id, token, after, forcedAt, chosenAt, revision, bump } = params;
  const command = [
    "claim",
    ...flagsOf({
      cluster: sideOf(cluster),
      otherSide: otherSideOf(cluster),
      id,
      token,
      after,
      forcedAt,
    }),
    ...(params.isAdopted ? ["--adopted"] : []),
  ];
  const env = chosenAt === undefined ? [] : [{ name: pairVariables.chosenAt, value: chosenAt }];
  const build = (more: readonly string[]): Job =>
    buildLookUpJob(
      cluster,
      cluster,
      { ...reader, env, command: [...command, ...more] },
      defaultImage,
    );
  const { metadata } = build([]);
  const annotations = { ...metadata.annotations, [annotationOrderedAt]: now };
  return {
    ...build(flagsOf({ revision, bumpRevision: bump, clusterId: cluster.status?.clusterID })),
    metadata: { ...metadata, annotations, name: claimJobName(cluster) },
  };
}
