/** Lists the Secrets that must be kept outside Kubernetes. Pure. */
import { authoritySecretName, certificateSource } from "../../operator/cluster/objects/index.ts";
import type { CheckFacts } from "./facts.ts";

export interface KeptSecret {
  readonly name: string;
  readonly reason: string;
}

/**
 * Goes by the names of fields, in Quoin's specs and in their parts of a pod. The operator's
 * `neededSecrets` has only those that a first start waits for, and lacks a copy's or a user's.
 */
function secretsIn(value: unknown, field = ""): string[] {
  if (typeof value === "string") return field === "pullSecrets" ? [value] : [];
  if (Array.isArray(value)) return value.flatMap((it) => secretsIn(it, field));
  const fields: Record<string, unknown> = Object(value);
  const name = fields["secretName"] ?? fields["name"];
  if (/secret(KeyRef|Ref|s)?$/i.test(field) && typeof name === "string") return [name];
  return Object.entries(fields).flatMap(([key, it]) => secretsIn(it, key));
}

export function keptSecrets({ cluster, schedules, users }: CheckFacts): KeptSecret[] {
  const uses = [cluster, ...schedules, ...users].flatMap(({ kind, metadata, spec }) =>
    [...new Set(secretsIn(spec))].map((name) => ({ name, user: `${kind} ${metadata.name}` })),
  );
  const named = [...Map.groupBy(uses, (it) => it.name)].map(([name, all]) => ({
    name,
    reason: `for ${all.map((it) => it.user).join(", ")}`,
  }));
  if (certificateSource(cluster, "client").mode !== "Operator") return named;
  const reason =
    "if clients keep copies of their certificates; save it as docs/tls.md#keep-the-ca says";
  return [...named, { name: authoritySecretName(cluster.metadata.name, "client"), reason }];
}
