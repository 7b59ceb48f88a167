# Alerts of clusters, from the metrics of the leading operator. `runbook` is a page of docs/runbooks.
- name: quoin-cluster
  rules:
    - alert: QuoinClusterUnavailable
      expr: |-
        max by (namespace, name) (quoin_cluster_available) == 0
          unless on (namespace, name) quoin_cluster_hibernated == 1
          unless on (namespace, name) quoin_cluster_standby == 1
          unless on (namespace, name) quoin_cluster_closed == 1
      for: 3m
      labels: {severity: critical}
      annotations:
        summary: EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} is not accepting writes.
        description: kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} shows the members' state and what to do.
        runbook: quorum-lost.md
    - alert: QuoinClusterDegraded
      # The reason is also the name of the page: QuorumAtRisk is in quorum-at-risk.md.
      expr: |-
        max by (namespace, name, reason) (quoin_cluster_problem{condition="Degraded"}) == 1
          unless on (namespace, name) quoin_cluster_hibernated == 1
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} is degraded ({{ $labels.reason }}).
        description: kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} shows the details.
        runbook: '{{ reReplaceAll "([a-z])([A-Z])" "$1-$2" $labels.reason | toLower }}.md'
    - alert: QuoinClusterAtRisk
      expr: |-
        max by (namespace, name, reason) (quoin_cluster_problem{reason=~"QuorumAtRisk|TooManyLostVolumes|HashMismatch"} or quoin_cluster_problem{reason="EarlierDataFound", severity="Critical"}) == 1
          unless on (namespace, name) quoin_cluster_hibernated == 1
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} still serves but needs attention now ({{ $labels.reason }}).
        description: kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} shows the details.
        runbook: '{{ reReplaceAll "([a-z])([A-Z])" "$1-$2" $labels.reason | toLower }}.md'
    - alert: QuoinWritesRefused
      # A cluster that compacts for its quota may clear NOSPACE by itself after a minute.
      expr: |-
        max by (namespace, name) (quoin_cluster_problem{reason=~"Alarm|DatabaseNearQuota", severity="Critical"}) == 1
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} refuses writes, because of an alarm or a full quota.
        description: kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} shows the cause and what to do.
        runbook: alarm.md
    - alert: QuoinMembersMissing
      expr: |-
        max by (namespace, name) (quoin_cluster_healthy_members) < max by (namespace, name) (quoin_cluster_wanted_members)
          unless on (namespace, name) quoin_cluster_hibernated == 1
          unless on (namespace, name) quoin_cluster_standby == 1
      for: 20m
      labels: {severity: warning}
      annotations:
        summary: EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} has had only {{ $value }} healthy members for 20 minutes.
        description: If another member fails, the cluster may lose its quorum. Run kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }}
        runbook: member-unhealthy.md
    - alert: QuoinVolumeSpaceLow
      expr: |-
        max by (namespace, name) (quoin_cluster_condition{type="StorageReady", status="False", reason=~"VolumeFull|SpaceLow"}) == 1
          unless on (namespace, name) quoin_cluster_hibernated == 1
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: A volume of EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} is full or nearly full.
        description: Raise spec.storage.size. kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} names the members.
        runbook: space-low.md
    - alert: QuoinStandbyBehind
      # A standby whose pod does not run reports no lag. An idle source stores a segment every five minutes.
      expr: |-
        max by (namespace, name) (quoin_cluster_standby_lag_seconds) > 120
          or time() - max by (namespace, name) (quoin_cluster_standby_replayed_timestamp_seconds) > 900
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: The standby {{ $labels.namespace }}/{{ $labels.name }} is {{ $value | humanizeDuration }} behind its source.
        description: A promotion would take longer or lose writes. kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} shows the standby's state.
        runbook: standby-behind.md
    - alert: QuoinNobodyServes
      # QuoinClusterUnavailable leaves out closed clusters and standbys.
      expr: |-
        max by (namespace, name) (quoin_cluster_problem{reason="NobodyServes"}) == 1
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: A switchover of EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} has closed the source, and no successor serves.
        description: Run kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }}, and the same for the other side.
        runbook: nobody-serves.md
    - alert: QuoinClusterSuperseded
      # A cluster that is hibernated or closed takes no writes.
      expr: |-
        max by (namespace, name) (quoin_cluster_superseded) == 1
          unless on (namespace, name) quoin_cluster_hibernated == 1
          unless on (namespace, name) quoin_cluster_closed == 1
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: A standby of EtcdCluster {{ $labels.namespace }}/{{ $labels.name }} was promoted, and this cluster is still there.
        description: Its new writes are missing in the promoted cluster. kubectl quoin -n {{ $labels.namespace }} status {{ $labels.name }} names that cluster.
        runbook: superseded.md
    - alert: QuoinDefinitionOutdated
      expr: max by (definition) (quoin_cluster_definition_outdated) == 1
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: The definition {{ $labels.definition }} is missing or older than the operator, so the operator acts on nothing.
        description: Apply the crds/ of the operator's version. Do not edit Quoin's resources before that.
        runbook: definition-outdated.md
