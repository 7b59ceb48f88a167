/**
 * Gives the new members the protection that NetworkPolicies give the pods of the etcd to import, and
 * opens the routes that the move needs.
 *
 * A pod is restricted in a direction once any policy selects it for that direction, and then gets
 * the union of their rules. So a policy here names only directions in which the old pods are
 * restricted. Naming another would cut pods off.
 */
import type { V1NetworkPolicyPort } from "@kubernetes/client-node";
import { labelBackupOf } from "../../operator/backup/objects/index.ts";
import { labelCluster, ports } from "../../operator/cluster/objects/index.ts";
import { listNetworkPolicies } from "../../operator/cluster/observe/index.ts";
import {
  type IngressRule,
  type Labels,
  labelsOfPods,
  type NetworkPolicy,
  networkPolicies,
  restricting,
  selectsAny,
} from "../../operator/types/index.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { oldPort } from "./addresses.ts";
import { addObject, type ImportDraft, labelImport } from "./draft.ts";
import { type FoundOperator, namespaceOfOperator } from "./operator.ts";

/** The suffixes of the policies that only the move needs: for the old pods, and for the new members. */
export const movePolicies = ["-import", "-import-members"] as const;

const pods = (matchLabels: Labels): object => ({ podSelector: { matchLabels } });
const on = (...numbers: number[]): V1NetworkPolicyPort[] => numbers.map((port) => ({ port }));

/** A policy sees the port of the DNS pod. On OpenShift that is 5353. */
const dns = {
  ports: [53, 5353].flatMap((port) => ["UDP", "TCP"].map((protocol) => ({ port, protocol }))),
};

async function listPolicies({ api, namespace }: CommandContext): Promise<readonly NetworkPolicy[]> {
  const policies = await listNetworkPolicies(api, { namespace });
  if (policies === "Forbidden") {
    throw new Refusal(
      `get the right to list networkpolicies in namespace ${namespace}: without it, the new members could lose the protection that the old ones have`,
    );
  }
  return policies;
}

const namesOf = (policies: readonly NetworkPolicy[]): string =>
  [...new Set(policies.map((it) => it.metadata.name))].join(", ");

/** `members` are the labels of the new members' pods. */
export async function translatePolicies(
  draft: ImportDraft,
  members: Labels,
  operators: readonly FoundOperator[],
): Promise<void> {
  const { name, set, context, changed } = draft;
  const all = (await listPolicies(context)).filter(
    ({ metadata }) => metadata.labels?.[labelImport] !== name,
  );
  warnOfOthers(draft, all, members);
  const inbound = restricting(all, labelsOfPods(set), "Ingress");
  const outbound = restricting(all, labelsOfPods(set), "Egress");
  if (inbound.length + outbound.length === 0) return;
  const add = (suffix: string, selector: unknown, ingress: object[], egress: object[]): string => {
    const spec = {
      podSelector: selector,
      policyTypes: [...(inbound.length ? ["Ingress"] : []), ...(outbound.length ? ["Egress"] : [])],
      ...(inbound.length > 0 && { ingress }),
      ...(outbound.length > 0 && { egress }),
    };
    return addObject(draft, networkPolicies, suffix, { spec });
  };
  const operatorNamespace = namespaceOfOperator(operators);
  const operator = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": operatorNamespace } },
    ...pods({ "app.kubernetes.io/name": "quoin-operator" }),
  };
  const managers = [pods({ [labelBackupOf]: name }), operator];
  const ours = pods({ [labelCluster]: name });
  const old = { podSelector: set.spec?.selector };
  const oldClient = oldPort(draft, "client").port;
  const oldPeer = oldPort(draft, "peer").port;
  const newPorts = on(ports.client, ports.peer);
  const forOld = add(
    movePolicies[0],
    old.podSelector,
    [
      { from: [ours], ports: on(oldPeer) },
      { from: [ours, ...managers], ports: on(oldClient) },
    ],
    [{ to: [ours], ports: newPorts }],
  );
  const forNew = add(
    movePolicies[1],
    { matchLabels: members },
    [{ from: [old], ports: newPorts }],
    [{ to: [old], ports: on(oldClient, oldPeer) }],
  );
  const kept = add(
    "-imported",
    { matchLabels: members },
    [
      ...inbound.flatMap(({ spec }) => spec?.ingress ?? []).flatMap((it) => onNewPorts(draft, it)),
      { from: [pods(members)], ports: on(ports.peer) },
      { from: managers, ports: on(ports.client) },
    ],
    [
      ...outbound.flatMap(({ spec }) => spec?.egress ?? []),
      { to: [pods(members)], ports: on(ports.peer) },
      dns,
    ],
  );
  changed.push(
    `NetworkPolicy ${kept} gives the new members the rules of ${namesOf([...inbound, ...outbound])}. It also admits their backup Jobs, and the operator in namespace ${operatorNamespace} (--operator-namespace)`,
    `NetworkPolicies ${forOld} and ${forNew} open the routes of the move`,
  );
}

/**
 * The rule with the members' ports in place of the old pods'. A rule for none of etcd's ports is left
 * out, because a rule without ports would open all.
 */
function onNewPorts(draft: ImportDraft, rule: IngressRule): IngressRule[] {
  if (!rule.ports?.length) return [rule];
  const client = oldPort(draft, "client");
  const ownMetrics = /:(\d+)\/?$/.exec(draft.settings.get("listen-metrics-urls")?.value ?? "")?.[1];
  // A client port without TLS has shown the metrics to everyone who could reach it.
  const metrics = ownMetrics ?? (client.scheme === "http" ? client.port : undefined);
  const moves = [
    [client.port, ports.client],
    [oldPort(draft, "peer").port, ports.peer],
    [Number(metrics), ports.metrics],
  ] as const;
  const named = draft.pod.containers.flatMap((it) => it.ports ?? []);
  const opens = (
    { protocol = "TCP", port, endPort }: V1NetworkPolicyPort,
    old: number,
  ): boolean => {
    if (protocol !== "TCP") return false;
    if (port === undefined) return true;
    if (typeof port === "string")
      return named.some((it) => it.name === port && it.containerPort === old);
    return port <= old && old <= (endPort ?? port);
  };
  const open = moves.filter(([old]) => rule.ports?.some((it) => opens(it, old)));
  return open.length === 0 ? [] : [{ ...rule, ports: on(...open.map(([, port]) => port)) }];
}

/** Warns of the user's policies that would block traffic after the move. */
function warnOfOthers(
  { name, set, warnings }: ImportDraft,
  policies: readonly NetworkPolicy[],
  members: Labels,
): void {
  const old = labelsOfPods(set);
  for (const { metadata, spec } of policies) {
    if (selectsAny(spec?.podSelector, [members, { [labelBackupOf]: name }])) {
      warnings.push(
        `NetworkPolicy ${metadata.name} applies to the new members or their Jobs. Allow their traffic: see docs/security.md#network-policies.`,
      );
    }
    const targets = (spec?.egress ?? []).flatMap(({ to = [] }) =>
      to.flatMap((it) => it.podSelector ?? []),
    );
    const leadsTo = (labels: readonly Labels[]) => targets.some((it) => selectsAny(it, labels));
    if (!selectsAny(spec?.podSelector, old) && leadsTo(old) && !leadsTo([members])) {
      warnings.push(
        `NetworkPolicy ${metadata.name} lets pods reach only the old members. Let them reach pods with the label ${labelCluster}=${name} too.`,
      );
    }
  }
}
