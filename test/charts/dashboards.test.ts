// Tests how the chart ships the dashboards. e2e/monitoring.e2e.ts runs their queries.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { render, noHelm as skip, template } from "./helm.ts";

test("the ConfigMap holds the dashboards as they are, with the sidecar's label", {
  skip,
}, async () => {
  const objects = await render("quoin", { metrics: { dashboards: { enabled: true } } });
  const map = objects.get("ConfigMap r-quoin-operator-dashboards");
  assert.equal(map?.metadata.labels?.["grafana_dashboard"], "1");
  const { data = {} } = map as { data?: Record<string, string> };
  assert.deepEqual(Object.keys(data), ["quoin-cluster.json", "quoin-operator.json"]);
  for (const [name, text] of Object.entries(data)) {
    const file = readFileSync(join(root, "charts/quoin/dashboards", name), "utf8");
    assert.deepEqual(JSON.parse(text), JSON.parse(file));
  }
});

test("the dashboards can have another namespace and another label", { skip }, async () => {
  const dashboards = { enabled: true, namespace: "grafana", labels: { board: "yes" } };
  const objects = await render("quoin", { metrics: { dashboards } });
  const labels = objects.get("ConfigMap grafana/r-quoin-operator-dashboards")?.metadata.labels;
  assert.deepEqual([labels?.["board"], labels?.["grafana_dashboard"]], ["yes", undefined]);
  const refused = await template("quoin", { metrics: { dashboards: { namespace: "A b" } } });
  assert.match(refused.errors, /dashboards\/namespace/);
});

test("without the new values there is no ConfigMap, and members keep their labels", {
  skip,
}, async () => {
  const metrics = { dashboards: null, podMonitor: { enabled: true, etcdMixin: null } };
  const objects = await render("quoin", { metrics });
  assert.ok(![...objects.keys()].some((key) => key.startsWith("ConfigMap")));
  const { spec } = objects.get("PodMonitor r-quoin-operator-members") ?? {};
  assert.deepEqual(spec.podTargetLabels, ["quoin.dev/cluster", "quoin.dev/member"]);
  assert.deepEqual(spec.podMetricsEndpoints, [{ port: "metrics", interval: "30s" }]);
});
