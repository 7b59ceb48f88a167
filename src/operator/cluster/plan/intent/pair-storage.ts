/**
 * Finds the storage that the sides of a pair share. Pure. See
 * src/operator/cluster/plan/pair/DESIGN.md#pairs.
 *
 * The sides coordinate only through the backup storage of their schedules.
 */

import {
  type BootstrapRestore,
  type EtcdBackupSchedule,
  type EtcdCluster,
  otherSideOf,
  type SourceLocation,
  type StandbySpec,
  sideOf,
} from "../../../types/index.ts";
import type { StorageReader } from "../../objects/index.ts";
import type { Observed } from "../../observe/types.ts";

/** The schedule whose storage the pair uses, or a message that says what to fix. */
export function pairSchedule({ cluster, handover }: Observed): EtcdBackupSchedule | string {
  const { sides = [], scheduleRef } = cluster.spec.pair ?? {};
  if (!sides.includes(sideOf(cluster)))
    return `put ${sideOf(cluster)} into spec.pair.sides: it names only ${sides.join(" and ")}`;
  const [schedule, second] = (handover?.schedules ?? []).filter(
    ({ metadata: { name } }) => (scheduleRef?.name ?? name) === name,
  );
  if (schedule === undefined)
    return `give this cluster an EtcdBackupSchedule ${scheduleRef ? `named ${scheduleRef.name} ` : ""}with continuous: the sides of a pair coordinate through the storage of their schedules`;
  const { name } = schedule.metadata;
  if (second !== undefined)
    return `set spec.pair.scheduleRef: both ${name} and ${second.metadata.name} have continuous`;
  if (schedule.spec.destination.pvc !== undefined)
    return `give schedule ${name} a destination with s3, gcs or azure: a volume comes back empty with its namespace, and the pair would begin without its data`;
  return schedule;
}

type PairRestore = BootstrapRestore & { readonly source: { readonly location: SourceLocation } };

/**
 * The settings with which this side reads the storage, in the form of spec.bootstrap.restore. With
 * `standby`, they name the other side's archive as the source to follow.
 */
export function pairRestore(
  cluster: EtcdCluster,
  { spec }: EtcdBackupSchedule,
  standby?: StandbySpec,
): PairRestore {
  const given = cluster.spec.bootstrap?.restore;
  const identitySecretRef =
    spec.encryption?.identitySecretRef ?? given?.encryption?.identitySecretRef;
  // A backup's Job needs far less memory than one that loads the data.
  const { resources: _, ...placed } = spec.job ?? {};
  const job = given?.job ?? (spec.job && placed);
  const followed = standby && otherSideOf(cluster);
  return {
    source: { location: { ...spec.destination, ...(followed && { cluster: followed }) } },
    ...(identitySecretRef && { encryption: { identitySecretRef } }),
    ...(job && { job }),
    ...(given?.revisionBump && { revisionBump: given.revisionBump }),
    ...(standby && { standby }),
  };
}

/**
 * The settings of a claim or a lookup. Unlike a Job that loads the data, those fit into the
 * resources of the schedule's Jobs, which a ResourceQuota may demand.
 */
export function pairReader(cluster: EtcdCluster, schedule: EtcdBackupSchedule): StorageReader {
  const { source, encryption } = pairRestore(cluster, schedule);
  const job = cluster.spec.bootstrap?.restore?.job ?? schedule.spec.job;
  return { storage: source.location, ...(encryption && { encryption }), ...(job && { job }) };
}

/** Why a standby does not take over although spec.pair.primary names it. */
export function takeOverRefusal(
  { spec }: EtcdCluster,
  schedule: EtcdBackupSchedule | undefined,
): string | undefined {
  if (spec.hibernation?.enabled)
    return "remove spec.hibernation: it would stop the members after the takeover";
  if (schedule?.spec.suspend !== true) return undefined;
  return `remove suspend from schedule ${schedule.metadata.name}: nothing would be archived after the takeover`;
}
