/** The labels of a copy's pods, and the selectors that find them as others find the original's. */

import type { V1LabelSelector, V1LabelSelectorRequirement } from "@kubernetes/client-node";
import { componentSave } from "../../../operator/backup/objects/index.ts";
import {
  backupLabels,
  clusterLabels,
  labelBackupOf,
  labelCluster,
  labelComponent,
  labelInstance,
  labelServes,
} from "../../../operator/cluster/objects/index.ts";
import { type EtcdCluster, type Labels, selects } from "../../../operator/types/index.ts";

/** The labels and annotations that decide how a pod runs, and cannot lead clients to it. */
const injectionSettings = [
  /^((traffic\.)?sidecar|proxy)\.istio\.io\//,
  /^istio\.io\/(rev|dataplane-mode)$/,
  /^(linkerd\.io\/inject$|config\.linkerd\.io\/)/,
  /^azure\.workload\.identity\//,
  /^container\.apparmor\.security\.beta\.kubernetes\.io\/quoin$/,
  /^(cluster-autoscaler\.kubernetes\.io\/safe-to-evict|karpenter\.sh\/do-not-disrupt)$/,
];

export const isInjectionSetting = (key: string): boolean =>
  injectionSettings.some((pattern) => pattern.test(key));

/** The labels of one kind of pod, in both clusters. */
interface PodKind {
  readonly original: Labels;
  readonly copy: Labels;
}

export interface Pods {
  readonly originalName: string;
  readonly copyName: string;
  readonly member: PodKind;
  /** The members and the Jobs. */
  readonly kinds: readonly PodKind[];
}

export function podsOf(original: EtcdCluster, copyName: string): Pods {
  const { metadata, spec } = original;
  const given = spec.pod?.labels ?? {};
  const kept = Object.fromEntries(Object.entries(given).filter(([key]) => isInjectionSetting(key)));
  const copy = { ...original, metadata: { ...metadata, name: copyName } };
  const inCluster = (component: string, more: Labels = {}): PodKind => ({
    original: { ...given, ...more, ...clusterLabels(original), [labelComponent]: component },
    copy: { ...kept, ...more, ...clusterLabels(copy), [labelComponent]: component },
  });
  const plain = inCluster("member");
  const serves = spec.serviceAliases?.length ? { [labelServes]: metadata.name } : {};
  const member = { ...plain, original: { ...plain.original, ...serves } };
  const backup = {
    original: { ...spec.job?.labels, ...backupLabels(metadata.name, componentSave) },
    copy: { ...spec.job?.labels, ...backupLabels(copyName, componentSave) },
  };
  const jobs = ["seed-job", "look-up-job"].map((it) => inCluster(it, spec.job?.labels));
  return { originalName: metadata.name, copyName, member, kinds: [member, ...jobs, backup] };
}

/** The kinds of pod that the selector finds in the original and not in the copy. */
export const missedKinds = (selector: V1LabelSelector, { kinds }: Pods): PodKind[] =>
  kinds.filter(({ original, copy }) => selects(selector, original) && !selects(selector, copy));

const nameLabels = [labelCluster, labelInstance, labelBackupOf];

/** A selector that finds those pods of the copy that `selector` finds of the original. */
export function forCopy(selector: V1LabelSelector, pods: Pods): V1LabelSelector {
  const missed = missedKinds(selector, pods);
  if (missed.length === 0) return selector;
  const { matchLabels = {}, matchExpressions = [] } = selector;
  const requirements: V1LabelSelectorRequirement[] = [
    ...Object.entries(matchLabels).map(([key, it]) => ({ key, operator: "In", values: [it] })),
    ...matchExpressions,
  ];
  return {
    matchExpressions: requirements.map((requirement) => {
      const holds = missed.every(({ copy }) => selects({ matchExpressions: [requirement] }, copy));
      if (holds) return requirement;
      // The copy lacks the original's other labels, so its name stands in for them.
      const key = nameLabels.includes(requirement.key) ? requirement.key : labelCluster;
      return { key, operator: "In", values: [pods.copyName] };
    }),
  };
}
