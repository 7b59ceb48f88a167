// The dashboard of one installation of the operator, and of all clusters that it serves.

import {
  colours,
  type Dashboard,
  graph,
  quantile,
  rate,
  seenInRange,
  stat,
  states,
  table,
} from "./grafana.ts";

const of = (metric: string, ...matchers: string[]): string =>
  `${metric}{${['job="$job"', ...matchers].join(", ")}}`;

const byCluster = (series: string): string => `max by (namespace, name) (${series})`;
const available = byCluster(of("quoin_cluster_available"));
const awake = `(1 - ${byCluster(of("quoin_cluster_hibernated"))}) * (1 - ${byCluster(of("quoin_cluster_standby"))}) * (1 - ${byCluster(of("quoin_cluster_closed"))})`;
const zeroIsGood = colours("green", [1, "red"]);

const clusters = [
  [
    stat("Operator leads", "Without a leader, no cluster is repaired or changed.", {
      queries: { leads: `max(${of("quoin_operator_leader")})` },
      display: states(["No", "red"], ["Yes", "green"]),
    }),
    stat("Clusters", "The clusters that this operator serves.", {
      queries: { clusters: `count(${available})` },
    }),
    stat(
      "Unavailable",
      "Clusters in which no quorum answers, without standbys and hibernated or closed ones.",
      {
        queries: { unavailable: `sum((1 - ${available}) * ${awake})` },
        display: zeroIsGood,
      },
    ),
    stat("Schedules not ready", "Backup schedules whose condition BackupReady is not True.", {
      queries: { schedules: `sum(${of("quoin_backup_ready")} == bool 0)` },
      display: zeroIsGood,
    }),
  ],
  [
    table(
      "Condition Ready",
      "The reason says what a cluster waits for.",
      "namespace, name, status, reason",
      // A source that waits for its standby has no Ready, and Reconciling has the same reason.
      `${of("quoin_cluster_condition", 'type="Ready"')} or on (namespace, name) ${of("quoin_cluster_condition", 'type="Reconciling"')}`,
    ),
    graph("Missing members", "Wanted members less healthy members.", {
      queries: {
        "{{namespace}}/{{name}}": `${byCluster(of("quoin_cluster_wanted_members"))} * ${awake} - ${byCluster(of("quoin_cluster_healthy_members"))}`,
      },
    }),
    graph("Backup age", "Of each cluster's newest verified backup, or of its archive.", {
      unit: "s",
      queries: {
        "{{namespace}}/{{cluster}}": `min by (namespace, cluster) (${of("quoin_backup_age_seconds")})`,
      },
    }),
  ],
];

const reconcileSeconds = of("quoin_operator_pass_duration_seconds_bucket");

const reconciles = [
  [
    graph("Reconciles", "A reconcile takes a step, waits, stops at a problem, or fails.", {
      unit: "ops",
      queries: { "{{result}}": rate(of("quoin_operator_passes_total"), "result") },
    }),
    graph("Steps", "The changes that the operator makes. An idle operator makes none.", {
      unit: "ops",
      queries: { "{{kind}} {{result}}": rate(of("quoin_operator_steps_total"), "kind, result") },
    }),
    graph("Duration of a reconcile", "A reconcile is cut off after 30 seconds.", {
      unit: "s",
      queries: {
        median: quantile(0.5, reconcileSeconds),
        "99th percentile": quantile(0.99, reconcileSeconds),
      },
    }),
    graph("Queue", "Objects that wait for a reconcile. If they never reach 0, raise workers.", {
      queries: {
        waiting: `max(${of("quoin_operator_queue_depth")} and on (instance) ${of("quoin_operator_leader")} == 1)`,
      },
    }),
  ],
];

const processes = [
  [
    graph("Silence of watches", "After 5 minutes without data, the liveness probe fails.", {
      unit: "s",
      queries: {
        "{{resource}}": `max by (resource) (${of("quoin_operator_watch_silent_seconds")})`,
      },
    }),
    graph("CPU", "Cores in use.", {
      queries: { "{{pod}}": rate(of("process_cpu_seconds_total"), "pod") },
    }),
    graph("Memory", "Resident memory. Compare it with the container's limit.", {
      unit: "bytes",
      queries: { "{{pod}}": `max by (pod) (${of("process_resident_memory_bytes")})` },
    }),
  ],
];

export const operatorDashboard: Dashboard = {
  uid: "quoin-operator",
  title: "Quoin / Operator",
  variables: [{ name: "job", label: "job", query: seenInRange("quoin_operator_leader") }],
  rows: { Clusters: clusters, Reconciling: reconciles, Processes: processes },
};
