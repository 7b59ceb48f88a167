// Lays out rows of panels as a dashboard in Grafana's JSON model.

export interface Panel {
  readonly type: "stat" | "state-timeline" | "timeseries" | "table";
  readonly title: string;
  readonly description: string;
  /** The id of a Grafana unit, such as `bytes` or `s`. */
  readonly unit?: string;
  /** PromQL, by its legend. A table has one query, and its legend lists the labels to show. */
  readonly queries: Readonly<Record<string, string>>;
  /** Fields of the panel's `fieldConfig.defaults`, such as `thresholds`. */
  readonly display?: { readonly mappings?: readonly object[] };
  /** The panel's `fieldConfig.overrides`. */
  readonly overrides?: readonly object[];
  /** Fields of a stat's `options`, such as `textMode`. */
  readonly options?: object;
}

export interface Dashboard {
  /** Links and bookmarks use it, so it must not change. */
  readonly uid: string;
  readonly title: string;
  /** Each variable offers the values that a label has in the result of a query. */
  readonly variables: readonly { name: string; label: string; query: string }[];
  /** By title. The panels of an inner array share one line. */
  readonly rows: Readonly<Record<string, readonly (readonly Panel[])[]>>;
}

const datasource = { type: "prometheus", uid: "$datasource" };
const gridWidth = 24;
const heights = { stat: 4, "state-timeline": 6, timeseries: 8, table: 8 };

/** How missing data looks. It proves nothing, so it is neither good nor bad. */
export const unknown = { text: "Unknown", color: "gray" };
/** Without this, Grafana paints a stat without data in the colour of low values. */
const noDataIsUnknown = { type: "special", options: { match: "null", result: unknown } };

/** Thresholds for `Panel.display`: the colour of low values, then each bound with its colour. */
export const colours = (base: string, ...steps: (readonly [number, string])[]): object => ({
  thresholds: {
    mode: "absolute",
    steps: [{ value: null, color: base }, ...steps.map(([value, color]) => ({ value, color }))],
  },
});

/** For `Panel.display`: the text and the colour of the values 0, 1, 2 and so on. */
export function states(...all: (readonly [text: string, color: string])[]): object {
  const options = Object.fromEntries(all.map(([text, color], value) => [value, { text, color }]));
  return { mappings: [{ type: "value", options }] };
}

/** `condition` is PromQL that has a result while the state applies. */
export type State = readonly [text: string, color: string, condition: string];

/** A panel's query and display for the first state that applies to each value of the label `by`, or to all for "". */
export function firstState(by: string, all: readonly State[]): Pick<Panel, "queries" | "display"> {
  const numbered = all.map(
    ([, , condition], value) => `${value} * group by (${by}) (${condition})`,
  );
  return {
    queries: { [by === "" ? "state" : `{{${by}}}`]: numbered.join(" or ") },
    display: states(...all.map(([text, color]) => [text, color] as const)),
  };
}

/** For `Panel.overrides`: a series whose legend is the text of a state gets that state's colour. */
export const coloursByName = (all: readonly State[]): object[] =>
  all.map(([text, fixedColor]) => ({
    matcher: { id: "byName", options: text },
    properties: [{ id: "color", value: { mode: "fixed", fixedColor } }],
  }));

export function dashboardJson({ uid, title, variables, rows }: Dashboard): string {
  const model = {
    uid,
    title,
    tags: ["quoin"],
    schemaVersion: 39,
    editable: true,
    graphTooltip: 1,
    refresh: "30s",
    time: { from: "now-1h", to: "now" },
    links: [{ type: "dashboards", title: "Quoin", tags: ["quoin"], keepTime: true }],
    templating: {
      list: [
        { type: "datasource", name: "datasource", label: "Data source", query: "prometheus" },
        ...variables.map(({ name, label, query }) => ({
          type: "query",
          name,
          datasource,
          query: `query_result(group by (${label}) (${query}))`,
          regex: `/${label}="([^"]+)"/`,
          // Reloads when the time range changes, and sorts alphabetically.
          refresh: 2,
          sort: 1,
        })),
      ],
    },
    panels: layOut(rows).map((panel, index) => ({ id: index + 1, ...panel })),
  };
  return `${JSON.stringify(model, null, 2)}\n`;
}

