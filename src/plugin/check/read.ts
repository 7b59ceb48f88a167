/** Reads the facts for `kubectl quoin check`. It only lists objects, and no Secret. */
import { labelCluster, labelComponent } from "../../operator/cluster/objects/index.ts";
import { isNotFound, KubeError, type Resource, resource } from "../../operator/runtime/index.ts";
import {
  type Deployment,
  type EtcdCluster,
  managedCondition,
  networkPolicies,
  resources,
} from "../../operator/types/index.ts";
import { readOperators, referringTo } from "../cluster-objects.ts";
import { kubectlFor, pluginFor } from "../commands/printed.ts";
import type { CommandContext } from "../context.ts";
import { isObserved } from "../spec-changes.ts";
import type { CheckFacts, Lists, Source } from "./facts.ts";

const admission = (kind: string, plural: string): Resource =>
  resource("admissionregistration.k8s.io/v1", kind, plural);

const wideKinds = {
  nodes: resource("v1", "Node", "nodes"),
  priorityClasses: resource("scheduling.k8s.io/v1", "PriorityClass", "priorityclasses"),
  admissionPolicies: admission("ValidatingAdmissionPolicy", "validatingadmissionpolicies"),
  admissionBindings: admission(
    "ValidatingAdmissionPolicyBinding",
    "validatingadmissionpolicybindings",
  ),
  operators: resources.deployments,
};

const localKinds = {
  schedules: resources.etcdBackupSchedules,
  users: resources.etcdUsers,
  pods: resources.pods,
  networkPolicies,
};

/** Notes a missing permission in `gaps`. Any other failure ends the command, so that no script takes it for a pass. */
async function readLists<S extends keyof Lists>(
  kinds: Record<S, Resource>,
  context: CommandContext,
  namespace?: string,
): Promise<Pick<CheckFacts, S | "gaps">> {
  const gaps: { [_ in Source]?: string } = {};
  const read = async (source: string, kind: Resource): Promise<readonly object[]> => {
    const labelSelector =
      source === "pods" ? `${labelCluster},${labelComponent}=member` : undefined;
    try {
      if (source === "operators") return await readOperators(kind, context);
      return (await context.api.list(kind, { namespace, labelSelector })).items;
    } catch (error) {
      if (error instanceof KubeError && error.status === 403)
        gaps[source as S] = `you may not list ${kind.plural}`;
      else if (!isNotFound(error)) throw error;
      return [];
    }
  };
  const lists = Object.entries<Resource>(kinds).map(async ([it, kind]) => [
    it,
    await read(it, kind),
  ]);
  return { ...Object.fromEntries(await Promise.all(lists)), gaps };
}

/** A user who may not see the operator relies on the status, as `kubectl quoin status` does. */
function whyStale(cluster: EtcdCluster, operators: readonly Deployment[]): string | undefined {
  if (managedCondition(cluster) !== undefined)
    return "the operator waits for its CRDs, so the status may be old";
  if (operators.length > 0 && !operators.some((it) => it.status?.readyReplicas))
    return "no operator is ready, so the status may be old";
  return isObserved(cluster) ? undefined : "the operator has not yet seen the cluster's spec";
}

export async function readFacts(
  clusters: readonly EtcdCluster[],
  context: CommandContext,
): Promise<CheckFacts[]> {
  const wide = await readLists(wideKinds, context);
  const all: CheckFacts[] = [];
  for (const [namespace, here] of Map.groupBy(clusters, (it) => it.metadata.namespace ?? "")) {
    const local = await readLists(localKinds, context, namespace);
    for (const cluster of here) {
      const { name } = cluster.metadata;
      all.push({
        ...wide,
        ...local,
        cluster,
        schedules: referringTo(local.schedules, namespace, name),
        users: referringTo(local.users, namespace, name),
        pods: local.pods.filter((it) => it.metadata.labels?.[labelCluster] === name),
        gaps: { ...wide.gaps, ...local.gaps, status: whyStale(cluster, wide.operators) },
        kubectl: kubectlFor({ ...context, namespace }),
        plugin: pluginFor({ ...context, namespace }),
      });
    }
  }
  return all;
}
