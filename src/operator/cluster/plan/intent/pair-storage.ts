/**
 * Finds the storage that the sides of a pair share. Pure. See
 * src/operator/cluster/plan/pair/DESIGN.md#pairs.
 *
 * The sides coordinate only through the backup storage of their schedules.
 */

import {
  advise,
  type BootstrapRestore,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type Explanation,
  explainStop,
  type Message,
  otherSideOf,
  type SourceLocation,
  type StandbySpec,
  sideOf,
  tooOldVersion,
  upgradeImage,
  withLines,
} from "../../../types/index.ts";
import { loaderSettings, readerSettings, type StorageReader } from "../../objects/index.ts";
import type { Observed } from "../../observe/types.ts";

/** The schedule whose storage the pair uses, or a message that says what to fix. */
export const pairSchedule = ({ cluster, handover }: Observed): EtcdBackupSchedule | Explanation =>
  pairScheduleOf(cluster, handover?.schedules ?? []);

/** `archiving` are the cluster's schedules that have spec.continuous. */
export function pairScheduleOf(
  cluster: EtcdCluster,
  archiving: readonly EtcdBackupSchedule[],
): EtcdBackupSchedule | Explanation {
  const { sides = [], scheduleRef } = cluster.spec.pair ?? {};
  if (!sides.includes(sideOf(cluster)))
    return explainStop(
      `spec.pair.sides names only ${sides.join(" and ")}`,
      `put ${sideOf(cluster)} into spec.pair.sides`,
    );
  const [schedule, second] = archiving.filter(
    ({ metadata: { name } }) => (scheduleRef?.name ?? name) === name,
  );
  if (schedule === undefined)
    return explainStop(
      "this side has no schedule, and the sides of a pair coordinate through the storage of their schedules",
      `give this cluster an EtcdBackupSchedule ${scheduleRef ? `named ${scheduleRef.name} ` : ""}with continuous`,
    );
  const { name } = schedule.metadata;
  if (second !== undefined)
    return explainStop(
      `both ${name} and ${second.metadata.name} have continuous`,
      "set spec.pair.scheduleRef",
    );
  if (schedule.spec.destination.pvc !== undefined)
    return explainStop(
      "a volume comes back empty with its namespace, and the pair would begin without its data",
      `give schedule ${name} a destination with s3, gcs or azure`,
    );
  return schedule;
}

type PairRestore = BootstrapRestore & { readonly source: { readonly location: SourceLocation } };

/**
 * The settings with which this side reads the storage, in the form of spec.bootstrap.restore. With
 * `standby`, they name the other side's archive as the source to follow.
 */
export function pairRestore(
  cluster: EtcdCluster,
  schedule: EtcdBackupSchedule,
  standby?: StandbySpec,
): PairRestore {
  const given = cluster.spec.bootstrap?.restore;
  const followed = standby && otherSideOf(cluster);
  return {
    source: { location: { ...schedule.spec.destination, ...(followed && { cluster: followed }) } },
    ...loaderSettings(givenToPair(cluster, schedule), schedule),
    ...(given?.revisionBump && { revisionBump: given.revisionBump }),
    ...(standby && { standby }),
  };
}

/**
 * The settings of a claim or a lookup. Unlike a Job that loads the data, those fit into the
 * resources of the schedule's Jobs, which a ResourceQuota may demand.
 */
export function pairReader(cluster: EtcdCluster, schedule: EtcdBackupSchedule): StorageReader {
  const settings = readerSettings(givenToPair(cluster, schedule), schedule);
  return { storage: schedule.spec.destination, ...settings };
}

/** The schedule's private key goes first, because spec.bootstrap may name that of other data. */
function givenToPair({ spec }: EtcdCluster, { spec: { encryption } }: EtcdBackupSchedule) {
  return { ...spec.bootstrap?.restore, ...(encryption?.identitySecretRef && { encryption }) };
}

/**
 * Keeps a switchover from beginning. An old image may take over and then fail to claim its epoch,
 * so that neither side serves. The source refuses too, because a standby has no members that would
 * report its version, and both sides usually have the same image.
 */
export function oldImageRefusal(cluster: EtcdCluster): Message | undefined {
  const version = tooOldVersion(cluster);
  if (version === undefined) return undefined;
  return withLines(
    `this side runs Quoin ${version}, which is too old for a switchover`,
    advise`To go on, ${upgradeImage}, on both sides`,
  );
}

/** Why a standby does not take over although spec.pair.primary names it. */
export function takeOverRefusal(
  cluster: EtcdCluster,
  schedule: EtcdBackupSchedule | undefined,
): Message | undefined {
  if (cluster.spec.hibernation?.enabled)
    return explainStop(
      "spec.hibernation would stop the members after the takeover",
      "remove spec.hibernation",
    );
  if (schedule?.spec.suspend !== true) return oldImageRefusal(cluster);
  return explainStop(
    `schedule ${schedule.metadata.name} is suspended, so nothing would be archived after the takeover`,
    `remove suspend from schedule ${schedule.metadata.name}`,
  );
}
