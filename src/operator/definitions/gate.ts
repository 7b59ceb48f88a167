/** Holds back every controller while the installed CRDs are not the operator's own. See DESIGN.md. */

import { messageOf } from "../../lib/caught.ts";
import { type Clock, type Logger, pause } from "../../ports/index.ts";
import type { KubeApi, Resource } from "../runtime/index.ts";
import { type KubeObject, mayHideFields } from "../types/index.ts";
import {
  checkDefinition,
  findOutdated,
  type OutdatedDefinition,
  outdatedMessage,
  ownResources,
} from "./check.ts";

const recheckWhileClosedMs = 2_000;
const recheckWhileOpenMs = 60_000;

export type GateState =
  | { readonly kind: "Unchecked" }
  | { readonly kind: "Open" }
  | { readonly kind: "Closed"; readonly outdated: readonly OutdatedDefinition[] };

interface GateOptions {
  readonly api: KubeApi;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Where the check may be sent. */
  readonly namespaces: readonly string[];
  /** Called before any controller goes on. */
  readonly onOpen: () => void;
}

export class DefinitionGate {
  /** For the controllers. Its reads throw instead of returning an object with hidden fields. */
  readonly api: KubeApi;
  readonly #options: GateOptions;
  #state: GateState = { kind: "Unchecked" };
  #checkedAtMs = 0;
  /** Keeps a lasting fault from being logged at every check. */
  #lastLogged = "";
  /** Wakes the workers that wait. */
  readonly #waiting = new Set<() => void>();

  constructor(options: GateOptions) {
    this.#options = options;
    this.api = this.#guarded(options.api);
  }

  get state(): GateState {
    return this.#state;
  }

  /** Resolves once the gate is open, or `signal` is aborted. */
  async untilOpen(signal: AbortSignal): Promise<void> {
    if (this.#state.kind === "Open" || signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    this.#waiting.add(wake);
    signal.addEventListener("abort", wake);
    await promise;
    signal.removeEventListener("abort", wake);
    this.#waiting.delete(wake);
  }

  /** Repeats the check until `signal` is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    for (;;) {
      await pause(clock, recheckWhileClosedMs, signal);
      if (signal.aborted) return;
      const isDue = clock.nowMs() - this.#checkedAtMs >= recheckWhileOpenMs;
      if (this.#state.kind !== "Open" || isDue) await this.check(signal);
    }
  }

  /** Opens or closes the gate. Without a verdict, it stays as it is. Never rejects. */
  async check(signal: AbortSignal): Promise<void> {
    const { api, clock, logger, namespaces } = this.#options;
    this.#checkedAtMs = clock.nowMs();
    try {
      const outdated = await findOutdated(api, namespaces, signal);
      if (outdated.length === 0) this.#open();
      else this.#close(outdated);
    } catch (error) {
      if (!signal.aborted && this.#isNews(messageOf(error)))
        logger.warn("the definitions could not be checked", { error });
    }
  }

  #open(): void {
    const { kind } = this.#state;
    this.#lastLogged = "";
    if (kind === "Open") return;
    if (kind === "Closed") this.#options.logger.info("the definitions are up to date");
    this.#state = { kind: "Open" };
    this.#options.onOpen();
    for (const wake of this.#waiting) wake();
  }

  #close(outdated: readonly OutdatedDefinition[]): void {
    this.#state = { kind: "Closed", outdated };
    const detail = outdatedMessage(outdated);
    if (this.#isNews(detail)) this.#options.logger.error("the definition is outdated", { detail });
  }

  #isNews(text: string): boolean {
    const isNew = text !== this.#lastLogged;
    this.#lastLogged = text;
    return isNew;
  }

  #guarded(api: KubeApi): KubeApi {
    const reads: Partial<Record<keyof KubeApi, unknown>> = {
      get: (...[resource, namespace, name, signal]: Parameters<KubeApi["get"]>) => {
        const read = () => api.get(resource, namespace, name, signal);
        return this.#readWhole(resource, read, (object) => [object], signal);
      },
      list: (...[resource, options]: Parameters<KubeApi["list"]>) => {
        const read = () => api.list(resource, options);
        return this.#readWhole(resource, read, ({ items }) => items, options?.signal);
      },
    };
    return new Proxy(api, {
      get: (_, method: keyof KubeApi) =>
        reads[method] ?? ((...args: unknown[]) => Reflect.apply(api[method], api, args)),
    });
  }

  /** A CRD may have been downgraded since the last check. Then this closes the gate, and throws. */
  async #readWhole<T>(
    resource: Resource,
    read: () => Promise<T>,
    objectsOf: (answer: T) => readonly KubeObject[],
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const answer = await read();
    if (!ownResources.includes(resource) || !objectsOf(answer).some(mayHideFields)) return answer;
    const { api, namespaces } = this.#options;
    const outdated = await checkDefinition(api, resource, namespaces, signal);
    // The CRD may have been upgraded after the first read.
    if (outdated === undefined) return read();
    if (this.#state.kind === "Open") this.#close([outdated]);
    throw new Error(outdatedMessage([outdated]));
  }
}
