/**
 * Builds the spec of a copy: a cluster that is restored beside the original, with its settings.
 * The copy must get nothing that brings it the original's clients.
 *
 * Each table has a rule for every field, so a new field does not compile until it has one.
 */

import type { V1Container, V1LabelSelector } from "@kubernetes/client-node";
import type { TlsPortName } from "../../../operator/cluster/objects/index.ts";
import type {
  AuthSpec,
  ClientTls,
  EtcdCluster,
  EtcdClusterSpec,
  PeerTls,
  PodOptions,
  TlsSpec,
} from "../../../operator/types/index.ts";
import { forCopy, isInjectionSetting, podsOf } from "./labels.ts";

/** A function gets the original's value, and returns the copy's. */
type Rules<T> = {
  readonly [K in keyof T]-?: "copy" | "omit" | ((value: NonNullable<T[K]>) => T[K] | undefined);
};

/** A field that only a newer CRD has is omitted. */
function byRules<T extends object>(original: T, rules: Rules<T>): T {
  const fields = (Object.keys(rules) as (keyof T)[]).flatMap((field) => {
    const rule = rules[field];
    const value = original[field];
    if (rule === "omit" || value === undefined || value === null) return [];
    const copied = typeof rule === "function" ? rule(value) : value;
    return copied === undefined ? [] : [[field, copied]];
  });
  return Object.fromEntries(fields) as T;
}

/** For each port: whether the original's given certificate is valid for the copy's names. */
export type NamedPorts = Readonly<Record<TlsPortName, boolean>>;

export function specOfCopy(
  original: EtcdCluster,
  name: string,
  named: NamedPorts,
): EtcdClusterSpec {
  return byRules(withStateInUse(original), {
    replicas: "copy",
    version: "copy",
    image: "copy",
    storage: "copy",
    etcdOptions: "copy",
    resources: "copy",
    job: "copy",
    allowSingleMemberDrain: "copy",
    preferredLeaderZone: "copy",
    maintenanceWindows: "copy",
    deletionProtection: "copy",
    repair: "copy",
    quotas: "copy",
    extraArgs: (args) => args.filter((arg) => isArgCopied(arg, named)),
    updateStrategy: (strategy) => byRules(strategy, { type: "copy", approved: "omit" }),
    pod: (pod) => podOfCopy(pod, original, name),
    tls: (tls) => tlsOfCopy(tls, named),
    auth: (auth) => byRules(auth, authRules),
    // These have the original's DNS names, addresses and ports, or publish its Secret.
    clientService: "omit",
    memberServices: "omit",
    serviceAliases: "omit",
    clientSecretTemplate: "omit",
    // These name the original's source, schedules, standby or members.
    bootstrap: "omit",
    finalBackup: "omit",
    hibernation: "omit",
    pair: "omit",
    handover: "omit",
    quorumRecovery: "omit",
    restart: "omit",
    leaderChange: "omit",
    paused: "omit",
  });
}

/** Adds the protection that the original has without its spec, by an earlier default or by etcdctl. */
function withStateInUse({ spec, status }: EtcdCluster): EtcdClusterSpec {
  let { tls, auth } = spec;
  for (const portName of ["client", "peer"] as const) {
    const isOn = (status?.tls?.[portName] ?? "Disabled") !== "Disabled";
    if (isOn && tls?.[portName]?.mode === undefined)
      tls = { ...tls, [portName]: { ...tls?.[portName], mode: "Operator" } };
  }
  if (status?.auth?.enabled && auth?.enabled === undefined) auth = { ...auth, enabled: true };
  // Without a password or a certificate, the operator could not log in at the restored member.
  if (auth?.enabled && auth.secretRef === undefined && tls?.client?.mode === "Disabled")
    tls = { ...tls, client: { mode: "Operator" } };
  return { ...spec, ...(tls && { tls }), ...(auth && { auth }) };
}

/** The operator logs in with `secretRef`, which leads no client anywhere. */
const authRules: Rules<AuthSpec> = {
  enabled: "copy",
  ignoredClients: "copy",
  skipClientCheck: "copy",
  secretRef: "copy",
};

function isArgCopied(arg: string, named: NamedPorts): boolean {
  // With the original's signing key, each cluster would accept the other's tokens.
  if (/^--auth-token(=|$)/.test(arg)) return false;
  // These would refuse the operator's certificates.
  if (/^--client-(cert-allowed-|crl-file)/.test(arg)) return named.client;
  if (/^--peer-(cert-allowed-|crl-file)/.test(arg)) return named.peer;
  return true;
}

/**
 * The copy gets a CA of its own, unless the given certificates name it. The original's issuer would
 * sign a certificate for the copy's operator that is root on the original too.
 */
function tlsOfCopy(tls: TlsSpec, named: NamedPorts): TlsSpec {
  const sourceRules = (isNamed: boolean): Rules<PeerTls> => ({
    mode: (mode) => (isNamed || mode === "Disabled" ? mode : "Operator"),
    issuerRef: "omit",
    secretRef: isNamed ? "copy" : "omit",
  });
  const clientRules: Rules<ClientTls> = {
    ...sourceRules(named.client),
    clientSecretRef: named.client ? "copy" : "omit",
    applicationSecretRef: named.client ? "copy" : "omit",
    issuerOverlap: "copy",
    // Both serve the original's clients.
    allowPlaintext: "omit",
    extraHosts: "omit",
  };
  return byRules(tls, {
    client: (client) => byRules(client, clientRules),
    peer: (peer) => byRules(peer, sourceRules(named.peer)),
    clusterDomain: "copy",
    certificateDuration: "copy",
    authorityDuration: "copy",
  });
}

/** A sidecar may announce its pod under the original's name, or be the end of a tunnel. */
const isSidecar = ({ restartPolicy }: V1Container): boolean => restartPolicy === "Always";

function podOfCopy(pod: PodOptions, original: EtcdCluster, name: string): PodOptions {
  const pods = podsOf(original, name);
  const injection = (marks: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(marks).filter(([key]) => isInjectionSetting(key)));
  const initContainers = (pod.initContainers ?? []).filter((it) => !isSidecar(it));
  const mounts = [pod, ...initContainers].flatMap(({ volumeMounts = [] }) => volumeMounts);
  return byRules(pod, {
    // A Service selects pods by their labels, and an annotation can give a pod a name or an address.
    labels: injection,
    annotations: injection,
    containers: "omit",
    initContainers: () => initContainers,
    volumes: (volumes) => volumes.filter((it) => mounts.some((mount) => mount.name === it.name)),
    // A rule that spreads the original's members must spread the copy's, and not avoid the original's nodes.
    affinity: (affinity) => withSelectors(affinity, (it) => forCopy(it, pods)),
    topologySpreadConstraints: (rules) => withSelectors(rules, (it) => forCopy(it, pods)),
    nodeSelector: "copy",
    tolerations: "copy",
    securityContext: "copy",
    containerSecurityContext: "copy",
    serviceAccountName: "copy",
    automountServiceAccountToken: "copy",
    schedulerName: "copy",
    runtimeClassName: "copy",
    priorityClassName: "copy",
    terminationGracePeriodSeconds: "copy",
    volumeMounts: "copy",
    env: "copy",
    envFrom: "copy",
    probes: "copy",
  });
}

/** Replaces each `labelSelector`, at any depth. */
const withSelectors = <T>(value: T, change: (selector: V1LabelSelector) => V1LabelSelector): T =>
  JSON.parse(JSON.stringify(value), (key, it) => (key === "labelSelector" ? change(it) : it));
