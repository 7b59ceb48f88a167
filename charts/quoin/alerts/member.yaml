# Alerts of members, from their own metrics (metrics.podMonitor). `runbook` is a page of docs/runbooks.
- name: quoin-member
  rules:
    - alert: QuoinDatabaseNearQuota
      expr: etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: The data of {{ $labels.namespace }}/{{ $labels.pod }} fills {{ $value | humanizePercentage }} of its quota.
        description: At 100 % the cluster rejects writes until space is freed. The dashboard's row Top clients and kubectl quoin top --sort=growth show who writes.
        runbook: database-near-quota.md
    - alert: QuoinPrefixNearQuota
      # Every member reports the same prefixes.
      expr: max by (namespace, quoin_dev_cluster, prefix, resource) (quoin_prefix_quota_used / quoin_prefix_quota_limit) > 0.8
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The prefix {{ $labels.prefix }} of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} fills {{ $value | humanizePercentage }} of its quota of {{ $labels.resource }}.
        description: At 100 % writes that add to this prefix are refused, unless the quota only reports. Other prefixes are not affected.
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
        description: A slow disk delays writes and can cause leader elections. The dashboard's row Top clients and kubectl quoin top show whether one client loads it.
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
        description: Requests wait or fail during each election. Common causes are a slow disk, too little CPU, and a client that kubectl quoin top shows.
        runbook: leader-changes-often.md
