// The requests to an API server that the operator's client does not make: metrics, single pages and watch-lists.

import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Resource, WatchEvent } from "../../src/operator/runtime/index.ts";
import { resourcePath } from "../../src/operator/runtime/resource.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";
import { type ApiServer, admin } from "./api-server.ts";

type Labels = Readonly<Record<string, string>>;
type Query = Readonly<Record<string, string>>;

/** The sum of a metric's series that have these labels. */
type Metrics = (name: string, labels?: Labels) => number;

interface Page {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly KubeObject[];
}

async function open(server: ApiServer, path: string): Promise<IncomingMessage> {
  const headers = { authorization: `Bearer ${admin}` };
  const options = { headers, agent: false, rejectUnauthorized: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(server.url + path, options, resolve).on("error", reject);
  });
  if (response.statusCode === 200) return response;
  throw new Error(`${path}: ${response.statusCode} ${await text(response)}`);
}

const pathOf = (resource: Resource, query: Query): string =>
  `${resourcePath(resource, "default")}?${new URLSearchParams(query)}`;

/** The current metrics about one resource. */
async function metricsOf(server: ApiServer, resource: Resource): Promise<Metrics> {
  const all = await text(await open(server, "/metrics"));
  const lines = all.split("\n").filter((line) => line.includes(`resource="${resource.plural}"`));
  return (name, labels = {}) => {
    const pairs = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
    return lines
      .filter((line) => line.startsWith(`${name}{`) && pairs.every((pair) => line.includes(pair)))
      .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  };
}

/** Returns a function that tells how much the resource's counters have grown since this call. */
export async function startCounting(
  server: ApiServer,
  resource: Resource,
): Promise<() => Promise<Metrics>> {
  const before = await metricsOf(server, resource);
  return async () => {
    const after = await metricsOf(server, resource);
    return (name, labels) => after(name, labels) - before(name, labels);
  };
}

export async function listPage(server: ApiServer, resource: Resource, query: Query): Promise<Page> {
  return JSON.parse(await text(await open(server, pathOf(resource, query)))) as Page;
}

interface Watch extends Disposable {
  /** Grows as events arrive. */
  readonly events: readonly WatchEvent<KubeObject>[];
}

export async function openWatch(
  server: ApiServer,
  resource: Resource,
  query: Query,
): Promise<Watch> {
  const response = await open(server, pathOf(resource, { ...query, watch: "true" }));
  const events: WatchEvent<KubeObject>[] = [];
  createInterface({ input: response })
    .on("line", (line) => events.push(JSON.parse(line)))
    // Closing aborts the response. After an earlier break, the test misses its events.
    .on("error", () => undefined);
  return { events, [Symbol.dispose]: () => response.destroy() };
}
