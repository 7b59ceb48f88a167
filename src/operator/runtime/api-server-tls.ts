/** Verifies the API server as kubectl does, and keeps the connections to it. */
import type { Agent, RequestOptions } from "node:https";
import type { Cluster } from "@kubernetes/client-node";
import { type DialOptions, pemDialOptions, verifyingAgent } from "../../trust/index.ts";

/** The options as @kubernetes/client-node fills them in. */
type KubeRequestOptions = RequestOptions & { ca?: Buffer; cert?: Buffer; key?: Buffer };

export class ApiServerTls {
  readonly #proxyUrl: string | undefined;
  /** The library's agent serves plain HTTP and SOCKS proxies. */
  readonly #usesOwnAgent: boolean;
  #current: { identity: string; dial: DialOptions; agent: Agent } | undefined;

  constructor({ server, proxyUrl }: Pick<Cluster, "server" | "proxyUrl">) {
    this.#proxyUrl = proxyUrl;
    this.#usesOwnAgent = server.startsWith("https:") && !proxyUrl?.startsWith("socks");
  }

  /** Changes the options of one request. New credentials close the connections of the former ones. */
  applyTo(options: RequestOptions): void {
    const { ca, cert, key, servername, rejectUnauthorized } = options as KubeRequestOptions;
    const identity = [ca, cert, key, servername, rejectUnauthorized].map(String).join("|");
    if (this.#current?.identity !== identity) {
      this.close();
      const dial = pemDialOptions({ ca, cert, key }, servername);
      // The agent gets the same options as the request. Node does not reuse a connection if the
      // request has its own check of the server's name and the agent does not.
      const agent = verifyingAgent({
        keepAlive: true,
        ...dial,
        ...(this.#proxyUrl && { proxyEnv: { HTTPS_PROXY: this.#proxyUrl } }),
      });
      this.#current = { identity, dial, agent };
    }
    Object.assign(options, this.#current.dial);
    // The library's agent opens a connection for each request.
    if (this.#usesOwnAgent) options.agent = this.#current.agent;
  }

  close(): void {
    this.#current?.agent.destroy();
    this.#current = undefined;
  }
}
