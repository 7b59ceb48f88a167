/**
 * A Kubernetes API client on node:https. The client library supplies only configuration and
 * credentials. See src/operator/runtime/DESIGN.md#informers.
 */
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import type { Cluster, KubeConfig } from "@kubernetes/client-node";
import { dialLookup } from "../../dns/index.ts";
import { messageOf } from "../../lib/caught.ts";
import { ApiServerTls } from "./api-server-tls.ts";
import { KubeError } from "./kube-error.ts";
import { fieldManager, type KubeObject } from "./objects.ts";
import { builtIn, objectPath, type Resource, resourcePath } from "./resource.ts";
import { RetryAfter } from "./retry-after.ts";

export interface ListOptions {
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  readonly resourceVersion?: string;
  /** Objects per request. The result has all pages, unless `firstPageOnly` is set. */
  readonly pageSize?: number;
  readonly firstPageOnly?: boolean;
  readonly signal?: AbortSignal | undefined;
}

export interface KubeList<T> {
  readonly resourceVersion: string;
  readonly items: readonly T[];
}

interface KubeWatchOptions {
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly resourceVersion: string;
  /** The server ends the stream after this long. */
  readonly timeoutSeconds: number;
  /** Without a byte for this long the connection counts as dead. A live watch may send none. */
  readonly idleTimeoutMs: number;
  readonly signal: AbortSignal;
}

export interface WatchEvent<T> {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: T;
}

/** A dry run is validated and admitted like a write, and stores nothing. A strict write refuses unknown fields. */
type WriteMode = "dryRun" | "strict" | "strictDryRun";

const writeQuery = ({ strict }: Resource, mode: WriteMode | undefined): string =>
  [
    `fieldManager=${fieldManager}`,
    ...(mode === "dryRun" || mode === "strictDryRun" ? ["dryRun=All"] : []),
    ...(strict || mode === "strict" || mode === "strictDryRun" ? ["fieldValidation=Strict"] : []),
  ].join("&");

const triesMax = 5;

interface KubeCall {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  readonly contentType?: string;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
}

/** The server and the credentials. The library's KubeConfig is one. */
export interface KubeAccess extends Pick<KubeConfig, "getCurrentCluster" | "applyToHTTPSOptions"> {
  /** Present if the credential comes from a login, which can be repeated. */
  readonly login?: { forget(): void; interrupt(): void };
}

/** Requests to one API server. Every call throws KubeError, or the signal's reason. */
export class KubeApi {
  readonly #access: KubeAccess;
  readonly #cluster: Cluster;
  readonly #server: URL;
  readonly #retryAfter = new RetryAfter();
  readonly #tls: ApiServerTls;
  readonly #timeoutMs: number;

  /** `timeoutMs` limits each request but a watch and a followed log. 0 means no limit. */
  constructor(access: KubeAccess, timeoutMs = 30_000) {
    const cluster = access.getCurrentCluster();
    if (cluster === null)
      throw new Error("choose a cluster: the kubeconfig has no current context");
    this.#access = access;
    this.#cluster = cluster;
    this.#tls = new ApiServerTls(cluster);
    this.#timeoutMs = timeoutMs;
    this.#server = new URL(cluster.server);
  }

  get<T extends KubeObject>(
    resource: Resource,
    namespace: string | undefined,
    name: string,
    signal?: AbortSignal,
  ): Promise<T> {
    return this.#json({ method: "GET", path: objectPath(resource, namespace, name), signal });
  }

  /** The API server's address and CA, as the kubeconfig or the service account has them. */
  server(): Cluster {
    return this.#cluster;
  }

  /** The discovery document of an API group; throws NotFound if it is not served. */
  getGroup(group: string, signal?: AbortSignal): Promise<unknown> {
    return this.#json({ method: "GET", path: `/apis/${group}`, signal });
  }

  /** A consistent list (unless a resourceVersion is asked for), page by page. */
  async list<T extends KubeObject>(
    resource: Resource,
    options: ListOptions = {},
  ): Promise<KubeList<T>> {
    const items: T[] = [];
    let next = "";
    for (;;) {
      const query = new URLSearchParams({ limit: String(options.pageSize ?? 500) });
      if (options.labelSelector) query.set("labelSelector", options.labelSelector);
      if (options.fieldSelector) query.set("fieldSelector", options.fieldSelector);
      if (next) query.set("continue", next);
      else if (options.resourceVersion) query.set("resourceVersion", options.resourceVersion);
      const path = `${resourcePath(resource, options.namespace)}?${query}`;
      const page: ListPage<T> = await this.#json({ method: "GET", path, signal: options.signal });
      // Items of a list carry neither kind nor apiVersion.
      const { apiVersion, kind } = resource;
      for (const item of page.items) items.push({ ...item, apiVersion, kind });
      next = options.firstPageOnly ? "" : (page.metadata.continue ?? "");
      if (next === "") return { resourceVersion: page.metadata.resourceVersion, items };
    }
  }

