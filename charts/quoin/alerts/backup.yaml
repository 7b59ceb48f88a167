# Alerts of backups. `runbook` is a page of docs/runbooks; templates/monitoring.yaml makes a URL of it.
- name: quoin-backup
  rules:
    - alert: QuoinBackupTooOld
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_age_seconds)
          > max by (namespace, cluster, schedule) (quoin_backup_rpo_seconds)
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: The newest verified backup of {{ $labels.namespace }}/{{ $labels.cluster }} (schedule {{ $labels.schedule }}) is {{ $value | humanizeDuration }} old, which exceeds rpoSeconds.
        description: If the cluster were lost now, all writes since that backup would be lost. Earlier backups can still be restored.
        runbook: rpo-exceeded.md
    - alert: QuoinBackupNotReady
      expr: |-
        max by (namespace, cluster, schedule) (quoin_backup_ready) == 0
          unless on (namespace, cluster) label_replace(quoin_cluster_hibernated == 1, "cluster", "$1", "name", "(.*)")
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
