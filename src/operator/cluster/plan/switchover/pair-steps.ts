/**
 * Translates spec.pair into the fields that name the single steps of a switchover. Pure. See
 * src/operator/cluster/DESIGN.md#pairs.
 */

import { anyHandover } from "../../../../backup/index.ts";
import {
  type BootstrapRestore,
  consentsTo,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdClusterSpec,
  type HandoverSpec,
  hasFormed,
  holdingField,
  isClosed,
  isHandedOver,
  isHandingOver,
  isPrimary,
  otherSideOf,
  type SourceLocation,
  type StandbySpec,
  sideOf,
  withStepConsent,
} from "../../../types/index.ts";
import { digestOf } from "../../objects/index.ts";
import type { Observed } from "../../observe/types.ts";

/** The schedule whose storage the pair uses. A text says what to mend. */
export function pairSchedule({ cluster, handover }: Observed): EtcdBackupSchedule | string {
  const { sides = [], scheduleRef } = cluster.spec.pair ?? {};
  if (!sides.includes(sideOf(cluster)))
    return `put ${sideOf(cluster)} into spec.pair.sides: it names only ${sides.join(" and ")}`;
  const [schedule, second] = (handover?.schedules ?? []).filter(
    ({ metadata: { name } }) => (scheduleRef?.name ?? name) === name,
  );
  if (schedule === undefined)
    return `give this cluster an EtcdBackupSchedule ${scheduleRef ? `named ${scheduleRef.name} ` : ""}with continuous: a pair meets in the storage of its schedules`;
  const { name } = schedule.metadata;
  if (second !== undefined)
    return `set spec.pair.scheduleRef: both ${name} and ${second.metadata.name} have continuous`;
  if (schedule.spec.destination.pvc !== undefined)
    return `give schedule ${name} a destination with s3, gcs or azure: a volume comes back empty with its namespace, and the pair would begin without its data`;
  return schedule;
}

type PairRestore = BootstrapRestore & { readonly source: { readonly location: SourceLocation } };

/** The settings with which this side reads the storage. With `standby`, they name the other side. */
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

/** Only planning sees the result. A cluster without spec.pair is returned as it is. */
export function withPairSteps(observed: Observed): Observed {
  const stored = observed.cluster;
  if (stored.spec.pair === undefined) return observed;
  const pair = withStepConsent(stored, stored.spec.pair);
  const cluster = { ...stored, spec: { ...stored.spec, pair } };
  const found = pairSchedule(observed);
  const schedule = typeof found === "string" ? undefined : found;
  const { handover: _, ...rest } = cluster.spec;
  const handover = handoverOf(cluster, schedule);
  const standby = standbyOf({ ...observed, cluster }, schedule);
  const isFromStorage = standby !== undefined || cluster.status?.pair?.start === "Restore";
  const restore = schedule && isFromStorage ? pairRestore(cluster, schedule, standby) : undefined;
  const spec = { ...rest, bootstrap: bootstrapOf(cluster, restore), ...(handover && { handover }) };
  const translated = { ...observed, cluster: { ...cluster, spec } };
  if (restore?.standby === undefined) return translated;
  return { ...translated, bootstrapSource: { kind: "follow", location: restore.source.location } };
}

function bootstrapOf(
  { spec, status }: EtcdCluster,
  fromStorage: BootstrapRestore | undefined,
): NonNullable<EtcdClusterSpec["bootstrap"]> {
  const { restore, import: _, ...kept } = spec.bootstrap ?? {};
  if (fromStorage !== undefined) return { ...kept, restore: fromStorage };
  const { start = "New" } = status?.pair ?? {};
  return start === "New" && restore?.standby === undefined ? (spec.bootstrap ?? {}) : kept;
}

function standbyOf(
  { cluster, lookUpJob }: Observed,
  schedule: EtcdBackupSchedule | undefined,
): StandbySpec | undefined {
  const { status = {} } = cluster;
  if (hasFormed(status)) {
    // Until the successor has a base, these members are the quickest way back.
    const hasBase = lookUpJob?.report?.follows === true && !lookUpJob.deleting;
    const isSucceeded =
      status.demotion !== undefined || (hasBase && !cluster.spec.pair?.keepClosed);
    const steps = (isHandedOver(cluster) && isSucceeded) || consentsTo("follow", cluster);
    return steps && status.clusterID !== undefined ? { replaces: status.clusterID } : undefined;
  }
  if (status.pair?.start !== "Standby") return undefined;
  if (consentsTo("force", cluster)) return { promote: "Force" };
  if (consentsTo("promote", cluster)) return { promote: "IfSourceStopped" };
  return isPrimary(cluster) && !takeOverRefusal(cluster, schedule) ? { takeOver: anyHandover } : {};
}

/** Why a standby that is the primary leaves the other side serving. */
export function takeOverRefusal(
  { spec }: EtcdCluster,
  schedule: EtcdBackupSchedule | undefined,
): string | undefined {
  if (spec.hibernation?.enabled)
    return "remove spec.hibernation: it would stop the members after the takeover";
  if (schedule?.spec.suspend !== true) return undefined;
  return `remove suspend from schedule ${schedule.metadata.name}: nothing would be archived after the takeover`;
}

function handoverOf(
  cluster: EtcdCluster,
  schedule: EtcdBackupSchedule | undefined,
): HandoverSpec | undefined {
  const { handover: h, clusterID, usedHandovers = [] } = cluster.status ?? {};
  const standby = otherSideOf(cluster) ?? "";
  const to = { standby, ...(schedule && { scheduleRef: { name: schedule.metadata.name } }) };
  if (h === undefined || !isHandingOver(cluster)) {
    if (isPrimary(cluster) || clusterID === undefined || schedule === undefined) return undefined;
    if (holdingField(cluster) !== undefined) return undefined;
    return { ...to, id: digestOf([cluster.metadata.uid, clusterID, usedHandovers[0]]) };
  }
  if (consentsTo("reopen", cluster)) return { ...to, id: h.id, reopen: true };
  if (!isPrimary(cluster) || isHandedOver(cluster)) return { ...to, id: h.id };
  return isClosed(cluster) ? { ...to, id: h.id, reopen: true } : undefined;
}
