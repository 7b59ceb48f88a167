/**
 * The fields of a spec that an older CRD drops without an error, and how to notice that. See
 * src/operator/cluster/DESIGN.md#older-crds.
 */

import type { ArchiveTarget } from "../../backup/index.ts";
import { jsonFields } from "../../lib/text/json-fields.ts";
import type { KubeObject } from "../runtime/objects.ts";
import { annotationTargeted, hasTarget } from "./backup/archive.ts";
import { annotationEncrypted, type EtcdBackupSchedule } from "./backup/backup.ts";
import { conditionOf } from "./conditions/conditions.ts";
import { explain, type Message } from "./conditions/message.ts";
import { advise } from "./conditions/remedy.ts";

interface NewerField {
  /** The first version whose CRDs have the field. */
  readonly since: string;
  /** An annotation that is set to "true" together with the field. Every CRD keeps annotations. */
  readonly annotation?: string;
  /** Needed only if the field's name is not its path. */
  readonly isIn?: (object: object) => boolean;
}

export const annotationPair = "quoin.dev/pair";

const newerFields = {
  "spec.hibernation": { since: "0.2" },
  "spec.restart": { since: "0.2" },
  "spec.leaderChange": { since: "0.2" },
  "spec.updateStrategy": { since: "0.2" },
  "spec.encryption": { since: "0.3", annotation: annotationEncrypted },
  "spec.destination.s3.kmsKeyID": { since: "0.3" },
  "spec.lock": { since: "0.3" },
  "spec.reverify": { since: "0.3" },
  "spec.copy": { since: "0.3" },
  "spec.continuous": { since: "0.3" },
  "spec.cancel": { since: "0.3" },
  "spec.bootstrap.import": { since: "0.3" },
  "spec.bootstrap.restore.standby": { since: "0.3", annotation: "quoin.dev/standby" },
  "spec.handover": { since: "0.5" },
  "spec.bootstrap.restore.standby.takeOver": { since: "0.5" },
  "spec.bootstrap.restore.standby.replaces": { since: "0.5" },
  "spec.repair.sickMembers": {
    since: "0.6",
    annotation: "quoin.dev/keeps-sick-members",
    isIn: (object: object): boolean => valueAt(object, "spec.repair.sickMembers") === false,
  },
  "spec.storage.maxSize": { since: "0.8" },
  "spec.quotas": { since: "0.8" },
  "spec.pair": { since: "0.12", annotation: annotationPair },
  "spec.sourceCluster": { since: "0.17" },
  "the source's target": {
    since: "0.3",
    annotation: annotationTargeted,
    isIn: (object: object): boolean =>
      ["spec.source", "spec.bootstrap.restore.source"].some((path) =>
        hasTarget((valueAt(object, path) ?? {}) as ArchiveTarget),
      ),
  },
} satisfies Record<string, NewerField>;

type Field = keyof typeof newerFields;

const rowOf = (field: Field): NewerField => newerFields[field];

const valueAt = (object: object, path: string): unknown =>
  path.split(".").reduce<unknown>((value, key) => Object(value)[key], object);

const has = (object: object, field: Field): boolean =>
  rowOf(field).isIn?.(object) ?? Boolean(valueAt(object, field));

/** The fields that the manifest or patch `asked` has and `stored` lacks. */
export const droppedFrom = (asked: object, stored: object): Field[] =>
  (Object.keys(newerFields) as Field[]).filter((it) => has(asked, it) && !has(stored, it));

/** The release whose CRDs have all of these fields, such as "Quoin 0.3 or later". */
export function releaseWith(...fields: Field[]): string {
  const versions = fields.map((it) => rowOf(it).since);
  return `Quoin ${versions.sort((a, b) => b.localeCompare(a, "en", { numeric: true }))[0]} or later`;
}

/** The manifest that `kubectl apply` last sent. */
export const lastApplied = ({ metadata }: KubeObject): object =>
  jsonFields(metadata.annotations?.["kubectl.kubernetes.io/last-applied-configuration"] ?? "{}");

const lastApply = "the last kubectl apply";

/**
 * Names the evidence that the object was given this field, whether or not its spec still has it:
 * the field's annotation, or the manifest of the last `kubectl apply`.
 */
export function evidenceOfField(object: KubeObject, field: Field): string | undefined {
  const { annotation } = rowOf(field);
  if (annotation && object.metadata.annotations?.[annotation] === "true") {
    return `annotation ${annotation}`;
  }
  return has(lastApplied(object), field) ? lastApply : undefined;
}

/** The advice for an object that was given one of these fields and has lost it. */
export function droppedAdvice(object: KubeObject, ...fields: Field[]): Message | undefined {
  for (const field of fields) {
    const evidence = has(object, field) ? undefined : evidenceOfField(object, field);
    if (evidence === undefined) continue;
    const otherwise =
      evidence === lastApply ? "apply the manifest without it" : "remove the annotation";
    return explain(
      `${evidence} shows that this ${object.kind} has lost ${field}, which older definitions drop`,
      advise`To keep the field, apply the definitions of ${releaseWith(field)}, then this ${object.kind} again`,
      advise`If you removed it yourself, ${otherwise}`,
    ).message;
  }
  return undefined;
}

/**
 * The advice for a restore or a cluster that has lost its target (a time or revision to restore),
 * `standby` or `pair`. Without the target it would restore another state. Without the other two it
 * would start a second cluster that serves.
 */
export const droppedRestoreFieldAdvice = (object: KubeObject): Message | undefined =>
  droppedAdvice(object, "the source's target", "spec.bootstrap.restore.standby", "spec.pair");

/**
 * Whether the user gave this schedule a spec.encryption that an older CRD has dropped. A backup
 * with the schedule's settings would then be plain text, so callers must not take one.
 */
export const lacksEncryption = (schedule: EtcdBackupSchedule): boolean =>
  schedule.spec.encryption === undefined &&
  (evidenceOfField(schedule, "spec.encryption") !== undefined ||
    conditionOf(schedule, "Ready")?.reason === "EncryptionDropped");
