# Generated from charts/quoin/alerts/member.yaml by `npm run generate`. See docs/systemd.md#monitor.
groups:
  - name: quoin-member
    rules:
      - alert: QuoinNoLeader
        expr: |-
          max by (namespace, quoin_dev_cluster) (etcd_server_has_leader{quoin_dev_cluster!=""} or up{quoin_dev_cluster!=""} == 0) == 0
            unless on (namespace, quoin_dev_cluster) label_replace(quoin_cluster_available, "quoin_dev_cluster", "$1", "name", "(.*)")
            unless min by (namespace, quoin_dev_cluster) (quoin_server_closed) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No member of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} reports a leader.
          description: Without a leader, the cluster accepts no writes. A majority of its members is down or cut off, or Prometheus reaches none of them.
          runbook_url: docs/runbooks/no-leader.md
      - alert: QuoinMemberDown
        expr: |-
          max by (namespace, quoin_dev_cluster, pod) (up{quoin_dev_cluster!=""}) == 0
            unless on (namespace, quoin_dev_cluster) label_replace(quoin_cluster_available, "quoin_dev_cluster", "$1", "name", "(.*)")
            unless on (namespace, quoin_dev_cluster) min by (namespace, quoin_dev_cluster) (quoin_server_closed) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.pod }} of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} does not answer Prometheus.
          description: If another member fails, the cluster may lose its quorum.
          runbook_url: docs/runbooks/member-down.md
      - alert: QuoinDatabaseNearQuota
        expr: etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The data of {{ $labels.namespace }}/{{ $labels.pod }} fills {{ $value | humanizePercentage }} of its quota.
          description: At 100 % the cluster rejects writes until space is freed. The dashboard's row Top clients shows who writes.
          runbook_url: docs/runbooks/database-near-quota.md
      - alert: QuoinPrefixNearQuota
        expr: max by (namespace, quoin_dev_cluster, prefix, resource) (quoin_prefix_quota_used / quoin_prefix_quota_limit) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The prefix {{ $labels.prefix }} of {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} fills {{ $value | humanizePercentage }} of its quota of {{ $labels.resource }}.
          description: At 100 % writes that add to this prefix are refused, unless the quota only reports. Other prefixes are not affected. With authentication, this alert has an opaque label in place of the prefix. The command quota list shows the prefix of each label.
          runbook_url: docs/runbooks/prefix-near-quota.md
      - alert: QuoinMemoryNearLimit
        expr: quoin_state_memory_bytes / (quoin_state_memory_budget_bytes > 0) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The keys and leases of {{ $labels.namespace }}/{{ $labels.pod }} fill {{ $value | humanizePercentage }} of their memory.
          description: When a majority of the members reach 100 %, the cluster raises the alarm NOSPACE and rejects writes.
          runbook_url: docs/runbooks/memory-near-limit.md
      - alert: QuoinMemberSick
        expr: max by (namespace, pod) (quoin_member_sick) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.namespace }}/{{ $labels.pod }} is sick.
          description: Its disk hangs or is slow, or it applies writes late.
          runbook_url: docs/runbooks/member-sick.md
      - alert: QuoinDiskSlow
        expr: histogram_quantile(0.99, sum by (namespace, pod, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.namespace }}/{{ $labels.pod }} takes {{ $value | humanizeDuration }} to make a write durable.
          description: A slow disk delays writes and can cause leader elections. The dashboard's row Top clients shows whether one client loads it.
          runbook_url: docs/runbooks/disk-slow.md
      - alert: QuoinLeaderChangesOften
        expr: |-
          max by (namespace, quoin_dev_cluster) (
            changes(etcd_server_leader_changes_seen_total{quoin_dev_cluster!=""}[15m])
              - resets(etcd_server_leader_changes_seen_total{quoin_dev_cluster!=""}[15m])
          ) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.namespace }}/{{ $labels.quoin_dev_cluster }} has changed its leader {{ $value }} times in 15 minutes.
          description: Requests wait or fail during each election. Common causes are a slow disk, too little CPU, and a noisy client.
          runbook_url: docs/runbooks/leader-changes-often.md