function layOut(rows: Dashboard["rows"]): object[] {
  const placed: object[] = [];
  let y = 0;
  for (const [title, lines] of Object.entries(rows)) {
    const gridPos = { x: 0, y: y++, w: gridWidth, h: 1 };
    placed.push({ type: "row", title, collapsed: false, panels: [], gridPos });
    for (const line of lines) {
      const w = Math.floor(gridWidth / line.length);
      const h = Math.max(...line.map(({ type }) => heights[type]));
      placed.push(...line.map((it, i) => ({ ...panelModel(it), gridPos: { x: i * w, y, w, h } })));
      y += h;
    }
  }
  return placed;
}

function panelModel(panel: Panel): object {
  const { type, title, description, unit = "short", queries, display, overrides = [] } = panel;
  const isOverTime = type === "timeseries" || type === "state-timeline";
  const targets = Object.entries(queries).map(([legendFormat, expr], index) => ({
    refId: String.fromCharCode(65 + index),
    datasource,
    expr,
    ...(type === "table" ? { format: "table" } : { legendFormat }),
    instant: !isOverTime,
    range: isOverTime,
  }));
  const defaults = { unit, min: 0, ...colours("text"), ...display };
  const fieldConfig = { defaults, overrides };
  const common = { type, title, description, datasource, targets, fieldConfig };
  const withDefaults = (more: object): object => ({
    ...common,
    fieldConfig: { defaults: { ...defaults, ...more }, overrides },
  });
  if (type === "stat") {
    const reduceOptions = { calcs: ["lastNotNull"] };
    const mappings = [...(display?.mappings ?? []), noDataIsUnknown];
    const options = { reduceOptions, graphMode: "none", colorMode: "value", ...panel.options };
    return { ...withDefaults({ mappings, noValue: unknown.text }), options };
  }
  if (type === "state-timeline") {
    // With the default mode, the panel would show the thresholds instead of the mappings.
    const color = { mode: "fixed", fixedColor: unknown.color };
    const options = { mergeValues: true, showValue: "auto", legend: { showLegend: false } };
    return { ...withDefaults({ color }), options };
  }
  if (type === "timeseries") {
    const legend = { showLegend: true, displayMode: "list", placement: "bottom", calcs: [] };
    return { ...common, options: { legend, tooltip: { mode: "multi", sort: "desc" } } };
  }
  const labels = Object.keys(queries).flatMap((legend) => legend.split(", "));
  const options = {
    excludeByName: { Time: true, Value: true },
    indexByName: Object.fromEntries(labels.map((label, index) => [label, index])),
  };
  return { ...common, transformations: [{ id: "organize", options }] };
}

const panel =
  (type: Panel["type"]) =>
  (title: string, description: string, more: Omit<Panel, "type" | "title" | "description">) =>
    ({ type, title, description, ...more }) satisfies Panel;

export const stat = panel("stat");
export const timeline = panel("state-timeline");
export const graph = panel("timeseries");

/** A table with a row for each combination of these labels in `expr`. */
export const table = (title: string, description: string, labels: string, expr: string): Panel =>
  panel("table")(title, description, { queries: { [labels]: `max by (${labels}) (${expr})` } });

/** The series of `expr`, with one more label. */
export const withLabel = (expr: string, label: string, value: string): string =>
  `label_replace(${expr}, "${label}", "${value}", "", "")`;

/** The series that have existed at any time in the dashboard's range. */
export const seenInRange = (series: string): string => `last_over_time(${series}[$__range])`;

/** The sum of a counter's rates for each value of the labels `by`. */
export const rate = (series: string, by: string): string =>
  `sum by (${by}) (rate(${series}[$__rate_interval]))`;

/** `buckets` is a selector of a histogram's `_bucket` series. */
export const quantile = (share: number, buckets: string, by?: string): string =>
  `histogram_quantile(${share}, ${rate(buckets, by === undefined ? "le" : `${by}, le`)})`;
