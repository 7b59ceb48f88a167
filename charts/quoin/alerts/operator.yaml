# Alerts of the operator itself. `runbook` is a page of docs/runbooks.
- name: quoin-operator
  rules:
    - alert: QuoinOperatorNotLeading
      expr: (max(quoin_operator_leader) or vector(0)) < 1
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: No Quoin operator is active.
        description: Clusters keep serving, but lost members are not replaced and spec changes are not applied.
        runbook: operator-not-leading.md
    - alert: QuoinOperatorFailing
      expr: sum(rate(quoin_operator_passes_total{result="error"}[15m])) / sum(rate(quoin_operator_passes_total[15m])) > 0.5
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: More than half of the Quoin operator's reconciles fail.
        description: The operator's log shows the errors. Common causes are a missing permission and an overloaded API server.
        runbook: operator-failing.md
