/** Gives a copy the NetworkPolicies of its original, which select their pods by name or by label. */

import type { V1NetworkPolicyPeer } from "@kubernetes/client-node";
import { listNetworkPolicies } from "../../../operator/cluster/observe/index.ts";
import { type NetworkPolicy, networkPolicies, selects } from "../../../operator/types/index.ts";
import { type CommandContext, Refusal } from "../../context.ts";
import { forCopy, missedKinds, type Pods } from "./labels.ts";

/** On a NetworkPolicy that was made for a copy: the copy's name. */
export const labelPolicyOf = "quoin.dev/policy-of";

/** The policies that the copy needs. Throws Refusal if the user may not see the original's. */
export async function policiesOfCopy(
  pods: Pods,
  { api, namespace }: CommandContext,
): Promise<NetworkPolicy[]> {
  const { originalName, copyName, member } = pods;
  const items = await listNetworkPolicies(api, { namespace });
  if (items === "Forbidden") {
    throw new Refusal(
      `you may not list networkpolicies, so ${copyName} might lack the protection of ${originalName}. Ask for that permission, or apply an EtcdRestore with your own clusterSpec`,
    );
  }
  const isUsersOwn = ({ metadata, spec }: NetworkPolicy): boolean =>
    metadata.labels?.[labelPolicyOf] !== copyName &&
    (spec?.policyTypes ?? ["Ingress"]).includes("Ingress") &&
    selects(spec?.podSelector ?? {}, member.copy) &&
    !selects(spec?.podSelector ?? {}, member.original);
  // Policies add up, so further ones would admit more than the user has chosen for the copy.
  if (items.some(isUsersOwn)) return [];
  const { apiVersion, kind } = networkPolicies;
  return items
    .filter(({ spec }) => missedKinds(spec?.podSelector ?? {}, pods).length > 0)
    .map(({ metadata, spec = {} }) => ({
      apiVersion,
      kind,
      metadata: {
        name: `${copyName}-${metadata.name}`,
        namespace,
        labels: { [labelPolicyOf]: copyName },
      },
      spec: specOfPolicy(spec, pods),
    }));
}

type PolicySpec = NonNullable<NetworkPolicy["spec"]>;

function specOfPolicy(spec: PolicySpec, pods: Pods): PolicySpec {
  const changed = JSON.parse(JSON.stringify(spec), (key, value) =>
    key === "from" || key === "to"
      ? value.flatMap((peer: V1NetworkPolicyPeer) => peersOfCopy(peer, pods))
      : value,
  );
  return { ...changed, podSelector: forCopy(spec.podSelector ?? {}, pods) };
}

/** Where the original's pods may reach each other, the copy's may. */
function peersOfCopy(peer: V1NetworkPolicyPeer, pods: Pods): V1NetworkPolicyPeer[] {
  const { podSelector } = peer;
  const [missed] = podSelector ? missedKinds(podSelector, pods) : [];
  if (podSelector === undefined || missed === undefined) return [peer];
  const own = { ...peer, podSelector: forCopy(podSelector, pods) };
  // A label such as a team's may stand for applications too, and those keep their access.
  const isOperatorsLabel = JSON.stringify(podSelector).includes('"quoin.dev/');
  return isOperatorsLabel ? [own] : [own, peer];
}

/** Replaces what an earlier copy of this name has left, which may admit more. */
export async function applyPolicies(
  policies: readonly NetworkPolicy[],
  copyName: string,
  { api, namespace }: CommandContext,
): Promise<void> {
  const labelSelector = `${labelPolicyOf}=${copyName}`;
  const left = await api.list<NetworkPolicy>(networkPolicies, { namespace, labelSelector });
  for (const { metadata } of left.items) {
    await api.delete(networkPolicies, namespace, metadata.name, { uid: metadata.uid });
  }
  for (const policy of policies) await api.create(networkPolicies, policy);
}
