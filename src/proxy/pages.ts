// The gRPC proxy's HTTP pages: health, a member's metrics, and its own metrics.

import { get, type IncomingMessage } from "node:http";
import { pipeline } from "node:stream/promises";
import { Registry } from "prom-client";
import { addNodeMetrics, addReadings, addRpcMetrics, type HttpListener } from "../api/index.ts";
import type { Dialer } from "../client/dialer/index.ts";
import { methods } from "../client/index.ts";
import { messageOf } from "../lib/caught.ts";
import { withCleanPath } from "../lib/network/clean-path.ts";
import { etcdErrorByText, rpcpb } from "../proto/index.ts";
import type { RpcServer } from "../rpc/index.ts";
import { ask, type Upstream } from "./upstream.ts";
import type { Merger } from "./watch/merger.ts";

type Response = Parameters<HttpListener>[1];

interface ProxyPageSources {
  readonly upstream: Upstream;
  /** For the health check. No client can fill its connections. */
  readonly own: Upstream;
  readonly merger: Merger;
  readonly rpc: () => RpcServer;
  /** Connects to the member whose metrics are shown. */
  readonly member: () => Dialer;
}

const healthMs = 1000;
const scrapeMs = 10_000;
/** Each scrape of a member takes a connection. */
const scrapesMax = 16;
const metricsType = "text/plain; version=0.0.4; charset=utf-8";

export function proxyPages(sources: ProxyPageSources): HttpListener {
  const ownMetrics = metricsOf(sources);
  let scrapes = 0;
  /** Concurrent requests share one check. */
  let check: Promise<string> | undefined;
  const health = async (response: Response): Promise<void> => {
    check ??= healthProblem(sources.own).finally(() => {
      check = undefined;
    });
    const reason = await check;
    const body = JSON.stringify({ health: String(reason === ""), reason });
    answer(response, reason === "" ? 200 : 503, body);
  };
  const memberMetrics = async (response: Response): Promise<void> => {
    if (scrapes >= scrapesMax) return answer(response, 503, "too many scrapes at once\n");
    scrapes++;
    await scrape(sources.member(), response).finally(() => scrapes--);
  };
  const pages = new Map<string, (response: Response) => Promise<void>>([
    ["/health", health],
    ["/proxy/health", health],
    ["/metrics", memberMetrics],
    ["/proxy/metrics", async (response) => answer(response, 200, await ownMetrics(), metricsType)],
  ]);
  return withCleanPath((request, response) => {
    request.resume();
    const page = pages.get(request.url?.split("?")[0] ?? "");
    if (page === undefined) return answer(response, 404, "404 page not found\n");
    if (request.method !== "GET") return answer(response, 405, "Method Not Allowed\n");
    page(response).catch((error) => {
      if (response.headersSent) response.destroy();
      else answer(response, 500, `${messageOf(error)}\n`);
    });
  });
}

function answer(response: Response, status: number, body: string, type = "text/plain"): void {
  if (response.destroyed) return;
  response.writeHead(status, { "Content-Type": type });
  response.end(body);
}

/** Empty if a linearizable read works. A member checks the user after it has reached its leader. */
async function healthProblem(upstream: Upstream): Promise<string> {
  const request = rpcpb.newRangeRequest({ key: Buffer.from("a"), countOnly: true });
  try {
    await ask(upstream, methods.range.path, methods.range.encode(request), healthMs);
    return "";
  } catch (error) {
    const code = etcdErrorByText(messageOf(error));
    const isRefused = code === "PermissionDenied" || code === "UserEmpty";
    return isRefused ? "" : `GET ERROR:${messageOf(error)}`;
  }
}

async function scrape({ connect, authority }: Dialer, response: Response): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const close = connect((socket) => {
    if (socket instanceof Error) return reject(socket);
    const options = { path: "/metrics", headers: { host: authority } };
    get({ ...options, createConnection: () => socket }, resolve).on("error", reject);
  });
  const stop = (): void => {
    reject(new Error("the member's metrics did not arrive in time"));
    close();
  };
  const timer = setTimeout(stop, scrapeMs);
  response.once("close", stop);
  try {
    const page = await promise;
    response.writeHead(page.statusCode ?? 500, { "Content-Type": metricsType });
    await pipeline(page, response);
  } finally {
    clearTimeout(timer);
    close();
  }
}

function metricsOf({ rpc, merger, upstream }: ProxyPageSources): () => Promise<string> {
  const registry = new Registry();
  const scraped = addNodeMetrics(registry);
  addRpcMetrics(registry, rpc);
  const add = (type: "gauge" | "counter", name: string, help: string, read: () => number): void =>
    addReadings(registry, type, name, help, () => [[{}, read()]]);
  add(
    "gauge",
    "etcd_grpc_proxy_watchers_coalescing_total",
    "Watchers that merging spares the members.",
    () => merger.sparedWatchers,
  );
  add(
    "counter",
    "etcd_grpc_proxy_events_coalescing_total",
    "Responses that merging has spared the members.",
    () => merger.sparedResponses,
  );
  add(
    "gauge",
    "quoin_proxy_request_free_bytes",
    "Room for requests that wait for a member.",
    () => upstream.freeBytes,
  );
  add("gauge", "quoin_proxy_watcher_free_bytes", "Room for watchers.", () => merger.freeBytes);
  /** Concurrent scrapes share one page. */
  let page: Promise<string> | undefined;
  return () => {
    page ??= registry.metrics().finally(() => {
      page = undefined;
      scraped();
    });
    return page;
  };
}
