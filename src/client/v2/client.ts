/** A client of the v2 API, which sends each request to one of several endpoints. */
import { ClusterError, ConnectionError, type KeyErrorBody, V2ClientError } from "./errors.ts";
import {
  Endpoint,
  type EndpointOptions,
  jsonOf,
  startTimer,
  type V2Request,
  type V2Response,
} from "./http.ts";

export interface V2ClientOptions extends EndpointOptions {
  readonly endpoints: readonly string[];
  /** How long a request may take over all endpoints. 0: no limit. */
  readonly totalTimeoutMs: number;
}

export interface V2Member {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

/** Sends each request to the endpoint that answered last, and tries the others if that one fails. */
export class V2Client implements Disposable {
  readonly #options: V2ClientOptions;
  #endpoints: Endpoint[] = [];
  #preferred = 0;

  /** Throws V2ClientError for a malformed endpoint. */
  constructor(options: V2ClientOptions) {
    this.#options = options;
    this.setEndpoints(options.endpoints);
  }

  get endpoints(): string[] {
    return this.#endpoints.map(({ url }) => url);
  }

  setEndpoints(urls: readonly string[]): void {
    if (urls.length === 0) throw new V2ClientError("client: no endpoints available");
    const endpoints = urls.map((url) => new Endpoint(url, this.#options));
    this[Symbol.dispose]();
    this.#endpoints = endpoints;
    this.#preferred = Math.floor(Math.random() * urls.length);
  }

  /** The first response with a status below 500. Rejects with V2ClientError. */
  send(request: V2Request): Promise<V2Response> {
    return this.#withDeadline(request, (signal) => this.#failOver(request, signal));
  }

  /** One server's response, whatever its status. Rejects with V2ClientError. */
  async sendTo(url: string, request: V2Request): Promise<V2Response> {
    const endpoint = new Endpoint(url, { ...this.#options, headerTimeoutMs: 0 });
    try {
      return await this.#withDeadline(request, (signal) => endpoint.send(request, signal));
    } finally {
      endpoint.close();
    }
  }

  /** For /v2/members and /v2/auth: a refusal rejects with the server's message. */
  async call<T extends object>(request: V2Request): Promise<Partial<T>> {
    const response = await this.send(request);
    if (response.status < 300) return response.body === "" ? {} : jsonOf<T>(response);
    const { message } = jsonOf<{ message?: string }>(response);
    throw new V2ClientError(message ?? `unexpected status code ${response.status}`);
  }

  async members(): Promise<V2Member[]> {
    const list = await this.call<{ members: V2Member[] }>({ method: "GET", path: "/v2/members" });
    return list.members ?? [];
  }

  [Symbol.dispose](): void {
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  async #withDeadline<T>(
    request: V2Request,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const deadline = new AbortController();
    const timer = startTimer(request.waits ? 0 : this.#options.totalTimeoutMs, () =>
      deadline.abort(new V2ClientError("context deadline exceeded")),
    );
    try {
      return await work(deadline.signal);
    } finally {
      clearTimeout(timer);
    }
  }

  async #failOver(request: V2Request, signal: AbortSignal): Promise<V2Response> {
    const all = this.#endpoints;
    const errors: Error[] = [];
    for (const endpoint of [...all.slice(this.#preferred), ...all.slice(0, this.#preferred)]) {
      try {
        const response = await endpoint.send(request, signal);
        if (response.status >= 500) throw serverError(endpoint.url, response);
        this.#preferred = all.indexOf(endpoint);
        return response;
      } catch (error) {
        if (!(error instanceof V2ClientError) || signal.aborted) throw error;
        const isUnsent = error instanceof ConnectionError && error.stage !== "request";
        if (request.atMostOnce && !isUnsent) throw error;
        errors.push(error);
      }
    }
    throw new ClusterError(errors);
  }
}

/** etcd's client reports every such response as "has no leader". This one keeps the server's reason. */
function serverError(url: string, response: V2Response): V2ClientError {
  const isJson = response.headers["content-type"] === "application/json";
  const { cause, message }: KeyErrorBody = isJson ? jsonOf(response) : {};
  const reason = cause ?? message ?? response.status;
  return new V2ClientError(`client: etcd member ${url} returns server error [${reason}]`);
}
