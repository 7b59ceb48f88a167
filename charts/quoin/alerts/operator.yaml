# Alerts of the operator itself. `runbook` is a page of docs/runbooks.
- name: quoin-operator
  rules:
    - alert: QuoinOperatorNotLeading
      expr: (max(quoin_operator_leader) or vector(0)) < 1
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: No Quoin operator is active.
        description: Lost members are not replaced, and spec changes are not applied. The operator's alerts of clusters and backups are silent, so this does not show whether the clusters serve.
        runbook: operator-not-leading.md
    - alert: QuoinOperatorFailing
      expr: sum(rate(quoin_operator_passes_total{result="error"}[15m])) / sum(rate(quoin_operator_passes_total[15m])) > 0.5
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: More than half of the Quoin operator's reconciles fail.
        description: The operator's log shows the errors. Common causes are a missing permission and an overloaded API server.
        runbook: operator-failing.md
