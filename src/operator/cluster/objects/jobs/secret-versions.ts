/**
 * Decides when the pod of an archiver, a standby or a handover is replaced for a changed Secret.
 * Pure. See src/operator/cluster/objects/DESIGN.md#changed-secrets.
 */

import { jsonFields } from "../../../../lib/text/json-fields.ts";
import type { V1PodSpec } from "../../../types/index.ts";

const annotation = "quoin.dev/secret-versions";

/** The resourceVersions of Secrets, by name. Empty for one that is missing, or may not be read. */
export type SecretVersions = Readonly<Record<string, string>>;

/** What the pod last said of itself. `Busy` is work that ends by itself, and is not interrupted. */
export type PodActivity = "Idle" | "Busy" | "Failing";

/** The Secrets in the pod's variables and volumes, but for the volumes that it reads again. */
export function secretsReadAtStart(
  { containers, volumes = [] }: V1PodSpec,
  reloaded: readonly { readonly name: string }[],
): string[] {
  const readOnce = volumes.filter(({ name }) => !reloaded.some((it) => it.name === name));
  const names = [
    ...containers.flatMap(({ env = [] }) => env.map((it) => it.valueFrom?.secretKeyRef?.name)),
    ...containers.flatMap(({ envFrom = [] }) => envFrom.map((it) => it.secretRef?.name)),
    ...readOnce.map((it) => it.secret?.secretName),
  ];
  return [...new Set(names.filter((name) => name !== undefined))].sort();
}

/** `versions` must have been read before the pod exists, so that the pod never has older ones. */
export const secretVersionsAnnotation = (
  names: readonly string[],
  versions: SecretVersions = {},
): Record<string, string> => ({
  [annotation]: JSON.stringify(Object.fromEntries(names.map((it) => [it, versions[it] ?? ""]))),
});

/** Undefined for a Job that an operator before 0.16 has created. */
export function recordedSecretVersions(
  annotations: Readonly<Record<string, string>> = {},
): SecretVersions | undefined {
  const text = annotations[annotation];
  if (text === undefined) return undefined;
  return Object.fromEntries(Object.entries(jsonFields(text)).map(([name, it]) => [name, `${it}`]));
}

/**
 * Whether a new pod should take this one's place now. A Secret that is gone is no change, because a
 * new pod could not start without it. A pod without a record is left alone while it works.
 */
export function needsNewSecrets(
  recorded: SecretVersions | undefined,
  present: SecretVersions | undefined,
  activity: PodActivity,
): boolean {
  const readable = Object.entries(present ?? {}).filter(([, version]) => version !== "");
  if (recorded === undefined) return activity === "Failing" && readable.length > 0;
  const hasChanged = ([name, version]: [string, string]): boolean =>
    Object.hasOwn(recorded, name) && recorded[name] !== version;
  return activity !== "Busy" && readable.some(hasChanged);
}
