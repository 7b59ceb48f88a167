/**
 * Plans the Services for clients, and the addresses that the members' certificate needs for them.
 * See src/operator/cluster/plan/DESIGN.md#services-for-clients.
 *
 * A member Service has a number and leads to one member, so that its address outlives that member.
 */
import { isDeepStrictEqual } from "node:util";
import {
  type ExternalAddresses,
  explainStop,
  isControlledBy,
  type Problem,
  type Service,
  type ServiceStatus,
  withCause,
} from "../../types/index.ts";
import {
  aliasSelector,
  buildService,
  type DesiredService,
  desiredServices,
  hasSettings,
  hasTls,
  namedHosts,
  podName,
  ports,
  selectedMember,
  servesAliases,
  surplusMemberServices,
} from "../objects/index.ts";
import { applyPlan } from "./apply.ts";
import { deleteStep, type Facts, isHealthy, stepPlan } from "./facts/facts.ts";
import type { Plan } from "./types.ts";

const reason = "ApplyingObjects";
/** The CRD has the same limit for each list of status.externalAddresses. */
const addressesMax = 64;

const isOwn = (facts: Facts, service: Service): boolean =>
  isControlledBy(service, facts.cluster.metadata.uid ?? "");

function liveService(facts: Facts, { name, isForMember }: DesiredService): Service | undefined {
  if (!isForMember) return facts.observed.clientService;
  return facts.observed.memberServices?.find(({ metadata }) => metadata.name === name);
}

/**
 * The member for each member Service. A Service keeps its member for as long as that member votes.
 * Without a live member list nothing moves.
 */
function assignMembers(facts: Facts): Map<string, string | undefined> {
  const forMembers = desiredServices(facts.cluster).filter((desired) => desired.isForMember);
  const assigned = new Map(
    forMembers.map((it) => [it.name, selectedMember(liveService(facts, it))]),
  );
  if (facts.observed.live === undefined) return assigned;
  const free = new Set(
    facts.voters
      .filter((it) => it.name !== facts.status.removing)
      .toSorted((a, b) => Number(isHealthy(b)) - Number(isHealthy(a)))
      .map((it) => it.name),
  );
  const vacant = [...assigned].filter(([, member]) => !free.delete(member ?? ""));
  for (const [index, [service]] of vacant.entries()) assigned.set(service, [...free][index]);
  return assigned;
}

/** Applies the client Service and the member Services. */
export function clientServices(facts: Facts): Plan | undefined {
  const members = assignMembers(facts);
  for (const desired of desiredServices(facts.cluster)) {
    const result = applyService(facts, desired, members.get(desired.name));
    if (result !== undefined) return result;
  }
  return undefined;
}

function applyService(
  facts: Facts,
  desired: DesiredService,
  member: string | undefined,
): Plan | undefined {
  const live = liveService(facts, desired);
  const isRefused = facts.observed.serviceRefusals?.has(desired.name) === true;
  const target = member === undefined ? "" : ` for member ${member}`;
  const message = `applying Service ${desired.name}${target}`;
  if (live === undefined) {
    if (isRefused && desired.isForMember) return undefined;
    // Clients inside Kubernetes need the client Service even if its settings are refused.
    const possible = isRefused ? { ...desired, settings: undefined } : desired;
    const object = buildService(facts.cluster, possible, live, member);
    return stepPlan({ kind: "apply", object, uid: undefined }, reason, message);
  }
  if (live.metadata.deletionTimestamp !== undefined) return undefined;
  if (desired.isForMember && !isOwn(facts, live)) return undefined;
  const { uid = "" } = live.metadata;
  const object = buildService(facts.cluster, desired, live, member);
  const selector = object.spec?.selector ?? {};
  const isSelecting = isDeepStrictEqual(live.spec?.selector, selector);
  if (isSelecting && (isRefused || hasSettings(live, object))) return undefined;
  if (!isRefused) return applyPlan(facts, object, live, reason, message);
  return stepPlan({ kind: "select", service: desired.name, uid, selector }, reason, message);
}

/** Skips a Service that the operator may not delete. `serviceProblem` reports it. */
export function surplusServices(facts: Facts): Plan | undefined {
  for (const { metadata } of surplusMemberServices(facts.cluster, facts.observed.memberServices)) {
    const { name, uid = "" } = metadata;
    if (facts.observed.serviceRefusals?.has(name)) continue;
    return stepPlan(deleteStep("Service", name, uid), "CleaningUp", `deleting Service ${name}`);
  }
  return undefined;
}

const ingressOf = (service: Service): string[] =>
  service.spec?.type === "LoadBalancer"
    ? (service.status?.loadBalancer?.ingress ?? []).flatMap(({ hostname, ip }) =>
        [hostname, ip].filter((address): address is string => Boolean(address)),
      )
    : [];

