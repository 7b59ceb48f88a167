// charts/etcd-cluster/values.schema.json: the definitions' schemas as JSON Schema, so that Helm
// refuses a misspelt field before anything reaches the API server.

import type { Definition, Schema } from "./read-crds.ts";

const kept = [
  "description",
  "enum",
  "pattern",
  "minimum",
  "maximum",
  "minLength",
  "maxLength",
  "minItems",
  "maxItems",
  "minProperties",
  "maxProperties",
  "required",
] as const;

/** Returns the schema as JSON text. */
export function valuesSchema(definitions: readonly Definition[]): string {
  const text = { type: "string" };
  const texts = { type: "object", additionalProperties: text };
  // Kubernetes may drop an unknown field, and a selector or a rule without fields allows everything.
  const only = (properties: object) => ({
    type: "object",
    additionalProperties: false,
    properties,
  });
  const listOf = (properties: object) => ({ type: "array", items: only(properties) });
  const selector = only({ matchLabels: texts, matchExpressions: { type: "array" } });
  const ipBlock = only({ cidr: text, except: { type: "array" } });
  const peers = listOf({ podSelector: selector, namespaceSelector: selector, ipBlock });
  const { clusterRef: _, ...schedule } = specOf(definitions, "EtcdBackupSchedule").properties ?? {};
  const required = specOf(definitions, "EtcdBackupSchedule").required ?? [];
  const schema = {
    $schema: "http://json-schema.org/draft-07/schema#",
    title: "Values of the chart etcd-cluster; made from crds/ by npm run generate",
    type: "object",
    additionalProperties: false,
    required: ["spec"],
    properties: {
      global: { type: "object" },
      enabled: {
        type: "boolean",
        description: "For the condition of a parent chart's dependency.",
      },
      name: { ...text, maxLength: 40 },
      labels: texts,
      annotations: texts,
      spec: convert(specOf(definitions, "EtcdCluster")),
      networkPolicy: {
        type: "object",
        additionalProperties: false,
        properties: {
          enabled: { type: "boolean" },
          clients: peers,
          operator: peers,
          metrics: peers,
          storage: listOf({ to: peers, ports: listOf({ port: {}, endPort: {}, protocol: {} }) }),
        },
      },
      restoreFromSchedule: {
        ...text,
        description:
          "The key in schedules whose storage a standby or a location in spec.bootstrap.restore uses.",
      },
      schedules: {
        type: "object",
        propertyNames: { pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" },
        additionalProperties: convert({
          type: "object",
          properties: schedule,
          required: required.filter((name) => name !== "clusterRef"),
        }),
      },
    },
  };
  return `${JSON.stringify(schema, undefined, 2)}\n`;
}

function specOf(definitions: readonly Definition[], kind: string): Schema {
  const found = definitions.find((definition) => definition.kind === kind);
  return found?.schema.properties?.["spec"] ?? {};
}

function convert(schema: Schema): object {
  if (schema["x-kubernetes-int-or-string"]) return { type: ["integer", "string"] };
  const out: Record<string, unknown> = {};
  if (schema.type !== undefined) out["type"] = schema.type;
  for (const key of kept) if (schema[key] !== undefined) out[key] = schema[key];
  if (schema.items !== undefined) out["items"] = convert(schema.items);
  if (schema.additionalProperties !== undefined) {
    out["additionalProperties"] = convert(schema.additionalProperties);
  }
  if (schema.properties !== undefined) {
    const fields = Object.entries(schema.properties);
    out["properties"] = Object.fromEntries(fields.map(([name, field]) => [name, convert(field)]));
    if (!schema["x-kubernetes-preserve-unknown-fields"]) out["additionalProperties"] = false;
  }
  return out;
}
