// The dashboards of one cluster. One reads the metrics of the members and of the operator. The other
// is for clusters without Kubernetes, and has only the members' panels.

import {
  colours,
  type Dashboard,
  graph,
  quantile,
  rate,
  seenInRange,
  stat,
  table,
} from "./grafana.ts";
import { healthOfMembers, healthWithOperator } from "./health.ts";
import { backup, member, status } from "./selectors.ts";

const each = (metric: string): string => `max by (pod) (${member(metric)})`;
const eachRate = (metric: string): string => rate(member(metric), "pod");
const eachP99 = (metric: string): string => quantile(0.99, member(`${metric}_bucket`), "pod");
const bySchedule = (metric: string): string => `max by (schedule) (${backup(metric)})`;

const serverErrors = "Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded";

const leaderChanges = stat(
  "Leader changes",
  "In the last hour. A rolling restart causes at least one.",
  {
    queries: {
      changes: `round(max(increase(${member("etcd_server_leader_changes_seen_total")}[1h])))`,
    },
  },
);

const quotaUsed = stat("Quota used", "Of the fullest member. At 100 % the cluster refuses puts.", {
  unit: "percentunit",
  queries: {
    used: `max(${member("etcd_mvcc_db_total_size_in_bytes")} / ${member("etcd_server_quota_backend_bytes")})`,
  },
  display: colours("green", [0.8, "orange"], [0.95, "red"]),
});

const versions = table(
  "Versions",
  "Quoin's version on each member.",
  "pod, version",
  member("quoin_version"),
);

const overview = [
  healthWithOperator,
  [
    stat(
      "Healthy members",
      "As the operator counts them, and the members that the spec asks for.",
      {
        queries: {
          healthy: `max(${status("quoin_cluster_healthy_members")})`,
          wanted: `max(${status("quoin_cluster_wanted_members")})`,
        },
      },
    ),
    leaderChanges,
    quotaUsed,
    stat("Free on volume", "Of the fullest volume.", {
      unit: "bytes",
      queries: { free: `min(${status("quoin_cluster_volume_free_bytes")})` },
    }),
  ],
  [
    table(
      "Conditions",
      "The runbooks have a page for each reason of Degraded.",
      "type, status, reason",
      status("quoin_cluster_condition"),
    ),
    versions,
  ],
];

const requests = [
  [
    graph("Calls", "Unary gRPC calls to all members. Idle methods are hidden.", {
      unit: "reqps",
      queries: {
        "{{grpc_method}}": `${rate(member("grpc_server_started_total", 'grpc_type="unary"'), "grpc_method")} > 0`,
      },
    }),
    graph("Failed calls", "gRPC calls that ended with an error of the server.", {
      unit: "reqps",
      queries: {
        "{{grpc_code}}": rate(
          member("grpc_server_handled_total", `grpc_code=~"${serverErrors}"`),
          "grpc_code",
        ),
      },
    }),
    graph("Latency, 99th percentile", "From a request to its answer, inside the member.", {
      unit: "s",
      queries: {
        "{{type}}": quantile(0.99, member("etcd_server_request_duration_seconds_bucket"), "type"),
      },
    }),
  ],
  [
    graph("Client traffic", "gRPC bytes to and from clients.", {
      unit: "Bps",
      queries: {
        "{{pod}} in": eachRate("etcd_network_client_grpc_received_bytes_total"),
        "{{pod}} out": eachRate("etcd_network_client_grpc_sent_bytes_total"),
      },
    }),
    graph("Watchers", "A slow watcher is behind the current revision.", {
      queries: {
        all: `sum(${member("etcd_debugging_mvcc_watcher_total")})`,
        slow: `sum(${member("etcd_debugging_mvcc_slow_watcher_total")})`,
      },
    }),
    graph("Leases", "Leases that are granted and that expire.", {
      unit: "ops",
      queries: {
        granted: `max(${eachRate("etcd_debugging_lease_granted_total")})`,
        expired: `sum(${eachRate("etcd_debugging_server_lease_expired_total")})`,
      },
    }),
  ],
];

/** Each member has series for its ten heaviest clients, and one for the others. */
const byClient = (name: string): Record<string, string> => ({
  "{{client}}": `sum by (client) (${member(`quoin_top_client_${name}`)})`,
});

const clientGraph: typeof graph = (title, description, options) =>
  graph(
    title,
    `${description} quoin top --client=LABEL shows the user behind an opaque label.`,
    options,
  );

