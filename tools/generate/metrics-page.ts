// Builds docs/metrics.md from the registries that the member and the operator serve.

import type { Registry } from "prom-client";
import { Metrics } from "../../src/api/index.ts";
import { createMetrics } from "../../src/operator/metrics.ts";
import { Measures } from "../../src/server/index.ts";
import { code, table } from "./markdown.ts";

interface Definition {
  readonly name: string;
  readonly type: unknown;
  readonly help: string;
  /** Only the operator's metrics declare their labels. */
  readonly labelNames?: readonly string[];
}

const introduction = `# Metrics

<!-- Generated from src/api/admin and src/operator by \`npm run generate\`. Do not edit. -->

[Monitoring](monitoring.md) shows how to scrape these metrics. The operator and the members also serve the usual \`process_*\` and \`nodejs_*\` metrics.
A metric with labels may have no series until its first event.`;

export function metricsPage(): string {
  const operator = createMetrics(
    () => 0,
    () => new Map(),
    () => 0,
  );
  const member = new Metrics({
    member: () => undefined,
    measures: new Measures(),
    rpc: () => undefined,
    quoinVersion: "",
    extensive: true,
    gates: [],
  });
  const { own = [], etcd = [] } = Object.groupBy(definitionsOf(member.registry), ({ name }) =>
    name.startsWith("quoin_") ? "own" : "etcd",
  );
  const head = ["Metric", "Type", "Description"];
  const blocks = [
    introduction,
    "## Operator",
    table(
      [...head, "Labels"],
      definitionsOf(operator.registry).map((it) => [...row(it), labelsOf(it)]),
    ),
    "## Member",
    "[Client threads](sizing.md#client-threads) explains the label `thread`, and [Long turns](monitoring.md#long-turns) the label `work`.",
    table(head, own.map(row)),
    "### With etcd's names",
    "These have etcd's types, labels and buckets, with [a few differences](differences.md#metrics-and-debugging). `grpc_server_handling_seconds` needs `--metrics=extensive`.",
    table(head, etcd.map(row)),
  ];
  return `${blocks.join("\n\n")}\n`;
}

/** Sorted by name. The metrics of the process are left out, because they vary with the platform. */
function definitionsOf(registry: Registry): Definition[] {
  return registry
    .getMetricsAsArray()
    .filter(({ name }) => !/^(process|nodejs)_/.test(name))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

const row = ({ name, type, help }: Definition): string[] => [code(name), String(type), help];

const labelsOf = ({ labelNames = [] }: Definition): string => labelNames.map(code).join(", ");
