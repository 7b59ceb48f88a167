/** The rules for a cluster's members. Pure. */
import {
  fittingQuotaBytes,
  initialMemoryMiB,
  labelCluster,
  labelZone,
  limitForQuotaMiB,
  memberResources,
  quantityBytes,
  quotaBytes,
  quotasPerVolume,
  storageSize,
} from "../../operator/cluster/objects/index.ts";
import {
  advise,
  conditionOf,
  hasOwnData,
  hasReason,
  type KubeObject,
  lifeOf,
  manualRemedy,
  selects,
} from "../../operator/types/index.ts";
import { labelsOfMembers } from "./access.ts";
import {
  type CheckAnswer,
  type CheckFacts,
  editText,
  failed,
  passed,
  patch,
  restarts,
  run,
  toMend,
  unknown,
  unlessGap,
} from "./facts.ts";

const spreadFirst = "spread the members as docs/runbooks/concentrated.md says";

export function replicas(facts: CheckFacts): CheckAnswer {
  const count = facts.cluster.spec.replicas;
  const text = `spec.replicas is ${count}`;
  if (count === 3 || count === 5) return passed(text);
  const mend = patch(facts, facts.cluster, { replicas: count < 3 ? 3 : 5 });
  return failed(text, count > 5 && "Scale down only while all members are healthy", run(mend));
}

const zoneOf = (node: KubeObject | undefined): string | undefined =>
  node?.metadata.labels?.[labelZone];

export function zones(facts: CheckFacts): CheckAnswer {
  const { cluster, nodes, pods } = facts;
  const { topologySpreadConstraints: all = [], nodeSelector = {} } = cluster.spec.pod ?? {};
  const usable = nodes.filter((it) =>
    selects({ matchLabels: nodeSelector }, it.metadata.labels ?? {}),
  );
  const names = [...new Set(usable.flatMap((it) => zoneOf(it) ?? []))];
  if (names.length < 2)
    return failed("the nodes are not in several zones", toMend("add nodes in three zones"));
  const minDomains = Math.min(names.length, Math.max(3, cluster.spec.replicas));
  const overZones = { topologyKey: labelZone, whenUnsatisfiable: "DoNotSchedule" };
  const given = all.find(
    (it) => it.topologyKey === labelZone && it.whenUnsatisfiable === overZones.whenUnsatisfiable,
  );
  const selectsMembers =
    given?.labelSelector && selects(given.labelSelector, labelsOfMembers(cluster));
  if (selectsMembers && given.maxSkew === 1 && (given.minDomains ?? 1) >= minDomains)
    return passed(`a constraint keeps the members in ${minDomains} zones`);
  const summary = `no constraint keeps the members in ${minDomains} zones`;
  // A volume stays in its zone. If the constraint forbids that zone, the member cannot start again.
  const used = pods.map(({ spec }) =>
    zoneOf(usable.find((it) => it.metadata.name === spec?.nodeName)),
  );
  const counts = names.map((name) => used.filter((it) => it === name).length);
  const isSpread =
    used.length === cluster.spec.replicas &&
    used.length >= 3 &&
    !used.includes(undefined) &&
    Math.max(...counts) - Math.min(...counts) <= 1;
  if (hasOwnData(lifeOf(cluster)) && !isSpread) {
    const risk = "A constraint is safe to add only while three or five members are evenly spread";
    return failed(summary, risk, facts.gaps.pods, toMend(`${spreadFirst}, and check again`));
  }
  const labelSelector = { matchLabels: { [labelCluster]: cluster.metadata.name } };
  const wanted = { ...given, ...overZones, maxSkew: 1, minDomains, labelSelector };
  const pod = { topologySpreadConstraints: [...all.filter((it) => it !== given), wanted] };
  return failed(summary, restarts, run(patch(facts, cluster, { pod })));
}

export function placement({ cluster, pods, gaps }: CheckFacts): CheckAnswer {
  const found = conditionOf(cluster, "Concentrated");
  if (found !== undefined) return failed(found.message, toMend(spreadFirst));
  const nodes = pods.flatMap(({ spec }) => spec?.nodeName ?? []);
  const wanted = Math.max(3, cluster.spec.replicas);
  if (nodes.length < wanted)
    return unknown(gaps.pods ?? `fewer than ${wanted} members are on a node`);
  // The operator reports no concentration while Kubernetes has only one node.
  return new Set(nodes).size === 1
    ? failed(`all members run on node ${nodes[0]}`, toMend(`add nodes, and ${spreadFirst}`))
    : passed("the operator finds no majority on one node, or in one of several zones");
}