  /** POST; throws Conflict when the object exists. */
  create<T extends KubeObject>(
    resource: Resource,
    object: T,
    signal?: AbortSignal,
    mode?: WriteMode,
  ): Promise<T> {
    const path = `${resourcePath(resource, object.metadata.namespace)}?${writeQuery(resource, mode)}`;
    return this.#json({ method: "POST", path, body: object, signal });
  }

  /** PUT of the status subresource; throws Conflict unless `object` has the live resourceVersion. */
  replaceStatus<T extends KubeObject>(
    resource: Resource,
    object: T,
    signal?: AbortSignal,
    mode?: WriteMode,
  ): Promise<T> {
    const { namespace, name } = object.metadata;
    const path = `${objectPath(resource, namespace, name)}/status?${writeQuery(resource, mode)}`;
    return this.#json({ method: "PUT", path, body: object, signal });
  }

  replace<T extends KubeObject>(resource: Resource, object: T, signal?: AbortSignal): Promise<T> {
    const { namespace, name } = object.metadata;
    const path = `${objectPath(resource, namespace, name)}?${writeQuery(resource, undefined)}`;
    return this.#json({ method: "PUT", path, body: object, signal });
  }

  /** Server-side apply. `force` takes fields over from other managers. */
  apply<T extends KubeObject>(
    resource: Resource,
    object: T,
    options: { readonly force: boolean; readonly signal?: AbortSignal | undefined },
    mode?: WriteMode,
  ): Promise<T> {
    const { namespace, name } = object.metadata;
    const query = `${writeQuery(resource, mode)}&force=${options.force}`;
    return this.#json({
      method: "PATCH",
      path: `${objectPath(resource, namespace, name)}?${query}`,
      body: object,
      contentType: "application/apply-patch+yaml",
      signal: options.signal,
    });
  }

  /** JSON merge patch; put uid and resourceVersion into its metadata to make them conditions. */
  patch<T extends KubeObject>(
    resource: Resource,
    namespace: string | undefined,
    name: string,
    body: unknown,
    signal?: AbortSignal,
    mode?: WriteMode,
  ): Promise<T> {
    const path = `${objectPath(resource, namespace, name)}?${writeQuery(resource, mode)}`;
    const contentType = "application/merge-patch+json";
    return this.#json({ method: "PATCH", path, body, contentType, signal });
  }

  /** JSON patch that replaces whole fields. The keys are JSON pointers, such as "/spec". */
  setFields<T extends KubeObject>(
    resource: Resource,
    { metadata: { namespace, name } }: T,
    fields: Readonly<Record<string, unknown>>,
    signal?: AbortSignal,
    mode?: WriteMode,
  ): Promise<T> {
    const body = Object.entries(fields).map(([path, value]) => ({ op: "add", path, value }));
    const path = `${objectPath(resource, namespace, name)}?${writeQuery(resource, mode)}`;
    const contentType = "application/json-patch+json";
    return this.#json({ method: "PATCH", path, body, contentType, signal });
  }

  /** Deletes the object. `uid` and `resourceVersion` are preconditions. */
  async delete(
    resource: Resource,
    namespace: string | undefined,
    name: string,
    options: {
      readonly uid?: string | undefined;
      readonly resourceVersion?: string | undefined;
      readonly propagation?: "Background" | "Foreground" | "Orphan";
      readonly dryRun?: boolean;
      readonly signal?: AbortSignal | undefined;
    } = {},
  ): Promise<void> {
    const { uid, resourceVersion, signal } = options;
    const body = {
      kind: "DeleteOptions",
      apiVersion: "v1",
      propagationPolicy: options.propagation ?? "Background",
      ...(options.dryRun ? { dryRun: ["All"] } : {}),
      preconditions: { ...(uid ? { uid } : {}), ...(resourceVersion ? { resourceVersion } : {}) },
    };
    const path = objectPath(resource, namespace, name);
    await this.#json({ method: "DELETE", path, body, signal });
  }

  /** Events from `resourceVersion` on, until the server ends the stream; throws KubeError. */
  async *watch<T extends KubeObject>(
    resource: Resource,
    options: KubeWatchOptions,
  ): AsyncGenerator<WatchEvent<T>> {
    const query = new URLSearchParams({
      watch: "true",
      allowWatchBookmarks: "true",
      resourceVersion: options.resourceVersion,
      timeoutSeconds: String(options.timeoutSeconds),
    });
    if (options.labelSelector) query.set("labelSelector", options.labelSelector);
    const path = `${resourcePath(resource, options.namespace)}?${query}`;
    const { signal, idleTimeoutMs: timeoutMs } = options;
    const response = await this.#send({ method: "GET", path, signal, timeoutMs });
    try {
      if (response.statusCode !== 200) throw await refusal(response);
      for await (const line of lines(response)) {
        const event = JSON.parse(line) as WatchEvent<T>;
        if (event.type === "ERROR") throw fromStatus(event.object);
        yield event;
      }
    } finally {
      response.destroy();
    }
  }

  /** The lines of a pod's log. `query` has the parameters of Kubernetes' PodLogOptions. */
  async *logs(
    namespace: string | undefined,
    pod: string,
    query: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): AsyncGenerator<string> {
    const path = `${objectPath(builtIn.pods, namespace, pod)}/log?${new URLSearchParams(query)}`;
    const limit = query["follow"] === "true" ? {} : { timeoutMs: this.#timeoutMs };
    const response = await this.#send({ method: "GET", path, signal, ...limit });
    try {
      if (response.statusCode !== 200) throw await refusal(response);
      yield* lines(response);
    } finally {
      response.destroy();
    }
  }

  async #json<T>(call: KubeCall): Promise<T> {
    const response = await this.#send({ timeoutMs: this.#timeoutMs, ...call });
    const status = response.statusCode ?? 0;
    if (status < 200 || status > 299) throw await refusal(response);
    return JSON.parse(await text(response)) as T;
  }

  /** A write is retried only after a 401 or a 429, because after a 5xx it may have taken effect. */
  async #send(call: KubeCall): Promise<IncomingMessage> {
    for (let tries = 1; ; tries++) {
      await this.#retryAfter.wait(call.path, call.signal);
      const response = await this.#sendOnce(call);
      const { login } = this.#access;
      // A credential can be revoked, or expire earlier than this machine's clock says.
      if (response.statusCode === 401 && login !== undefined && tries === 1) {
        login.forget();
        response.resume();
        continue;
      }
      const asksToWait = this.#retryAfter.record(call.path, response);
      const mayRepeat = response.statusCode === 429 || call.method === "GET";
      if (!asksToWait || !mayRepeat || tries === triesMax) return response;
      response.resume();
    }
  }

  async #sendOnce(call: KubeCall): Promise<IncomingMessage> {
    const options: RequestOptions = { method: call.method, headers: {} };
    await this.#access.applyToHTTPSOptions(options as never);
    const body = call.body === undefined ? undefined : JSON.stringify(call.body);
    options.headers = {
      ...(options.headers as Record<string, string>),
      accept: "application/json",
      "user-agent": fieldManager,
      ...(body === undefined
        ? {}
        : {
            "content-type": call.contentType ?? "application/json",
            "content-length": String(Buffer.byteLength(body)),
          }),
    };
    if (call.signal) options.signal = call.signal;
    this.#tls.applyTo(options);
    const url = new URL(this.#server.pathname.replace(/\/$/, "") + call.path, this.#server);
    return exchange(url, options, body, call.timeoutMs).catch((error: unknown) => {
      throw call.signal?.aborted ? call.signal.reason : asKubeError(error);
    });
  }

  /** Closes the connections, and ends a login that still runs. */
  close(): void {
    this.#access.login?.interrupt();
    this.#tls.close();
  }
}

