/**
 * Copies the scheduling settings of the etcd to import to the new members, and tells the user which
 * other pod settings are not carried over.
 */
import type { V1LabelSelector } from "@kubernetes/client-node";
import { type Labels, type PodOptions, selects } from "../../operator/types/index.ts";
import type { ImportDraft } from "./draft.ts";

const carried = [
  "affinity",
  "nodeSelector",
  "tolerations",
  "topologySpreadConstraints",
  "priorityClassName",
  "runtimeClassName",
  "schedulerName",
] as const;

/**
 * A selector that matches the old pods is replaced by `members`, the labels of the new ones.
 * Otherwise an anti-affinity would keep the new members off the old pods' nodes, and not off each
 * other's.
 */
export function translatePlacement(draft: ImportDraft, members: Labels): PodOptions {
  const { pod, podLabels } = draft;
  reportPod(draft);
  const fields = carried.filter((it) => pod[it] !== "default-scheduler").map((it) => [it, pod[it]]);
  const retarget = (key: string, value: V1LabelSelector): V1LabelSelector =>
    key === "labelSelector" && selects(value, podLabels) ? { matchLabels: members } : value;
  // JSON's reviver visits the selectors at every depth, and the round trip drops undefined fields.
  return JSON.parse(JSON.stringify(Object.fromEntries(fields)), retarget);
}

function reportPod({ set, pod, podLabels, container, dropped }: ImportDraft): void {
  const customKeys = (labels: Labels = {}): string[] =>
    Object.keys(labels).filter(
      (key) => !/^((app|kubectl)\.kubernetes\.io|helm\.sh|checksum)\//.test(key),
    );
  const present = <T extends object>(object: T, ...fields: (keyof T & string)[]): string[] =>
    fields.filter((it) => object[it] && JSON.stringify(object[it]) !== "{}");
  const others = [...(pod.initContainers ?? []), ...pod.containers].filter(
    (it) => it !== container,
  );
  const lists = {
    containers: others.map(({ name }) => name),
    "pod labels": customKeys(podLabels),
    "pod annotations": customKeys(set.spec?.template.metadata?.annotations),
    "pod fields": present(
      pod,
      "securityContext",
      "serviceAccountName",
      "imagePullSecrets",
      "hostNetwork",
      "hostAliases",
      "dnsConfig",
    ),
    "container fields": present(
      container,
      "securityContext",
      "lifecycle",
      "startupProbe",
      "livenessProbe",
      "readinessProbe",
    ),
  };
  for (const [what, names] of Object.entries(lists)) {
    if (names.length > 0) dropped.push(`${what}: ${names.join(", ")}`);
  }
}
