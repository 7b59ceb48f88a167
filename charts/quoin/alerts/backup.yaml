# Alerts of backups. `runbook` is a page of docs/runbooks; templates/monitoring.yaml makes a URL of it.
- name: quoin-backup
  rules:
    - alert: QuoinBackupTooOld
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_age_seconds)
          > max by (namespace, cluster, schedule) (quoin_backup_rpo_seconds)
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_standby == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_closed == 1, "cluster", "$1", "name", "(.*)")
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: The newest restorable state of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) is {{ $value | humanizeDuration }} old, which exceeds rpoSeconds.
        description: If the cluster were lost now, all later writes would be lost. That state and earlier backups can still be restored.
        runbook: rpo-exceeded.md
    - alert: QuoinBackupNotReady
      # A stopped archive ends BackupReady too, and has its own alerts.
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_ready) == 0
          unless on (namespace, cluster, schedule) quoin_backup_archive_up == 0
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_standby == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_closed == 1, "cluster", "$1", "name", "(.*)")
      for: 1h
      labels: {severity: warning}
      annotations:
        summary: Schedule {{ $labels.schedule }} of {{ $labels.namespace }}/{{ $labels.cluster }} has had BackupReady=False for an hour.
        description: kubectl get etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} -o wide shows the reason.
        runbook: never-backed-up.md
    - alert: QuoinBackupFailing
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_consecutive_failures) >= 2
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_standby == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_closed == 1, "cluster", "$1", "name", "(.*)")
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: The last {{ $value }} backups of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) failed.
        description: kubectl get etcdbackup -n {{ $labels.namespace }} -l quoin.dev/backup-schedule={{ $labels.schedule }} -o wide shows the reason.
        runbook: last-backup-failed.md
    - alert: QuoinBackupDamaged
      expr: max by (namespace, cluster, schedule) (quoin_backup_damaged) > 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: A check found damaged backups of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}), {{ $value }} in all.
        description: They cannot be restored. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} names them in condition BackupsIntact.
        runbook: backup-damaged.md
    - alert: QuoinBackupCheckFailing
      expr: max by (namespace, cluster, schedule) (quoin_backup_check_failing) == 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: The stored backups of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) cannot be checked.
        description: Damage would go unnoticed. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} shows the reason in condition BackupsIntact.
        runbook: check-failed.md
    - alert: QuoinBackupCopyFailing
      expr: max by (namespace, cluster, schedule) (quoin_backup_copy_consecutive_failures) > 0
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: The backups of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) do not reach their second storage.
        description: The first storage is not affected. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} shows the reason in condition Copied.
        runbook: copy-failed.md
    - alert: QuoinArchiveBehind
      # quoin_backup_archive_up is absent while the archiver is meant to rest.
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_archive_lag_seconds)
          > max by (namespace, cluster, schedule) (quoin_backup_archive_interval_seconds) + 60
          and on (namespace, cluster, schedule) quoin_backup_archive_up
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_standby == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_closed == 1, "cluster", "$1", "name", "(.*)")
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The archive of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) is {{ $value | humanizeDuration }} behind.
        description: If the cluster were lost now, the writes of that time would be lost. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} shows the reason in condition Archiving.
        runbook: archive-stopped.md
    - alert: QuoinArchiveStopped
      # This covers what QuoinArchiveBehind does not, such as an archiver that has never run.
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_archive_up) == 0
          unless max by (namespace, cluster, schedule) (quoin_backup_archive_lag_seconds)
          > max by (namespace, cluster, schedule) (quoin_backup_archive_interval_seconds) + 60
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_standby == 1, "cluster", "$1", "name", "(.*)")
          unless on (namespace, cluster) label_replace(quoin_cluster_closed == 1, "cluster", "$1", "name", "(.*)")
      for: 30m
      labels: {severity: warning}
      annotations:
        summary: The log of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) is not archived as specified.
        description: kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} shows the reason in condition Archiving.
        runbook: archive-stopped.md
    - alert: QuoinArchiveGap
      # A gap after a lag cannot be repaired, so it fires for an hour. A missing object may be brought back.
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_archive_missing_gaps) > 0
          or time() - max by (namespace, cluster, schedule) (quoin_backup_archive_last_gap_timestamp_seconds) < 3600
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: The archive of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) has a gap.
        description: A time in the gap cannot be restored. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} lists the gaps.
        runbook: archive-gap.md
    - alert: QuoinArchiveProofFailed
      expr: max by (namespace, cluster, schedule) (quoin_backup_archive_proof_failed) == 1
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: A replay of the archive of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) did not give the next backup's data.
        description: A restore to a time before that backup may fail or be wrong. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} shows the proof's problem.
        runbook: proof-failed.md
    - alert: QuoinArchiveUpkeepFailing
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_archive_upkeep_failing) == 1
          and on (namespace, cluster, schedule) quoin_backup_archive_up
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
      for: 30m
      labels: {severity: warning}
      annotations:
        summary: The archive of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) needs attention.
        description: The log is still archived, but its upkeep fails, clocks disagree, or a second cluster archives under the same name. kubectl describe etcdbackupschedule -n {{ $labels.namespace }} {{ $labels.schedule }} shows the cause.
        runbook: archive-upkeep.md
