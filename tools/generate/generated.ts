import { apiPages } from "./api-page.ts";
import { backupPage, backupPagePath } from "./backup-page.ts";
import { clusterDashboard, membersDashboard } from "./dashboards/cluster.ts";
import { dashboardJson } from "./dashboards/grafana.ts";
import { operatorDashboard } from "./dashboards/operator.ts";
import { flagsPage } from "./flags-page.ts";
import { memberRules } from "./member-rules.ts";
import { metricsPage } from "./metrics-page.ts";
import { productionPage, productionPagePath } from "./production-page.ts";
import { definitionTexts, readDefinitions } from "./read-crds.ts";
import { allFieldsFile, resourceTypes } from "./resource-types.ts";
import { readTypeHints } from "./type-hints.ts";
import { valuesSchema } from "./values-schema.ts";
import { versionedFiles } from "./versioned.ts";

/** Where charts/quoin has the definitions that it installs. */
export const chartFolder = "charts/quoin/crd-files";

/** Path, from the root, and text of each. */
export function generatedFiles(): Record<string, string> {
  const definitions = readDefinitions();
  return {
    "docs/flags.md": flagsPage(),
    "docs/metrics.md": metricsPage(),
    [backupPagePath]: backupPage(),
    [productionPagePath]: productionPage(),
    ...apiPages(definitions),
    "charts/etcd-cluster/values.schema.json": valuesSchema(definitions),
    "charts/quoin/dashboards/quoin-cluster.json": dashboardJson(clusterDashboard),
    "charts/quoin/dashboards/quoin-operator.json": dashboardJson(operatorDashboard),
    "manifests/standalone/quoin-members.json": dashboardJson(membersDashboard),
    "manifests/standalone/quoin-rules.yaml": memberRules(),
    ...resourceTypes(definitions, readTypeHints()),
    "src/operator/types/generated/fields.ts": allFieldsFile(definitions),
    ...definitionFiles(),
    ...versionedFiles(),
  };
}

/**
 * The chart has its own copy: Helm packs nothing from outside a chart's folder, and a symbolic link gets lost
 * where a checkout is copied or packed by other tools.
 */
function definitionFiles(): Record<string, string> {
  return Object.fromEntries(
    definitionTexts().flatMap(([file, text]) => [
      [`crds/${file}`, text],
      [`${chartFolder}/${file}`, text],
    ]),
  );
}
