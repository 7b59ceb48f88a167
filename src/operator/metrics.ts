/** The operator's Prometheus metrics. */
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from "prom-client";
import { type BackupMetrics, createBackupMetrics, forgetBackups } from "./backup/metrics.ts";
import { ClusterMetrics } from "./cluster/metrics.ts";
import { type DefinitionFacts, registerDefinitionMetric } from "./definitions/metric.ts";

export interface OperatorMetrics {
  readonly registry: Registry;
  /** Reconciles by how they ended: step, wait, stop, error. */
  readonly reconciles: Counter<"result">;
  readonly reconcileSeconds: Histogram;
  readonly steps: Counter<"kind" | "result">;
  readonly watchRestarts: Counter<"resource" | "reason">;
  readonly leader: Gauge;
  readonly foreignNamespaces: Gauge<"namespace" | "holder">;
  readonly cluster: ClusterMetrics;
  readonly backup: BackupMetrics;
  /** Removes the series of a cluster and of its manual backups. A schedule's stay with the schedule. */
  forgetCluster(namespace: string, name: string): void;
}

/** `queueDepth`, `watchSilence` (seconds by resource) and `wallMs` are read when scraped. */
export function createMetrics(
  queueDepth: () => number,
  watchSilence: () => ReadonlyMap<string, number>,
  wallMs: () => number,
  definitions: DefinitionFacts = { state: () => ({ kind: "Unchecked" }), clusters: () => [] },
): OperatorMetrics {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const registers = [registry];
  new Gauge({
    name: "quoin_operator_queue_depth",
    help: "Objects that wait for a reconcile.",
    registers,
    collect() {
      this.set(queueDepth());
    },
  });
  new Gauge({
    name: "quoin_operator_watch_silent_seconds",
    help: "Time since the API server last answered this watch.",
    labelNames: ["resource"],
    registers,
    collect() {
      for (const [resource, seconds] of watchSilence()) this.set({ resource }, seconds);
    },
  });
  const backup = createBackupMetrics(registry, wallMs);
  const cluster = new ClusterMetrics(registry);
  registerDefinitionMetric(registry, definitions);
  return {
    registry,
    backup,
    cluster,
    forgetCluster(namespace, name) {
      cluster.forget(namespace, name);
      forgetBackups(backup, { namespace, cluster: name, schedule: "" });
    },
    reconciles: new Counter({
      name: "quoin_operator_passes_total",
      help: "Reconciles by result.",
      labelNames: ["result"],
      registers,
    }),
    reconcileSeconds: new Histogram({
      name: "quoin_operator_pass_duration_seconds",
      help: "Duration of one reconcile: observe, plan, act.",
      buckets: [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30],
      registers,
    }),
    steps: new Counter({
      name: "quoin_operator_steps_total",
      help: "Steps taken by kind and result.",
      labelNames: ["kind", "result"],
      registers,
    }),
    watchRestarts: new Counter({
      name: "quoin_operator_watch_restarts_total",
      help: "Watches that ended early, by reason.",
      labelNames: ["resource", "reason"],
      registers,
    }),
    leader: new Gauge({
      name: "quoin_operator_leader",
      help: "1 while this process leads.",
      registers,
    }),
    foreignNamespaces: new Gauge({
      name: "quoin_operator_foreign_namespace",
      help: "1 for a watched namespace that another installation of the operator serves.",
      labelNames: ["namespace", "holder"],
      registers,
    }),
  };
}
