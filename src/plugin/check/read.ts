/** Reads the facts for `kubectl quoin check`. It only lists objects, and no Secret. */
import { isNotFound, KubeError, type Resource, resource } from "../../operator/runtime/index.ts";
import {
  type Deployment,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdUser,
  type KubeObject,
  managedCondition,
  type NetworkPolicy,
  networkPolicies,
  type Pod,
  resources,
} from "../../operator/types/index.ts";
import { isMemberPod, readOperators, readOwned, readReferring } from "../cluster-objects.ts";
import { kubectlFor, pluginFor } from "../commands/printed.ts";
import type { CommandContext } from "../context.ts";
import { isObserved } from "../spec-changes.ts";
import type { CheckFacts, Source } from "./facts.ts";

type Gaps = { [S in Source]?: string };

const admission = "admissionregistration.k8s.io/v1";

const wideResources = {
  nodes: resource("v1", "Node", "nodes"),
  priorityClasses: resource("scheduling.k8s.io/v1", "PriorityClass", "priorityclasses"),
  admissionPolicies: resource(
    admission,
    "ValidatingAdmissionPolicy",
    "validatingadmissionpolicies",
  ),
  admissionBindings: resource(
    admission,
    "ValidatingAdmissionPolicyBinding",
    "validatingadmissionpolicybindings",
  ),
};

/** Notes a missing permission in `gaps`. Any other failure ends the command, so that no script takes it for a pass. */
async function orGap<T>(
  gaps: Gaps,
  source: Source,
  { plural }: Resource,
  list: Promise<readonly T[]>,
): Promise<readonly T[]> {
  try {
    return await list;
  } catch (error) {
    if (error instanceof KubeError && error.status === 403)
      gaps[source] = `you may not list ${plural}`;
    else if (!isNotFound(error)) throw error;
    return [];
  }
}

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
  const items = async <T extends KubeObject>(kind: Resource, namespace?: string) =>
    (await context.api.list<T>(kind, { namespace })).items;
  const wideGaps: Gaps = {};
  const readWide = (source: keyof typeof wideResources) =>
    orGap(wideGaps, source, wideResources[source], items(wideResources[source]));
  const wide = {
    nodes: await readWide("nodes"),
    priorityClasses: await readWide("priorityClasses"),
    admissionPolicies: await readWide("admissionPolicies"),
    admissionBindings: await readWide("admissionBindings"),
  };
  // A user who may not see the operator relies on the status, as `kubectl quoin status` does.
  const operators = await orGap(
    {},
    "status",
    resources.deployments,
    readOperators<Deployment>(resources.deployments, context),
  );
  return Array.fromAsync(clusters, async (cluster) => {
    const { name, namespace = "" } = cluster.metadata;
    const local = { ...context, namespace };
    const gaps = { ...wideGaps };
    const { etcdBackupSchedules, etcdUsers } = resources;
    const [schedules, users, pods, policies] = await Promise.all([
      orGap(
        gaps,
        "schedules",
        etcdBackupSchedules,
        readReferring<EtcdBackupSchedule>(etcdBackupSchedules, name, local),
      ),
      orGap(gaps, "users", etcdUsers, readReferring<EtcdUser>(etcdUsers, name, local)),
      orGap(gaps, "pods", resources.pods, readOwned<Pod>(resources.pods, name, local)),
      orGap(
        gaps,
        "networkPolicies",
        networkPolicies,
        items<NetworkPolicy>(networkPolicies, namespace),
      ),
    ]);
    return {
      ...wide,
      cluster,
      operators,
      schedules,
      users,
      pods: pods.filter(isMemberPod),
      networkPolicies: policies,
      gaps: { ...gaps, status: whyStale(cluster, operators) },
      kubectl: kubectlFor(local),
      plugin: pluginFor(local),
    };
  });
}