const topClients = [
  [
    clientGraph("Time by client", "100 % is one member's main thread.", {
      unit: "percentunit",
      queries: byClient("busy_ratio"),
    }),
    clientGraph("Requests by client", "A client is a user, or else a host.", {
      unit: "reqps",
      queries: byClient("requests_per_second"),
    }),
    clientGraph("Traffic by client", "Bytes of requests and responses.", {
      unit: "Bps",
      queries: byClient("bytes_per_second"),
    }),
  ],
  [
    clientGraph(
      "Growth by client",
      "Bytes added to the quota's count. Compaction is not subtracted.",
      {
        unit: "Bps",
        queries: byClient("growth_bytes_per_second"),
      },
    ),
    clientGraph("Keys by client", "Keys that are scanned, read or written in a second.", {
      queries: byClient("keys_per_second"),
    }),
    clientGraph("Watchers by client", "Open watchers.", { queries: byClient("watchers") }),
    clientGraph("Requests over a cap", "Also those of a cap that only reports.", {
      unit: "reqps",
      queries: byClient("over_cap_per_second"),
    }),
  ],
];

const raft = [
  [
    graph("Proposals", "Log entries that are committed, and proposals that fail.", {
      unit: "ops",
      queries: {
        committed: `max(${eachRate("etcd_server_proposals_committed_total")})`,
        failed: `sum(${eachRate("etcd_server_proposals_failed_total")})`,
      },
    }),
    graph("Backlog", "Entries that a member has committed but not applied.", {
      queries: {
        "{{pod}}": `${each("etcd_server_proposals_committed_total")} - ${each("etcd_server_proposals_applied_total")}`,
      },
    }),
    graph("Peer round trip, 99th percentile", "A cluster of one member has no data here.", {
      unit: "s",
      queries: { "{{pod}}": eachP99("etcd_network_peer_round_trip_time_seconds") },
    }),
    graph("Peer traffic", "Bytes sent to other members.", {
      unit: "Bps",
      queries: { "{{pod}}": eachRate("etcd_network_peer_sent_bytes_total") },
    }),
  ],
];

const storage = [
  [
    graph("WAL fsync, 99th percentile", "Every write waits for this on a quorum of members.", {
      unit: "s",
      queries: { "{{pod}}": eachP99("etcd_disk_wal_fsync_duration_seconds") },
    }),
    graph(
      "Sick members",
      "1 while a member is sick, and while it sends its clients to the others.",
      {
        queries: {
          "{{pod}} sick": `max by (pod) (${member("quoin_member_sick")})`,
          "{{pod}} out": each("quoin_member_out"),
        },
      },
    ),
    graph("Data", "The logical size counts against the quota. The size on disk does not.", {
      unit: "bytes",
      queries: {
        "{{pod}} logical": each("etcd_mvcc_db_total_size_in_bytes"),
        "{{pod}} on disk": each("quoin_engine_disk_bytes"),
        quota: `min(${member("etcd_server_quota_backend_bytes")})`,
      },
    }),
    graph("Keys and revisions", "If the kept revisions only grow, turn on compaction.", {
      queries: {
        keys: `max(${member("etcd_debugging_mvcc_keys_total")})`,
        "kept revisions": `max(${member("etcd_debugging_mvcc_current_revision")} - ${member("etcd_debugging_mvcc_compact_revision")})`,
      },
    }),
  ],
  [
    graph(
      "Quotas by prefix",
      "The ten fullest limits. Empty without such quotas. quoin quota list shows the prefix behind an opaque label.",
      {
        unit: "percentunit",
        queries: {
          "{{prefix}} {{resource}}": `topk(10, max by (prefix, resource) (${member("quoin_prefix_quota_used")} / ${member("quoin_prefix_quota_limit")}))`,
        },
      },
    ),
    graph("Writes over a prefix's quota", "Per second. A quota that only reports refuses none.", {
      queries: {
        "{{action}}": `max by (action) (${rate(member("quoin_prefix_quota_exceeded_total"), "pod, action")})`,
      },
    }),
  ],
];

