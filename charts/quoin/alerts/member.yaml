# Alerts of members, from their own metrics (metrics.podMonitor). `runbook` is a page of docs/runbooks.
- name: quoin-member
  rules:
    - alert: QuoinNoLeader
      # A failed scrape counts as a member without a leader, so this also fires if all members are down.
      # While the operator reports the cluster, QuoinClusterUnavailable fires instead.
      expr: |-
        max by (namespace, quoin_dev_cluster) (etcd_server_has_leader{quoin_dev_cluster!=""} or up{quoin_dev_cluster!=""} == 0) == 0
          unless on (namespace, quoin_dev_cluster) label_replace(quoin_cluster_available, "quoin_dev_cluster", "$1", "name", "(.*)")
          unless min by (namespace, quoin_dev_cluster) (quoin_server_closed) == 1
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: No member of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} reports a leader.
        description: Without a leader, the cluster accepts no writes. A majority of its members is down or cut off, or Prometheus reaches none of them.
        runbook: no-leader.md
    - alert: QuoinMemberDown
      # While the operator reports the cluster, its alerts tell a failure from a planned restart.
      expr: |-
        max by (namespace, quoin_dev_cluster, pod) (up{quoin_dev_cluster!=""}) == 0
          unless on (namespace, quoin_dev_cluster) label_replace(quoin_cluster_available, "quoin_dev_cluster", "$1", "name", "(.*)")
          unless on (namespace, quoin_dev_cluster) min by (namespace, quoin_dev_cluster) (quoin_server_closed) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The member {{ $labels.pod }} of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} does not answer Prometheus.
        description: If another member fails, the cluster may lose its quorum.
        runbook: member-down.md
    - alert: QuoinDatabaseNearQuota
      expr: etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: The data of {{ $labels.namespace }}/{{ $labels.pod }} fills {{ $value | humanizePercentage }} of its quota.
        description: At 100 % the cluster rejects writes until space is freed. The dashboard's row Top clients shows who writes. So does kubectl quoin top --sort=growth, which also shows the user behind an opaque label.
        runbook: database-near-quota.md
    - alert: QuoinPrefixNearQuota
      # Every member reports the same prefixes.
      expr: max by (namespace, quoin_dev_cluster, prefix, resource) (quoin_prefix_quota_used / quoin_prefix_quota_limit) > 0.8
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The prefix {{ $labels.prefix }} of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} fills {{ $value | humanizePercentage }} of its quota of {{ $labels.resource }}.
        description: At 100 % writes that add to this prefix are refused, unless the quota only reports. Other prefixes are not affected. With authentication, this alert has an opaque label in place of the prefix. The command quota list shows the prefix of each label. Run it as kubectl quoin quota list.
        runbook: prefix-near-quota.md
    - alert: QuoinMemoryNearLimit
      # The budget is 0 for a member without a memory limit.
      expr: quoin_state_memory_bytes / (quoin_state_memory_budget_bytes > 0) > 0.8
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The keys and leases of {{ $labels.namespace }}/{{ $labels.pod }} fill {{ $value | humanizePercentage }} of their memory.
        description: When a majority of the members reach 100 %, the cluster raises the alarm NOSPACE and rejects writes.
        runbook: memory-near-limit.md
    - alert: QuoinMemberSick
      # Without the cause, which may change while the member stays sick.
      expr: max by (namespace, pod) (quoin_member_sick) == 1
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: The member {{ $labels.namespace }}/{{ $labels.pod }} is sick.
        description: Its disk hangs or is slow, or it applies writes late. kubectl quoin status shows the cause.
        runbook: member-sick.md
    - alert: QuoinDiskSlow
      expr: histogram_quantile(0.99, sum by (namespace, pod, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.5
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: The disk of {{ $labels.namespace }}/{{ $labels.pod }} takes {{ $value | humanizeDuration }} to make a write durable.
        description: A slow disk delays writes and can cause leader elections. The dashboard's row Top clients shows whether one client loads it. So does kubectl quoin top.
        runbook: disk-slow.md
    - alert: QuoinLeaderChangesOften
      # increase() extrapolates, and could count a rolling restart as four changes.
      expr: |-
        max by (namespace, quoin_dev_cluster) (
          changes(etcd_server_leader_changes_seen_total{quoin_dev_cluster!=""}[15m])
            - resets(etcd_server_leader_changes_seen_total{quoin_dev_cluster!=""}[15m])
        ) >= 4
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: EtcdCluster {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} has changed its leader {{ $value }} times in 15 minutes.
        description: Requests wait or fail during each election. Common causes are a slow disk, too little CPU, and a noisy client. kubectl quoin top shows the clients.
        runbook: leader-changes-often.md
