/**
 * If NetworkPolicies restrict the pods of the etcd to import, adds one that lets the new members,
 * their Jobs and the operator reach those old pods.
 */
import type { V1NetworkPolicySpec } from "@kubernetes/client-node";
import { labelBackupOf } from "../../operator/backup/objects/index.ts";
import { labelCluster, ports } from "../../operator/cluster/objects/index.ts";
import type { Resource } from "../../operator/runtime/index.ts";
import type { KubeObject, Labels } from "../../operator/types/index.ts";
import { oldPort } from "./addresses.ts";
import { addObject, type ImportDraft, listIfAllowed } from "./draft.ts";
import { selects } from "./selectors.ts";

type NetworkPolicy = KubeObject<V1NetworkPolicySpec>;

export const networkPolicies: Resource = {
  group: "networking.k8s.io",
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  plural: "networkpolicies",
};

const pods = (matchLabels: Labels): object => ({ podSelector: { matchLabels } });

/** `members` are the labels of the new members' pods. */
export async function openNetwork(draft: ImportDraft, members: Labels): Promise<void> {
  const { name, set, podLabels, dropped, warnings } = draft;
  const all = await listIfAllowed<NetworkPolicy>(draft, networkPolicies);
  const policiesOn = (labels: Labels): NetworkPolicy[] =>
    all.filter(
      ({ metadata, spec }) =>
        metadata.name !== `${name}-import` && selects(spec?.podSelector ?? {}, labels),
    );
  const onOld = policiesOn(podLabels);
  const onNew = policiesOn(members);
  for (const { metadata } of onOld.filter((it) => !onNew.includes(it))) {
    dropped.push(`NetworkPolicy ${metadata.name}: it does not protect the new members`);
  }
  for (const { metadata } of onNew) {
    warnings.push(
      `NetworkPolicy ${metadata.name} applies to the new members. Allow their traffic with each other, the old pods, the operator, backup Jobs and your applications.`,
    );
  }
  if (onOld.length === 0) return;
  // Naming a direction that no other policy restricts would cut the old pods off.
  const policyTypes = [...new Set(onOld.flatMap(({ spec }) => spec?.policyTypes ?? ["Ingress"]))];
  const ours = pods({ [labelCluster]: name });
  const operator = {
    namespaceSelector: {},
    ...pods({ "app.kubernetes.io/name": "quoin-operator" }),
  };
  const ingress = [
    { from: [ours], ports: [{ port: oldPort(draft, "peer").port }] },
    {
      from: [ours, pods({ [labelBackupOf]: name }), operator],
      ports: [{ port: oldPort(draft, "client").port }],
    },
  ];
  const egress = [{ to: [ours], ports: [{ port: ports.client }, { port: ports.peer }] }];
  const spec = {
    podSelector: set.spec?.selector,
    policyTypes,
    ...(policyTypes.includes("Ingress") && { ingress }),
    ...(policyTypes.includes("Egress") && { egress }),
  };
  const policyName = addObject(draft, networkPolicies, "-import", { spec });
  draft.changed.push(
    `NetworkPolicy ${policyName} opens the old pods to the new members, their Jobs, and pods with the operator's label in any namespace`,
  );
}
