// Turns the chart's PodMonitor or ServiceMonitor into a scrape job for pods of the test cluster.

import assert from "node:assert/strict";
import { urlHost } from "../../rigs/network/url-host.ts";
import { type KubeObject, type Pod, resources } from "../../src/operator/types/index.ts";
import { api } from "./environment.ts";

interface MonitorEndpoint {
  readonly port: string;
  readonly honorLabels?: boolean;
  readonly relabelings?: readonly Readonly<Record<string, unknown>>[];
}

/** A PodMonitor, or a ServiceMonitor whose Service has the labels and port names of its pods. */
export type Monitor = KubeObject<{
  readonly selector: { readonly matchLabels: Readonly<Record<string, string>> };
  readonly podTargetLabels?: readonly string[];
  readonly podMetricsEndpoints?: readonly MonitorEndpoint[];
  readonly endpoints?: readonly MonitorEndpoint[];
}>;

const labelName = (key: string): string => key.replace(/\W/g, "_");
const snakeCase = (key: string): string => key.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`);

/**
 * The scrape job for a monitor's pods in one namespace, with the target labels that the Prometheus
 * operator gives. The targets are static, because Debian's Prometheus cannot discover pods.
 */
export async function scrapeJob({ metadata, spec }: Monitor, namespace: string): Promise<object> {
  const [endpoint] = spec?.podMetricsEndpoints ?? spec?.endpoints ?? [];
  assert.ok(spec && endpoint, `${metadata.name} has an endpoint`);
  const labelSelector = Object.entries(spec.selector.matchLabels)
    .map((pair) => pair.join("="))
    .join();
  const { items } = await api.list<Pod>(resources.pods, { namespace, labelSelector });
  const target = ({ metadata: { name, labels = {} }, spec: pod, status }: Pod) => {
    const ports = pod?.containers.flatMap((container) => container.ports ?? []);
    const port = ports?.find((it) => it.name === endpoint.port)?.containerPort;
    assert.ok(port, `${name} has a port called ${endpoint.port}`);
    const copied = (spec.podTargetLabels ?? []).map((key) => [labelName(key), labels[key]]);
    return {
      targets: [`${urlHost(status?.podIP)}:${port}`],
      labels: { namespace, pod: name, endpoint: endpoint.port, ...Object.fromEntries(copied) },
    };
  };
  return {
    job_name: `${metadata.namespace}/${metadata.name}`,
    honor_labels: endpoint.honorLabels ?? false,
    static_configs: items.filter((pod) => pod.status?.podIP).map(target),
    relabel_configs: (endpoint.relabelings ?? []).map((rule) =>
      Object.fromEntries(Object.entries(rule).map(([key, value]) => [snakeCase(key), value])),
    ),
  };
}