interface ListPage<T> {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly T[];
}

function exchange(
  url: URL,
  options: RequestOptions,
  body: string | undefined,
  timeoutMs: number | undefined,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const send = url.protocol === "https:" ? httpsRequest : httpRequest;
    let response: IncomingMessage | undefined;
    // As an option, the timeout also covers the connection and a proxy's answer.
    const request = send(url, { ...options, timeout: timeoutMs, lookup: dialLookup }, (begun) => {
      response = begun;
      resolve(begun);
    });
    // The timeout also covers the response body, so a stalled server cannot block a reconcile.
    if (timeoutMs !== undefined) {
      request.setTimeout(timeoutMs, () =>
        (response ?? request).destroy(
          new KubeError(0, "Timeout", `no answer within ${timeoutMs} ms`),
        ),
      );
    }
    request.on("error", reject);
    request.end(body);
  });
}

const asKubeError = (error: unknown): KubeError =>
  error instanceof KubeError ? error : new KubeError(0, "Unreachable", messageOf(error), error);

async function text(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of response) chunks.push(chunk as Buffer);
  } catch (error) {
    throw asKubeError(error);
  }
  return Buffer.concat(chunks).toString("utf8");
}

async function refusal(response: IncomingMessage): Promise<KubeError> {
  const body = await text(response);
  try {
    return fromStatus(JSON.parse(body), response.statusCode);
  } catch {
    return new KubeError(response.statusCode ?? 0, "", body.slice(0, 500));
  }
}

function fromStatus(object: unknown, httpStatus?: number): KubeError {
  const { code, reason, message } = object as { code?: number; reason?: string; message?: string };
  // The refusal of a patch with an unknown field quotes the whole object before it names the field.
  // Remove that quotation.
  const short = message?.replace(/Invalid value: ".*": (?=strict decoding error)/s, "");
  return new KubeError(code ?? httpStatus ?? 0, reason ?? "", short ?? "refused");
}

/** Yields complete lines. Trailing text without a newline is a partial event and is dropped. */
async function* lines(response: IncomingMessage): AsyncGenerator<string> {
  let rest = "";
  const decoder = new TextDecoder();
  try {
    for await (const chunk of response) {
      const parts = (rest + decoder.decode(chunk as Buffer, { stream: true })).split("\n");
      rest = parts.pop() ?? "";
      for (const line of parts) if (line !== "") yield line;
    }
  } catch (error) {
    throw asKubeError(error);
  }
}
