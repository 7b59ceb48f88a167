// HTTP requests to another member's peer port, and helpers for reading bodies.

import {
  Agent,
  type AgentOptions,
  type ClientRequest,
  type IncomingMessage,
  request,
} from "node:http";
import { request as requestSecurely, type Agent as SecureAgent } from "node:https";
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import type { ClusterId } from "../core/types.ts";
import { clusterId } from "../core/types.ts";
import { messageOf } from "../lib/caught.ts";
import { type Cancel, type Clock, readAll } from "../ports/index.ts";
import type { TlsContexts } from "../tls/index.ts";
import { pemDialOptions, verifyingAgent } from "../trust/index.ts";
import { withKnownAddresses } from "./known-addresses.ts";
import { targetOf } from "./peer-url.ts";

const lookup = withKnownAddresses();

export interface HowToDial {
  /** For https URLs. If absent, the system's CAs are trusted and no client certificate is sent. */
  readonly tls?: TlsContexts | undefined;
  /** The address of this machine to dial from; undefined: the system's choice. */
  readonly localAddress?: string | undefined;
}

/** One request to another member's peer port, outside of Raft. */
interface PeerQuestion extends HowToDial {
  readonly method?: "GET" | "POST";
  /** Path with query, e.g. `/leases`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Covers the request and the whole response. */
  readonly timeoutMs: number;
  /** Largest answer accepted, 100 MiB by default. */
  readonly answerBytesMax?: number;
  /** If absent, the request uses a new connection. */
  readonly agents?: PeerAgents | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface PeerResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
}

/**
 * Sends one request to a peer URL. Resolves for any HTTP status. Rejects if the connection fails,
 * the request times out or is aborted, or the response is too large.
 */
export function askPeer(url: string, question: PeerQuestion): Promise<PeerResponse> {
  const { method = "GET", path, headers = {}, body, timeoutMs, signal } = question;
  const max = question.answerBytesMax ?? 100 << 20;
  return new Promise((resolve, reject) => {
    const sent = startRequest(url, path, {
      method,
      headers: {
        ...headers,
        ...(method === "POST" || body !== undefined
          ? { "Content-Length": body?.byteLength ?? 0 }
          : {}),
      },
      agents: question.agents,
      tls: question.tls,
      localAddress: question.localAddress,
    });
    const abort = (): void => {
      sent.destroy(new Error(`request to ${url}${path} aborted`));
    };
    if (signal?.aborted === true) abort();
    signal?.addEventListener("abort", abort, { once: true });
    const timer = setTimeout(() => {
      sent.destroy(new Error(`no answer from ${url}${path} within ${timeoutMs} ms`));
    }, timeoutMs);
    const settle = (f: () => void): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      f();
    };
    sent.on("error", (e) => settle(() => reject(e)));
    sent.on("response", (response) => {
      readAll(response, max).then(
        (bytes) => settle(() => resolve(toAnswer(response, bytes))),
        (e: unknown) => settle(() => reject(e)),
      );
    });
    sent.end(body);
  });
}

/**
 * Closes the connection if the request body stalls. It takes two checks, `silenceMs` apart, so that
 * a pause of this process is not blamed on the client. Unread buffered data counts as progress.
 */
export function endSilentBody(request: IncomingMessage, clock: Clock, silenceMs: number): void {
  const { socket } = request;
  let seen = -1;
  let cancel: Cancel;
  const look = (): void => {
    if (request.complete) return;
    if (socket.bytesRead === seen && request.readableLength === 0) {
      socket.destroy();
      return;
    }
    seen = socket.bytesRead;
    cancel = clock.after(silenceMs, look);
  };
  cancel = clock.after(silenceMs, look);
  request.once("close", () => cancel());
}

/** The response to GET /members. */
interface FetchedMembers {
  readonly clusterId: ClusterId;
  /** The raw body, for core/membership's decodeMembers. */
  readonly body: Uint8Array;
  /** The URL that answered. */
  readonly url: string;
}

interface MembersQuestion extends HowToDial {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly onFailure?: (url: string, problem: string) => void;
}

/**
 * Sends GET /members to all URLs at once, so that a silent one delays no other. Yields the valid
 * responses as they come. The open requests end when the caller leaves. Throws the signal's reason.
 */
