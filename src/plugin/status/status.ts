/** `kubectl quoin status`: lists the clusters of a namespace, or describes one. */
import { UsageError } from "../../cli/index.ts";
import { isNotFound, type Resource } from "../../operator/runtime/index.ts";
import {
  conditionOf,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdRestore,
  type KubeObject,
  resources,
} from "../../operator/types/index.ts";
import { referringTo } from "../cluster-objects.ts";
import type { CommandLine } from "../commands/line.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { isObserved } from "../spec-changes.ts";
import { type ClusterView, lastVerified } from "./backups.ts";
import { describeCluster } from "./describe.ts";
import { problemReasons } from "./problems.ts";
import { age, jsonLine, table } from "./table.ts";
import { watch } from "./watch.ts";

/** Resolves to the exit code: 1 when a cluster that was asked for is not Available. */
export async function status(line: CommandLine, context: CommandContext): Promise<number> {
  const { cluster, flags } = line;
  const namespace = flags["all-namespaces"] ? undefined : context.namespace;
  if (cluster !== "" && namespace === undefined) {
    throw new UsageError("name a cluster or give --all-namespaces, not both");
  }
  const missing = `there is no EtcdCluster ${cluster} in namespace ${context.namespace}`;
  const isJson = flags.output === "json";
  const format = (views: readonly ClusterView[]) => (nowMs: number) => {
    if (isJson) return jsonLine({ clusters: views.map(documentOf) });
    if (cluster === "") return listClusters(views, namespace, nowMs);
    return views[0] === undefined ? `${missing}\n` : describeCluster(views[0], nowMs, flags);
  };
  const read = () => readViews(namespace, cluster, context);
  if (flags.watch) return watch(async () => format(await read()), isJson, context);
  const views = await read();
  const [view] = views;
  if (cluster !== "" && view === undefined) throw new Refusal(missing);
  context.stdout(format(views)(context.clock.wallMs()));
  if (cluster === "" || view === undefined) return 0;
  const available = conditionOf(view.cluster, "Available");
  return available?.status === "True" ? 0 : 1;
}

/** docs/plugin.md promises these fields. */
function documentOf({ cluster, schedules, backups, restores }: ClusterView): object {
  const brief = ({ metadata, status = {} }: KubeObject): object => ({
    name: metadata.name,
    status,
  });
  return {
    namespace: cluster.metadata.namespace,
    name: cluster.metadata.name,
    available: conditionOf(cluster, "Available")?.status === "True",
    observed: isObserved(cluster),
    replicas: cluster.spec.replicas,
    readyReplicas: cluster.status?.readyReplicas ?? 0,
    lastVerifiedBackupTime: lastVerified(backups, schedules),
    status: cluster.status ?? {},
    schedules: schedules.map(brief),
    backups: backups.map(brief),
    restores: restores.map(brief),
  };
}

/** All clusters of the namespace if `name` is empty. */
export async function readViews(
  namespace: string | undefined,
  name: string,
  { api }: CommandContext,
): Promise<ClusterView[]> {
  const read = async <T extends KubeObject>(resource: Resource): Promise<readonly T[]> => {
    try {
      return (await api.list<T>(resource, { namespace })).items;
    } catch (error) {
      if (isNotFound(error)) return []; // an older installation does not serve it
      throw error;
    }
  };
  const [clusters, schedules, backups, restores] = await Promise.all([
    read<EtcdCluster>(resources.etcdClusters),
    read<EtcdBackupSchedule>(resources.etcdBackupSchedules),
    read<EtcdBackup>(resources.etcdBackups),
    read<EtcdRestore>(resources.etcdRestores),
  ]);
  return clusters
    .filter(({ metadata }) => name === "" || metadata.name === name)
    .map((cluster) => {
      const { namespace: clusterNamespace, name: clusterName } = cluster.metadata;
      return {
        cluster,
        schedules: referringTo(schedules, clusterNamespace, clusterName),
        backups: referringTo(backups, clusterNamespace, clusterName).sort(newestFirst),
        restores: referringTo(restores, clusterNamespace, clusterName).sort(newestFirst),
      };
    });
}

const newestFirst = (a: KubeObject, b: KubeObject): number =>
  (b.metadata.creationTimestamp ?? "").localeCompare(a.metadata.creationTimestamp ?? "");

function listClusters(
  views: readonly ClusterView[],
  namespace: string | undefined,
  nowMs: number,
): string {
  if (views.length === 0) {
    return `no EtcdCluster in ${namespace === undefined ? "any namespace" : `namespace ${namespace}`}\n`;
  }
  const head = ["NAME", "READY", "AVAILABLE", "DOING", "PROBLEM", "LAST VERIFIED BACKUP"];
  const rows = views.map(({ cluster, backups, schedules }) => {
    const { metadata, spec, status: clusterStatus } = cluster;
    return [
      namespace === undefined ? `${metadata.namespace}/${metadata.name}` : metadata.name,
      `${clusterStatus?.readyReplicas ?? 0}/${spec.replicas}`,
      conditionOf(cluster, "Available")?.status,
      conditionOf(cluster, "Progressing")?.reason,
      problemReasons(cluster, schedules),
      age(lastVerified(backups, schedules), nowMs),
    ];
  });
  return table(head, rows);
}
