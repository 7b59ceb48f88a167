/** Evaluates Kubernetes' label selectors. */
import type { V1LabelSelector } from "@kubernetes/client-node";
import type { Labels } from "../../operator/types/index.ts";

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