export async function* fetchMembers(
  urls: readonly string[],
  { signal: stopping, onFailure, ...how }: MembersQuestion,
): AsyncGenerator<FetchedMembers> {
  const left = new AbortController();
  const ask = async (url: string): Promise<FetchedMembers | undefined> => {
    const signal = AbortSignal.any(stopping ? [left.signal, stopping] : [left.signal]);
    try {
      const { status, headers, body } = await askPeer(url, { ...how, path: "/members", signal });
      const id = headers["x-etcd-cluster-id"] ?? "";
      if (status === 200 && /^[0-9a-fA-F]{1,16}$/.test(id))
        return { clusterId: clusterId(BigInt(`0x${id}`)), body, url };
      throw new Error(`HTTP status ${status} without a cluster id`);
    } catch (error) {
      if (!signal.aborted) onFailure?.(url, messageOf(error));
      return undefined;
    }
  };
  const open = new Map(urls.map((url, at) => [at, ask(url).then((found) => ({ at, found }))]));
  try {
    while (open.size > 0) {
      const { at, found } = await Promise.race(open.values());
      open.delete(at);
      stopping?.throwIfAborted();
      if (found !== undefined) yield found;
    }
  } finally {
    left.abort();
  }
}

/**
 * Keep-alive connections, at most `maxFreeSockets` idle ones to each peer. No request waits for another's
 * connection, because a peer may hold a request for seconds. `idleMs` must be shorter than the peer's idle
 * timeout, because a request is lost if the peer closes the connection at the same moment.
 */
export class PeerAgents {
  readonly plain: Agent;
  readonly #kept: AgentOptions;
  readonly #secure = new Map<string, SecureAgent>();

  constructor(maxFreeSockets: number, idleMs: number) {
    this.#kept = { keepAlive: true, maxFreeSockets, timeout: idleMs };
    this.plain = new Agent(this.#kept);
  }

  /** Node keeps no connection whose request brings its own check of the certificate. So each name has an agent with that check. */
  secure(name: string, { checkServerIdentity }: ConnectionOptions): SecureAgent {
    const known = this.#secure.get(name);
    if (known !== undefined) return known;
    for (const [other, { sockets, freeSockets }] of this.#secure) {
      if (Object.keys({ ...sockets, ...freeSockets }).length === 0) this.#secure.delete(other);
    }
    const agent = verifyingAgent({
      ...this.#kept,
      ...(checkServerIdentity && { checkServerIdentity }),
      // No session resumption, so that the peer always sees the current certificate.
      maxCachedSessions: 0,
    });
    this.#secure.set(name, agent);
    return agent;
  }

  destroy(): void {
    this.plain.destroy();
    for (const agent of this.#secure.values()) agent.destroy();
  }
}

interface RequestStart extends HowToDial {
  readonly method?: "GET" | "POST";
  readonly headers?: Readonly<Record<string, string | number>>;
  /** If absent, the request uses a new connection. */
  readonly agents?: PeerAgents | undefined;
  /** Skips verification of the server's certificate. Only for requests without secrets. */
  readonly trustAnyone?: boolean;
}

/**
 * Starts a request to an http, https, unix or unixs URL. An invalid URL does not throw. It causes
 * an `error` event, like a refused connection.
 */
export function startRequest(url: string, path: string, start: RequestStart): ClientRequest {
  const { secure, name, options } = targetOf(url);
  const { method = "GET", headers = {}, agents, tls, localAddress } = start;
  // A name may resolve to IPv4 and IPv6. Only the local address's family is reachable.
  const from = { lookup, ...(localAddress && { localAddress, family: isIP(localAddress) }) };
  const common = { method, headers, path, ...options, ...from };
  if (!secure) return request({ ...common, agent: agents?.plain ?? false });
  const shown = tls?.dialOptions(name) ?? pemDialOptions({}, name);
  const trust = start.trustAnyone === true ? { rejectUnauthorized: false } : {};
  const agent = agents?.secure(name, shown) ?? verifyingAgent();
  return requestSecurely({ ...common, ...shown, ...trust, agent });
}

function toAnswer(response: IncomingMessage, body: Uint8Array): PeerResponse {
  const headers: Record<string, string | undefined> = {};
  for (const [name, value] of Object.entries(response.headers)) headers[name] = String(value);
  return { status: response.statusCode ?? 0, headers, body };
}
