/** Finds the route of a request under /v2/. */
import { ServerResponse } from "node:http";
import { isBelow } from "../../core/v2store/index.ts";
import { ClientMemory } from "../gateway/index.ts";
import { type HttpAnswer, OpenRequests } from "../http/index.ts";
import { refusalError, sendError, sendText } from "./answers.ts";
import { keep, readBody } from "./body.ts";
import { unescaped } from "./form.ts";
import type { V2Call, V2Context, V2Route } from "./types.ts";

/** Requests that may wait for the member to become ready. */
const waitingMax = 10_000;
/** Pipelined requests that may wait on one connection. A client that sends more is disconnected. */
const pipelinedMax = 1000;
/** The routes that read the tree, which has v2's users too. */
const inTree = /^\/v2\/(?:keys|auth)/;

export class V2Router {
  /** All requests but watches. */
  readonly open = new OpenRequests();
  readonly #context: V2Context;
  readonly #routes: readonly (readonly [prefix: string, route: V2Route])[];
  readonly #memory: ClientMemory;
  readonly #pipelined = new WeakMap<object, { count: number }>();
  /** The requests that have arrived in this turn. */
  readonly #arrived: (() => void)[] = [];
  readonly #waiting = new Set<() => void>();

  /** A route serves its prefix, such as `/v2/keys`, and every path below it. The first match counts. */
  constructor(context: V2Context, routes: Readonly<Record<string, V2Route>>) {
    this.#context = context;
    this.#routes = Object.entries(routes);
    this.#memory = new ClientMemory(context.heldBytesMax);
    context.member.whenReady(() => {
      for (const serve of this.#waiting) this.#enqueue(serve);
      this.#waiting.clear();
    });
  }

  /** Returns false, and does nothing, if the request is not for the v2 API. It must have passed `withCleanPath`. */
  serve(request: V2Call["request"], response: HttpAnswer): boolean {
    const url = request.url ?? "";
    if (!url.startsWith("/v2/")) return false;
    const cut = url.indexOf("?");
    const path = unescaped(cut < 0 ? url : url.slice(0, cut), "path");
    const query = cut < 0 ? "" : url.slice(cut + 1);
    const found = this.#routes.find(([prefix]) => path === prefix || isBelow(path, prefix));
    if (found === undefined) return false;
    const [prefix, route] = found;
    const call: V2Call = {
      request,
      response,
      path: path.slice(prefix.length),
      query,
      readBody: (bytesMax, done) => readBody(call, this.#memory, bytesMax, done),
      keep: (value, bytes) => keep(response, this.#memory, value, bytes),
      markAsWatch: this.open.add(response),
    };
    const serve = (): void => {
      const { refusal } = this.#context.member;
      if (refusal !== undefined && inTree.test(prefix)) sendError(response, refusalError(refusal));
      else route(call);
    };
    this.#inOrder(call, () => this.#whenReady(response, serve));
    return true;
  }

  /**
   * A pipelined request waits until those before it are answered, so that it sees their writes. Until then its
   * response has no socket, and would not notice that the client has left.
   */
  #inOrder({ request, response }: V2Call, serve: () => void): void {
    if (!(response instanceof ServerResponse) || response.socket !== null) {
      serve();
      return;
    }
    const waiting = this.#pipelined.getOrInsert(request.socket, { count: 0 });
    if (++waiting.count > pipelinedMax) request.socket.destroy();
    response.once("socket", () => {
      waiting.count--;
      serve();
    });
  }

  /** Reading all sockets first and then answering all takes less CPU than alternating between the two. */
  #enqueue(serve: () => void): void {
    if (this.#arrived.push(serve) > 1) return;
    this.#context.clock.soon(() => {
      for (const next of this.#arrived.splice(0)) next();
    });
  }

  /** As with v3, clients are served once the member is known to its cluster. */
  #whenReady(response: HttpAnswer, serve: () => void): void {
    if (this.#context.member.isPublished) this.#enqueue(serve);
    else if (this.#waiting.size >= waitingMax) sendText(response, 503, "the member is not ready\n");
    else {
      this.#waiting.add(serve);
      response.once("close", () => this.#waiting.delete(serve));
    }
  }
}