const processes = [
  [
    graph("CPU", "Cores in use. One event loop serves all requests of a member.", {
      queries: { "{{pod}}": eachRate("process_cpu_seconds_total") },
    }),
    graph("Memory", "Resident memory. Compare it with the container's limit.", {
      unit: "bytes",
      queries: { "{{pod}}": each("process_resident_memory_bytes") },
    }),
    graph("Memory of keys and leases", "The budget is 0 without a memory limit.", {
      unit: "bytes",
      queries: {
        "{{pod}}": each("quoin_state_memory_bytes"),
        budget: `min(${member("quoin_state_memory_budget_bytes")})`,
      },
    }),
    graph("Longest turn", "A long turn of the event loop delays all requests and heartbeats.", {
      unit: "s",
      queries: { "{{work}}": `max by (work) (${member("quoin_event_loop_longest_turn_seconds")})` },
    }),
  ],
];

const backups = [
  [
    graph("Age", "Of each schedule's newest verified backup, and its rpoSeconds.", {
      unit: "s",
      queries: {
        "{{schedule}} age": bySchedule("quoin_backup_age_seconds"),
        "{{schedule}} limit": bySchedule("quoin_backup_rpo_seconds"),
      },
    }),
    graph("Size", "Stored bytes of the newest backup.", {
      unit: "bytes",
      queries: { "{{schedule}} size": bySchedule("quoin_backup_size_bytes") },
    }),
    graph("Duration", "Of the newest backup, including its verification.", {
      unit: "s",
      queries: { "{{schedule}} duration": bySchedule("quoin_backup_duration_seconds") },
    }),
    graph("Failures in a row", "Since the last success, and the damaged backups in the storage.", {
      queries: {
        "{{schedule}}": bySchedule("quoin_backup_consecutive_failures"),
        "{{schedule}} copy": bySchedule("quoin_backup_copy_consecutive_failures"),
        "{{schedule}} damaged": bySchedule("quoin_backup_damaged"),
      },
    }),
  ],
];

const ofArchive = (name: string): string => bySchedule(`quoin_backup_archive_${name}`);

const archive = [
  [
    stat("First restorable time", "The oldest time that a restore accepts.", {
      unit: "dateTimeAsIso",
      queries: { "{{schedule}}": `1000 * ${ofArchive("first_restorable_timestamp_seconds")}` },
    }),
    stat("Last restorable time", "On an idle cluster it moves only every few minutes.", {
      unit: "dateTimeAsIso",
      queries: { "{{schedule}}": `1000 * ${ofArchive("last_restorable_timestamp_seconds")}` },
    }),
    stat("Gaps", "Times between those two that cannot be restored. A restore leaves one too.", {
      queries: { "{{schedule}}": ofArchive("gaps") },
      display: colours("green", [1, "orange"]),
    }),
    stat("Proven until", "Up to this time, a replay has given the data of a later backup.", {
      unit: "dateTimeAsIso",
      queries: { "{{schedule}}": `1000 * ${ofArchive("proven_timestamp_seconds")}` },
    }),
  ],
  [
    graph("Archive lag", "If the cluster were lost, the writes of this time would be lost.", {
      unit: "s",
      queries: { "{{schedule}}": ofArchive("lag_seconds") },
    }),
    graph("Restore time", "How long the newest proof took to load its base and replay the log.", {
      unit: "s",
      queries: { "{{schedule}}": ofArchive("restore_seconds") },
    }),
    graph("Standby lag", "How far this cluster, if it is a standby, is behind its source.", {
      unit: "s",
      queries: { lag: `max(${status("quoin_cluster_standby_lag_seconds")})` },
    }),
  ],
];

const memberRows = {
  Requests: requests,
  "Top clients": topClients,
  Raft: raft,
  Storage: storage,
  Processes: processes,
};

/** The clusters that have a member, or that the operator reports. Either source may be all there is. */
const clusters = (matcher: string): string =>
  [
    seenInRange(`up{${matcher}, quoin_dev_cluster!=""}`),
    `label_replace(${seenInRange(`quoin_cluster_available{${matcher}}`)}, "quoin_dev_cluster", "$1", "name", "(.*)")`,
  ].join(" or ");

const variables = [
  { name: "namespace", label: "namespace", query: clusters('namespace!=""') },
  { name: "cluster", label: "quoin_dev_cluster", query: clusters('namespace="$namespace"') },
];

export const clusterDashboard: Dashboard = {
  uid: "quoin-cluster",
  title: "Quoin / Cluster",
  variables,
  rows: { Overview: overview, ...memberRows, Backups: backups, "Continuous backup": archive },
};

export const membersDashboard: Dashboard = {
  uid: "quoin-members",
  title: "Quoin / Members",
  variables,
  rows: { Overview: [healthOfMembers, [leaderChanges, quotaUsed, versions]], ...memberRows },
};
