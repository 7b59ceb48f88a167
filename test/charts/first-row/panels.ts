// Reads a dashboard's first line of panels as a person would, by a model of how Grafana paints them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../rigs/checkout.ts";
import type { Prometheus, Sample } from "../../../rigs/prometheus.ts";

interface Look {
  readonly text: string;
  readonly color: string;
}

type Mapping =
  | { readonly type: "value"; readonly options: Readonly<Record<string, Look>> }
  | { readonly type: "special"; readonly options: { match: string; result: Look } };

interface Override {
  readonly matcher: { readonly options: string };
  readonly properties: readonly [{ readonly value: { readonly fixedColor: string } }];
}

interface PanelModel {
  readonly title: string;
  readonly type: string;
  readonly gridPos: { readonly y: number };
  readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
  readonly options: { readonly textMode?: string };
  readonly fieldConfig: {
    readonly defaults: { readonly mappings: readonly Mapping[] };
    readonly overrides: readonly Override[];
  };
}

interface DashboardModel {
  readonly panels: readonly PanelModel[];
  readonly templating: { readonly list: readonly { query: string; regex?: string }[] };
}

/** By a panel's title: what it shows, as sorted texts such as "m1: red Down" or "green Yes". */
export type Row = Readonly<Record<string, readonly string[]>>;

function paint({ type, options, fieldConfig }: PanelModel, legend: string, sample: Sample): string {
  const name = legend.replace(/{{(\w+)}}/g, (_, label) => sample.metric[label] ?? "");
  const override = fieldConfig.overrides.find(({ matcher }) => matcher.options === name);
  if (override) return `${override.properties[0].value.fixedColor} ${name}`;
  const byValue = fieldConfig.defaults.mappings.find((it) => it.type === "value");
  const { text, color } = byValue?.options[sample.value[1]] ?? assert.fail(`${name} has no colour`);
  if (type === "state-timeline") return `${name}: ${color} ${text}`;
  return `${color} ${options.textMode === "name" ? name : text}`;
}

function paintNoData({ fieldConfig }: PanelModel): string[] {
  return fieldConfig.defaults.mappings
    .filter((it) => it.type === "special")
    .map(({ options: { result } }) => `${result.color} ${result.text}`);
}

/** A dashboard with a cluster chosen in its variables. */
export class DashboardView {
  readonly #model: DashboardModel;
  readonly #prometheus: Prometheus;
  readonly #variables: Readonly<Record<string, string>>;

  /** `path` is relative to the checkout. */
  constructor(path: string, prometheus: Prometheus, namespace: string, cluster: string) {
    this.#model = JSON.parse(readFileSync(join(root, path), "utf8"));
    this.#prometheus = prometheus;
    this.#variables = { namespace, cluster, __range: "1h", __rate_interval: "1m" };
  }

  async firstRow(): Promise<Row> {
    // Line 0 is the row's title.
    const panels = this.#model.panels.filter(({ gridPos }) => gridPos.y === 1);
    const row: Record<string, string[]> = {};
    for (const panel of panels) {
      const shown: string[] = [];
      for (const { expr, legendFormat } of panel.targets ?? []) {
        shown.push(...(await this.#query(expr)).map((it) => paint(panel, legendFormat, it)));
      }
      row[panel.title] = shown.length > 0 ? shown.sort() : paintNoData(panel);
    }
    return row;
  }

  /** The titles of the panels that have a query without data. */
  async emptyPanels(): Promise<string[]> {
    const titles = new Set<string>();
    for (const { title, targets = [] } of this.#model.panels) {
      for (const { expr } of targets) if ((await this.#query(expr)).length === 0) titles.add(title);
    }
    return [...titles];
  }

  /** The values that each variable offers. */
  async choices(): Promise<string[][]> {
    const queried = this.#model.templating.list.filter(({ regex }) => regex !== undefined);
    const offered = queried.map(async ({ query, regex = "" }) => {
      const samples = await this.#query(query.replace(/^query_result/, ""));
      const labels = samples.flatMap(({ metric }) => Object.entries(metric));
      const pattern = new RegExp(regex.slice(1, -1));
      return labels.flatMap(([name, value]) => pattern.exec(`${name}="${value}"`)?.[1] ?? []);
    });
    return Promise.all(offered);
  }

  #query(expr: string): Promise<Sample[]> {
    return this.#prometheus.query(
      expr.replace(/\$(\w+)/g, (whole, name) => this.#variables[name] ?? whole),
    );
  }
}