/** Latches the addresses that Kubernetes assigned, because certificates are built from status. */
export function latchAddresses(facts: Facts): Plan | undefined {
  const services = desiredServices(facts.cluster)
    .flatMap((desired) => liveService(facts, desired) ?? [])
    .filter((service) => isOwn(facts, service));
  const known = facts.status.externalAddresses ?? {};
  const loadBalancers = [...new Set(services.flatMap(ingressOf))].sort().slice(0, addressesMax);
  // Every node serves a node port, so clients may keep using a node that a member has left.
  const used = [...new Set(facts.members.flatMap((it) => it.pod?.hostIps ?? []))];
  const former = known.nodes ?? [];
  const nodes = used.every((address) => former.includes(address))
    ? former
    : [...new Set([...used, ...former])].slice(0, addressesMax);
  const hasNodePort = services.some(({ spec }) => spec?.type === "NodePort");
  const found: ExternalAddresses = {
    ...(loadBalancers.length > 0 ? { loadBalancers } : {}),
    ...(hasNodePort && nodes.length > 0 ? { nodes } : {}),
  };
  if (isDeepStrictEqual(found, known)) return undefined;
  const all = Object.values(found).flat();
  const set = { externalAddresses: all.length === 0 ? undefined : found };
  const message = `the addresses for clients outside Kubernetes are now: ${all.join(", ") || "none"}`;
  return stepPlan({ kind: "latch", set }, "Latching", message.slice(0, 1_000));
}

export function serviceProblem(facts: Facts): Problem | undefined {
  for (const { name, isForMember } of desiredServices(facts.cluster)) {
    const refusal = facts.observed.serviceRefusals?.get(name);
    if (refusal === undefined) continue;
    const field = isForMember ? "memberServices" : "clientService";
    const message = explainStop(
      withCause(`Service ${name} cannot get the settings of spec.${field}`, refusal),
      `correct spec.${field}`,
    );
    return { reason: "ServiceRefused", message };
  }
  return surplusProblem(facts);
}

export function surplusProblem(facts: Facts): Problem | undefined {
  for (const { metadata } of surplusMemberServices(facts.cluster, facts.observed.memberServices)) {
    const refusal = facts.observed.serviceRefusals?.get(metadata.name);
    if (refusal === undefined) continue;
    const message = explainStop(
      withCause(
        `the spec no longer asks for Service ${metadata.name}, but it cannot be deleted`,
        refusal,
      ),
      `delete Service ${metadata.name}, or let the operator delete Services (charts/quoin/rules.yaml)`,
    );
    return { reason: "ServiceRefused", message };
  }
  return undefined;
}

/** For status.services. Empty if the spec configures no Service. */
export function serviceStatuses(facts: Facts): ServiceStatus[] {
  return desiredServices(facts.cluster).flatMap((desired) => {
    const live = liveService(facts, desired);
    if (desired.settings === undefined || live === undefined || !isOwn(facts, live)) return [];
    const member = selectedMember(live);
    const url = urlOf(facts, desired, live);
    return [{ name: desired.name, ...(member ? { member } : {}), ...(url ? { url } : {}) }];
  });
}

function urlOf(
  facts: Facts,
  { name, settings }: DesiredService,
  live: Service,
): string | undefined {
  const { type, ports: [port] = [] } = live.spec ?? {};
  const assignedHost = (): string | undefined => {
    if (type === "LoadBalancer") return ingressOf(live)[0];
    if (type === "NodePort") return nodeOf(facts, selectedMember(live));
    return `${name}.${facts.cluster.metadata.namespace}.svc`;
  };
  const host = namedHosts(settings).find((it) => !it.startsWith("*")) ?? assignedHost();
  if (host === undefined) return undefined;
  const scheme = hasTls(facts.cluster, "client") ? "https" : "http";
  const number = type === "NodePort" ? port?.nodePort : ports.client;
  return `${scheme}://${host.includes(":") ? `[${host}]` : host}:${number}`;
}

/** Prefers the member's own node, which is the only one that answers under the policy Local. */
function nodeOf(facts: Facts, member: string | undefined): string | undefined {
  const nodes = facts.members
    .filter((it) => member === undefined || it.name === member)
    .flatMap((it) => it.pod?.hostIps ?? []);
  return nodes[0] ?? facts.status.externalAddresses?.nodes?.[0];
}

/**
 * The user's Services in spec.serviceAliases select pods by a label. This adds it to running pods
 * whose templates lack it, so that they need no restart.
 */
export function labelForAliases(facts: Facts): Plan | undefined {
  if (!servesAliases(facts.cluster, facts.status.clusterToken)) return undefined;
  const member = facts.members.find(
    ({ pod }) => pod !== undefined && !pod.hasAliasLabel && !pod.deleting,
  );
  if (member?.pod === undefined) return undefined;
  const name = podName(member.name);
  const labels = aliasSelector(facts.cluster);
  const step = { kind: "labelPod", name, uid: member.pod.uid, labels } as const;
  return stepPlan(step, "ApplyingObjects", `labelling pod ${name} for spec.serviceAliases`);
}
