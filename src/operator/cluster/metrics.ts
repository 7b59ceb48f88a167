/** Cluster metrics, derived from each cluster's status. */
import { Gauge, type Registry } from "prom-client";
import {
  conditionFor,
  type EtcdCluster,
  type EtcdClusterStatus,
  isClosed,
  isHibernated,
  sharesMembersWithEtcd,
} from "../types/index.ts";

type Cluster = "namespace" | "name";
type Series = readonly [gauge: Gauge, labels: Record<string, string>];

export class ClusterMetrics {
  readonly #available: Gauge<Cluster>;
  readonly #healthy: Gauge<Cluster>;
  readonly #wanted: Gauge<Cluster>;
  readonly #hibernated: Gauge<Cluster>;
  readonly #closed: Gauge<Cluster>;
  readonly #superseded: Gauge<Cluster>;
  readonly #free: Gauge<Cluster>;
  readonly #standby: Gauge<Cluster>;
  readonly #standbyLag: Gauge<Cluster>;
  readonly #standbyReplayed: Gauge<Cluster>;
  readonly #standbyProven: Gauge<Cluster>;
  readonly #condition: Gauge;
  readonly #problem: Gauge;
  /**
   * By cluster: the series of its conditions and problems, so that the next `show` can remove those
   * that have ended.
   */
  readonly #shown = new Map<string, Series[]>();

  constructor(registry: Registry) {
    const registers = [registry];
    const labelNames: Cluster[] = ["namespace", "name"];
    const gauge = (name: string, help: string) =>
      new Gauge<Cluster>({ name: `quoin_cluster_${name}`, help, labelNames, registers });
    this.#available = gauge("available", "1 while the cluster's condition Available is True.");
    this.#healthy = gauge("healthy_members", "Healthy members of the cluster.");
    this.#wanted = gauge("wanted_members", "Members that the cluster's spec asks for.");
    this.#hibernated = gauge("hibernated", "1 while spec.hibernation keeps the members stopped.");
    this.#closed = gauge("closed", "1 while the cluster is closed, so that another one can serve.");
    this.#superseded = gauge(
      "superseded",
      "1 while a standby is known to have been promoted from the cluster, which is still open.",
    );
    this.#free = gauge("volume_free_bytes", "Free bytes of the fullest volume, as last reported.");
    this.#standby = gauge("standby", "1 while the cluster is a standby and serves no client.");
    this.#standbyLag = gauge(
      "standby_lag_seconds",
      "How far a standby is behind what its source should have archived by now.",
    );
    this.#standbyReplayed = gauge(
      "standby_replayed_timestamp_seconds",
      "A standby has every write that its source acknowledged before this time.",
    );
    this.#standbyProven = gauge(
      "standby_proven_timestamp_seconds",
      "The time of the newest backup whose revision and HashKV a standby has matched.",
    );
    this.#problem = new Gauge({
      name: "quoin_cluster_problem",
      help: "1 for each entry of status.problems, with the condition that its reason belongs to.",
      labelNames: [...labelNames, "reason", "severity", "condition"],
      registers,
    });
    this.#condition = new Gauge({
      name: "quoin_cluster_condition",
      help: "1 for the current status and reason of each condition.",
      labelNames: [...labelNames, "type", "status", "reason"],
      registers,
    });
  }

  /** Sets the metrics from this status. */
  show({ metadata, spec }: EtcdCluster, status: EtcdClusterStatus): void {
    const { namespace = "", name } = metadata;
    const conditions = status.conditions ?? [];
    const isAvailable = conditions.some((it) => it.type === "Available" && it.status === "True");
    this.#available.set({ namespace, name }, isAvailable ? 1 : 0);
    const healthy = (status.members ?? []).filter((member) => member.healthy);
    this.#healthy.set({ namespace, name }, healthy.length);
    // While an import shares the cluster with old etcd members, the present voters count as the
    // wanted number. An import may wait for days, and no member is missing meanwhile.
    const voters = (status.members ?? []).filter((member) => !member.learner);
    this.#wanted.set(
      { namespace, name },
      sharesMembersWithEtcd({ status }) ? voters.length : spec.replicas,
    );
    this.#hibernated.set({ namespace, name }, Number(isHibernated({ status })));
    this.#closed.set({ namespace, name }, Number(isClosed({ status })));
    this.#superseded.set(
      { namespace, name },
      Number(conditions.some((it) => it.type === "Superseded")),
    );
    const free = (status.members ?? []).flatMap((member) => member.diskFreeBytes ?? []);
    const setIfKnown = (gauge: Gauge<Cluster>, value = Number.NaN): void => {
      if (Number.isFinite(value)) gauge.set({ namespace, name }, value);
      else gauge.remove({ namespace, name });
    };
    setIfKnown(this.#free, Math.min(...free));
    const { lagSeconds, replayedTime = "", provenTime = "" } = status.standby ?? {};
    this.#standby.set({ namespace, name }, Number(status.standby !== undefined));
    setIfKnown(this.#standbyLag, lagSeconds);
    setIfKnown(this.#standbyReplayed, Date.parse(replayedTime) / 1000);
    setIfKnown(this.#standbyProven, Date.parse(provenTime) / 1000);
    this.#removeShown(namespace, name);
    const shown = [
      ...conditions.map(
        ({ type, status: conditionStatus, reason }): Series => [
          this.#condition,
          { namespace, name, type, status: conditionStatus, reason },
        ],
      ),
      ...(status.problems ?? []).map(
        (problem): Series => [
          this.#problem,
          {
            namespace,
            name,
            reason: problem.reason,
            severity: problem.severity,
            condition: conditionFor(problem),
          },
        ],
      ),
    ];
    for (const [gauge, labels] of shown) gauge.set(labels, 1);
    this.#shown.set(`${namespace}/${name}`, shown);
  }

  /** Removes all metrics of a cluster. */
  forget(namespace: string, name: string): void {
    for (const gauge of [
      this.#available,
      this.#healthy,
      this.#wanted,
      this.#hibernated,
      this.#closed,
      this.#superseded,
      this.#free,
      this.#standby,
      this.#standbyLag,
      this.#standbyReplayed,
      this.#standbyProven,
    ]) {
      gauge.remove({ namespace, name });
    }
    this.#removeShown(namespace, name);
  }

  #removeShown(namespace: string, name: string): void {
    const key = `${namespace}/${name}`;
    for (const [gauge, labels] of this.#shown.get(key) ?? []) gauge.remove(labels);
    this.#shown.delete(key);
  }
}
