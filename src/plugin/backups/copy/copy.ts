/** Prepares a cluster that is restored with the settings of another, and tells the user how to reach it. */

import { isDeepStrictEqual } from "node:util";
import { secretText } from "../../../lib/secrets/pem.ts";
import {
  clientServiceName,
  matchesHostname,
  peerHostname,
  type TlsPortName,
} from "../../../operator/cluster/objects/index.ts";
import { KubeError } from "../../../operator/runtime/index.ts";
import {
  type EtcdCluster,
  type EtcdClusterSpec,
  type NetworkPolicy,
  resources,
  type Secret,
} from "../../../operator/types/index.ts";
import { readCertificate } from "../../../pki/index.ts";
import { kubectlFor, pluginFor, type Reach } from "../../commands/printed.ts";
import type { CommandContext } from "../../context.ts";
import { podsOf } from "./labels.ts";
import { labelPolicyOf, policiesOfCopy } from "./network-policies.ts";
import { specOfCopy } from "./spec.ts";

export interface Copy {
  readonly name: string;
  readonly original: EtcdCluster;
  readonly spec: EtcdClusterSpec;
  /** They must exist before the copy's first pod. */
  readonly policies: readonly NetworkPolicy[];
}

/** Changes nothing. Throws Refusal or KubeError. */
export async function prepareCopy(
  original: EtcdCluster,
  name: string,
  context: CommandContext,
): Promise<Copy> {
  const [client, peer, policies] = await Promise.all([
    namesCopy(original, "client", name, context),
    namesCopy(original, "peer", name, context),
    policiesOfCopy(podsOf(original, name), context),
  ]);
  return { name, original, spec: specOfCopy(original, name, { client, peer }), policies };
}

/** Whether the port has a given certificate that is known to be valid for the copy. */
async function namesCopy(
  original: EtcdCluster,
  portName: TlsPortName,
  name: string,
  { api, namespace }: CommandContext,
): Promise<boolean> {
  const { mode, secretRef } = original.spec.tls?.[portName] ?? {};
  if (mode !== "Secret" || secretRef === undefined) return false;
  const secret = await api
    .get<Secret>(resources.secrets, namespace, secretRef.name)
    .catch((error: unknown) => {
      if (error instanceof KubeError && [403, 404].includes(error.status)) return undefined;
      throw error;
    });
  const hosts = hostsOf(secretText(secret?.data, "tls.crt"));
  const member = peerHostname({ ...original, metadata: { name, namespace } });
  const service = `${clientServiceName(name)}.${namespace}.svc`;
  const needed = portName === "client" ? [member, service] : [member];
  return needed.every((host) => matchesHostname(hosts, host));
}

function hostsOf(pem: string): readonly string[] {
  try {
    return readCertificate(pem).hosts;
  } catch {
    return [];
  }
}

/** What differs from the original, and how to connect. */
export function describeCopy({ name, original, spec, policies }: Copy, reach: Reach): string {
  const from = original.metadata.name;
  const left = omittedFields(original.spec, spec);
  const client = spec.tls?.client?.mode;
  const hasOwnCa = client === "Operator";
  const login = hasOwnCa
    ? `The users of the backup keep their roles and passwords, but need certificates of ${name}`
    : "The users of the backup keep their roles and logins";
  return [
    left.length > 0 && `Not copied from ${from}, or only in part: ${left.join(", ")}`,
    policies.length > 0 &&
      `${name} has the network policies of ${from}. After deleting it, run: ${kubectlFor(reach)} delete networkpolicy -l ${labelPolicyOf}=${name}`,
    hasOwnCa && `${name} has its own CA. Clients mount the Secret ${name}-client`,
    spec.auth?.enabled &&
      `Authentication is on. ${login}. To give an application access, create an EtcdUser with clusterRef ${name}`,
    `To read it${spec.auth?.enabled ? " as root" : ""} once it serves: ${pluginFor(reach)} exec ${name} -- get "" --prefix --keys-only --limit=10`,
  ]
    .flatMap((line) => (line ? [`${line}\n`] : []))
    .join("");
}

/** The paths, two levels deep, at which the copy differs. */
function omittedFields(original: EtcdClusterSpec, copy: EtcdClusterSpec): string[] {
  const differing = (a: object, b: object | undefined): string[] =>
    Object.entries(a)
      .filter(([key, value]) => !isDeepStrictEqual(value, Object(b)[key]))
      .map(([key]) => key);
  // The copy's auth can only have gained a field.
  return differing(original, copy)
    .filter((field) => field !== "auth")
    .flatMap((field) =>
      field === "pod" || field === "tls"
        ? differing(original[field] ?? {}, copy[field]).map((it) => `${field}.${it}`)
        : [field],
    );
}
