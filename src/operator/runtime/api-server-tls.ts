/** Verifies the API server as kubectl does, and keeps the connections to it. */
import { Agent, type RequestOptions } from "node:https";
import { type DialOptions, pemDialOptions, verifyingAgent } from "../../trust/index.ts";

/** The options as @kubernetes/client-node fills them in. */
type KubeRequestOptions = RequestOptions & { ca?: Buffer; cert?: Buffer; key?: Buffer };

export class ApiServerTls {
  #current: { identity: string; dial: DialOptions; agent: Agent } | undefined;

  /** Changes the options of one request. New credentials close the connections of the former ones. */
  applyTo(options: RequestOptions): void {
    const { ca, cert, key, servername, rejectUnauthorized } = options as KubeRequestOptions;
    const identity = [ca, cert, key, servername, rejectUnauthorized].map(String).join("|");
    if (this.#current?.identity !== identity) {
      this.close();
      const dial = pemDialOptions({ ca, cert, key }, servername);
      // Node keeps no connection whose request brings a check of names that its agent lacks.
      this.#current = { identity, dial, agent: verifyingAgent({ keepAlive: true, ...dial }) };
    }
    Object.assign(options, this.#current.dial);
    // The library's own agent opens a connection for each request. One for `proxy-url` stays.
    if (options.agent?.constructor === Agent) options.agent = this.#current.agent;
  }

  close(): void {
    this.#current?.agent.destroy();
    this.#current = undefined;
  }
}
