/** Tells which pods a label selector or a NetworkPolicy selects. */
import type {
  V1LabelSelector,
  V1NetworkPolicyIngressRule,
  V1NetworkPolicySpec,
} from "@kubernetes/client-node";
import type { KubeObject, Labels, StatefulSet } from "../runtime/objects.ts";
import type { Resource } from "../runtime/resource.ts";

/** The client library's type calls `from` `_from`, but these objects are plain JSON. */
export type IngressRule = Omit<V1NetworkPolicyIngressRule, "_from"> & {
  readonly from?: V1NetworkPolicyIngressRule["_from"];
};
export type NetworkPolicy = KubeObject<
  Omit<V1NetworkPolicySpec, "ingress"> & { readonly ingress?: readonly IngressRule[] }
>;
type Direction = "Ingress" | "Egress";

export const networkPolicies: Resource = {
  group: "networking.k8s.io",
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  plural: "networkpolicies",
};

export function selects(
  { matchLabels = {}, matchExpressions = [] }: V1LabelSelector,
  labels: Labels,
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = labels[key];
      const isFound = value !== undefined && (values?.includes(value) ?? true);
      return isFound === (operator === "In" || operator === "Exists");
    })
  );
}

/** With the labels that Kubernetes adds to each pod. */
export const labelsOfPods = ({ metadata, spec }: StatefulSet): Labels[] =>
  Array.from({ length: spec?.replicas || 1 }, (_, index) => ({
    ...spec?.template.metadata?.labels,
    "statefulset.kubernetes.io/pod-name": `${metadata.name}-${index}`,
    "apps.kubernetes.io/pod-index": String(index),
  }));

export const selectsAny = (
  selector: V1LabelSelector | undefined,
  all: readonly Labels[],
): boolean => all.some((labels) => selects(selector ?? {}, labels));

/** The policies that restrict a pod with one of these sets of labels. */
export const restricting = (
  policies: readonly NetworkPolicy[],
  labels: readonly Labels[],
  direction: Direction,
): NetworkPolicy[] =>
  policies.filter(
    ({ spec }) =>
      selectsAny(spec?.podSelector, labels) &&
      (spec?.policyTypes ?? ["Ingress"]).includes(direction),
  );