export function version(facts: CheckFacts): CheckAnswer {
  const { spec, status } = facts.cluster;
  const conflict = status?.problems?.find((it) => hasReason(it, "VersionConflict"));
  if (conflict !== undefined) return unlessGap(facts.gaps.status, failed(conflict.message));
  const named = spec.image?.digest ?? spec.image?.tag ?? spec.version;
  if (named !== undefined && named !== "latest") return passed(`the spec names ${named}`);
  const summary = "the spec names no version, so a new cluster could get another";
  const [, digest] = status?.image?.split("@") ?? [];
  const tag = status?.version ?? "latest";
  // Each mend names the image that runs, so it upgrades nothing.
  if (digest !== undefined && spec.image?.repository === undefined && named === undefined)
    return failed(summary, run(patch(facts, facts.cluster, { image: { digest } })));
  if (tag === "latest" || named !== undefined)
    return failed(summary, toMend("set spec.version to the members' version, and name no tag"));
  const pin = /^\d+\.\d+\.\d+$/.test(tag) ? { version: tag } : { image: { tag } };
  return failed(summary, run(patch(facts, facts.cluster, pin)));
}

export function disk(facts: CheckFacts): CheckAnswer {
  const { cluster } = facts;
  const size = storageSize(cluster);
  const wantedGiB = Math.ceil((quotaBytes(cluster) * quotasPerVolume) / 2 ** 30);
  if (quotaBytes(cluster) <= fittingQuotaBytes(size))
    return passed(`volumes of ${size} fit the quota`);
  return failed(
    `volumes of ${size} can fill up before the quota stops writes`,
    "If the StorageClass cannot expand volumes, see docs/operations.md#change-the-storage",
    run(patch(facts, cluster, { storage: { size: `${wantedGiB}Gi` } })),
  );
}

export function memory(facts: CheckFacts): CheckAnswer {
  const { cluster } = facts;
  const { requests = {}, limits = {} } = memberResources(cluster, initialMemoryMiB) ?? {};
  const bytes = (quantity: string | undefined): number => quantityBytes(String(quantity ?? 0));
  // Kubernetes takes a limit for the request that is left out.
  const { memory: request, cpu } = { ...limits, ...requests };
  const isWhole = limits["memory"] !== undefined && bytes(request) === bytes(limits["memory"]);
  if (isWhole && limits["cpu"] === undefined)
    return passed(`each member requests its limit of ${request}`);
  // spec.resources does not grow with the volumes, so it must fit the quota at their ceiling.
  const quota = Math.max(
    quotaBytes(cluster),
    fittingQuotaBytes(cluster.spec.storage.maxSize ?? "0"),
  );
  const fitting = `${limitForQuotaMiB(quota)}Mi`;
  const size =
    cluster.spec.resources?.limits?.["memory"] ??
    (bytes(request) > bytes(fitting) ? request : fitting);
  const noCpuLimit = limits["cpu"] !== undefined && { cpu: null };
  const resources = { requests: { cpu, memory: size }, limits: { memory: size, ...noCpuLimit } };
  const risk = isWhole
    ? "a CPU limit can stall the members"
    : "a node that is short of memory can evict a member";
  const needs = `Each member then needs a node with ${size} of free memory`;
  const mend = run(patch(facts, cluster, { resources }));
  return unlessGap(facts.gaps.status, failed(risk, restarts, needs, mend));
}

export function priority(facts: CheckFacts): CheckAnswer {
  const given = facts.cluster.spec.pod?.priorityClassName;
  const name = given || "etcd-members";
  const exists = facts.priorityClasses.some((it) => it.metadata.name === name);
  const create = exists ? [] : [`${facts.kubectl} create priorityclass ${name} --value=1000000`];
  const edit = patch(facts, facts.cluster, { pod: { priorityClassName: name } });
  if (!given) return failed("the members have no priority class", restarts, run(...create, edit));
  if (exists) return passed(`the members have priority class ${name}`);
  const missing = failed(`priority class ${name} does not exist`, run(...create));
  return unlessGap(facts.gaps.priorityClasses, missing);
}

export function compaction({ cluster }: CheckFacts): CheckAnswer {
  const retention = cluster.spec.etcdOptions?.autoCompactionRetention ?? "0";
  if (Number.parseFloat(retention) > 0) return passed(`autoCompactionRetention is ${retention}`);
  const etcdOptions = { autoCompactionMode: "periodic", autoCompactionRetention: "1h" };
  const mend = manualRemedy(
    editText(cluster, { etcdOptions }),
    "revisions that are older than an hour",
  );
  return failed(
    "the members do not compact old revisions regularly",
    "If kube-apiserver or another client compacts them, use --skip=compaction",
    advise`To mend that, ${mend}`,
  );
}
