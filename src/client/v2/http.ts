/** HTTP/1.1 to one endpoint, over the sockets that the v3 client would open. */
import type { Agent, IncomingHttpHeaders, IncomingMessage } from "node:http";
import { longestTimerMs } from "../../lib/longest-timer.ts";
import { explainDial } from "../../lib/network/connection-failure.ts";
import { DialFailure } from "../../rpc/client/index.ts";
import { dialer, parseEndpoint, type TlsOptions } from "../tls.ts";
import { ConnectionError, V2ClientError } from "./errors.ts";
import { encodeFields, encodePath, type Fields } from "./url.ts";

// An import would also load the module's lazy parts, which include all of undici.
const http = process.getBuiltinModule("node:http");

/** A response is held as one string, and V8's strings end at 512 MiB. */
const responseBytesMax = 500 * 1024 * 1024;

export interface V2Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** Not escaped. */
  readonly path: string;
  readonly query?: Fields;
  readonly form?: Fields;
  readonly json?: object;
  /** A watch, to which no timeout applies. */
  readonly waits?: boolean;
  /** Once a server may have received the request, it is not sent to another. */
  readonly atMostOnce?: boolean;
}

export interface V2Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface EndpointOptions {
  /** For https and unixs endpoints. */
  readonly tls?: TlsOptions | undefined;
  /** `name:password`, for Basic authentication. */
  readonly login?: string | undefined;
  /** How long one endpoint may take to begin its response. 0: no limit. */
  readonly headerTimeoutMs: number;
  readonly onRequest?: ((method: string, url: string, body?: string) => void) | undefined;
}

export class Endpoint {
  readonly url: string;
  readonly #options: EndpointOptions;
  readonly #agent: Agent = new http.Agent({ keepAlive: true });
  readonly #host: string;
  /** The URL's path, for a server behind a reverse proxy. */
  readonly #basePath: string;

  /** A URL without a scheme means http. Throws V2ClientError for a malformed one. */
  constructor(url: string, options: EndpointOptions) {
    this.url = (/^unixs?:|:\/\//.test(url) ? url : `http://${url}`).replace(/\/+$/, "");
    this.#options = options;
    const parts = parseEndpoint(this.url);
    const secure = parts.secure === true;
    const web = /^https?:/i.test(this.url) ? URL.parse(this.url) : null;
    if (web === null && !parts.target.startsWith("unix:")) {
      const expected = "expected http://host:port, https://host:port or unix:path";
      throw new V2ClientError(`invalid endpoint ${JSON.stringify(url)}: ${expected}`);
    }
    const target = web ? `${web.hostname}:${web.port || (secure ? 443 : 80)}` : parts.target;
    const dial = dialer({ ...parts, target, secure }, options.tls, undefined, "http/1.1");
    this.#host = web?.host ?? "localhost";
    this.#basePath = web?.pathname.replace(/\/$/, "") ?? "";
    this.#agent.createConnection = (_, done) => {
      dial.connect((outcome) => {
        if (!(outcome instanceof Error)) done?.(null, outcome);
        else done?.(dialError(outcome), undefined as never);
      });
      return undefined;
    };
  }

  /** Resolves for any status. Rejects with V2ClientError, or with the signal's reason. */
  async send(request: V2Request, signal: AbortSignal): Promise<V2Response> {
    const { promise, resolve, reject } = Promise.withResolvers<V2Response>();
    const outgoing = this.#start(request);
    const fail = (error: Error): void => {
      reject(
        error instanceof V2ClientError ? error : new ConnectionError(explainDial(error), "request"),
      );
      outgoing.destroy();
    };
    const abort = (): void => fail(signal.reason);
    const timeOut = (): void =>
      fail(new V2ClientError(`client: endpoint ${this.url} exceeded header timeout`));
    const timer = startTimer(request.waits ? 0 : this.#options.headerTimeoutMs, timeOut);
    signal.addEventListener("abort", abort);
    outgoing.on("error", fail).on("response", (incoming) => {
      clearTimeout(timer);
      readResponse(incoming).then(resolve, fail);
    });
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    }
  }

  #start({ method, path, query, form, json }: V2Request) {
    const { login, onRequest } = this.#options;
    const search = encodeFields(query ?? {});
    const target = encodePath(path) + (search === "" ? "" : `?${search}`);
    const body = form ? encodeFields(form) : json && JSON.stringify(json);
    onRequest?.(method, this.url + target, body);
    const type = form ? "application/x-www-form-urlencoded" : "application/json";
    const headers = { host: this.#host, ...(body === undefined ? {} : { "content-type": type }) };
    return http
      .request({ agent: this.#agent, method, path: this.#basePath + target, headers, auth: login })
      .end(body);
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** No timer for 0, or for a delay that is too long for setTimeout. */
export const startTimer = (ms: number, fire: () => void): NodeJS.Timeout | undefined =>
  ms > 0 && ms <= longestTimerMs ? setTimeout(fire, ms) : undefined;

async function readResponse(incoming: IncomingMessage): Promise<V2Response> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of incoming) {
    bytes += chunk.length;
    if (bytes > responseBytesMax) throw new V2ClientError("client: response exceeds 500 MiB");
    chunks.push(chunk);
  }
  const { statusCode = 0, headers } = incoming;
  return { status: statusCode, headers, body: Buffer.concat(chunks).toString() };
}

export const invalidJson = (): V2ClientError =>
  new V2ClientError(
    "client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint",
  );

/** The JSON object in the body. Throws V2ClientError if there is none. */
export function jsonOf<T extends object>({ status, body }: V2Response): T {
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch {
    if (status !== 404) throw invalidJson();
    throw new V2ClientError(`${invalidJson().message}, or runs without --enable-v2`);
  }
  if (typeof value !== "object" || value === null) throw invalidJson();
  return value as T;
}

function dialError(error: Error): ConnectionError {
  const isUnreachable = error instanceof DialFailure && error.isUnreachable;
  return new ConnectionError(error.message, isUnreachable ? "dial" : "handshake");
}
