/**
 * Keeps a local copy of a collection by list and watch. After any error it backs off and retries,
 * and it lists again if its resourceVersion has expired.
 */
import { type Clock, type Logger, pause, type Random } from "../../ports/index.ts";
import type { KubeApi } from "./kube-api.ts";
import { isExpired, KubeError } from "./kube-error.ts";
import type { KubeObject } from "./objects.ts";
import type { Resource } from "./resource.ts";

interface InformerOptions<T extends KubeObject> {
  readonly api: KubeApi;
  readonly resource: Resource;
  /** Undefined: all namespaces. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Called once per change, never for an object that stayed the same; must not throw. */
  readonly onChange: (now: T | undefined, before: T | undefined) => void;
  readonly onRestart?: (reason: string) => void;
  /** Called when `forbidden` turns false. */
  readonly onPermitted?: () => void;
}

/**
 * The server ends each watch after this time, plus up to a quarter. It need not send bookmarks, so
 * that end may be the only sign of life. Many load balancers cut a connection after 60 silent seconds.
 */
const watchSeconds = 45;
/** A watch that ends sooner counts as a failure, so that the next one waits. */
const watchMsMin = 1000;

export class Informer<T extends KubeObject> {
  readonly #options: InformerOptions<T>;
  readonly #store = new Map<string, T>();
  /** Where the next watch starts. Undefined if a list must come first. */
  #version: string | undefined;
  #synced = false;
  #forbidden = false;
  #failures = 0;
  #hasFailed = false;
  /** True from `relist` until its list has come. */
  #isStale = false;
  /** Ends the present list, watch or pause. */
  #round = new AbortController();
  /** When the API server last answered, by the monotonic clock. */
  #answeredMs: number;

  constructor(options: InformerOptions<T>) {
    this.#options = options;
    this.#answeredMs = options.clock.nowMs();
  }

  /** Whether the first list has come. */
  get synced(): boolean {
    return this.#synced;
  }

  /** True if the first list has arrived and no request has failed since the last response. */
  get isWatching(): boolean {
    return this.#synced && !this.#hasFailed && !this.#isStale;
  }

  /** True from a 403, for example in a deleted namespace, until the next success. */
  get forbidden(): boolean {
    return this.#forbidden;
  }

  /** Milliseconds since the last list, event or clean end of a watch. Normally under a minute. */
  silentMs(): number {
    return this.#options.clock.nowMs() - this.#answeredMs;
  }

  get(namespace: string, name: string): T | undefined {
    return this.#store.get(`${namespace}/${name}`);
  }

  values(): IterableIterator<T> {
    return this.#store.values();
  }

  /**
   * Reads every object again. A new CRD can show more of an object's fields, with no watch event
   * and no new resourceVersion.
   */
  relist(): void {
    this.#isStale = true;
    this.#round.abort();
  }

  /** Runs until `signal` is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.#round = new AbortController();
      const round = AbortSignal.any([signal, this.#round.signal]);
      if (this.#isStale) this.#version = undefined;
      try {
        this.#version ??= await this.#list(round);
        await this.#watch(this.#version, round);
        this.#failures = 0;
      } catch (error) {
        if (round.aborted) continue;
        this.#forbidden ||= error instanceof KubeError && error.status === 403;
        if (isExpired(error) || this.#failures >= 3) this.#version = undefined;
        await this.#backOff(error, round);
      }
    }
  }

  /** Replaces the store. Objects that are missing from the list are reported as deleted. */
  async #list(signal: AbortSignal): Promise<string> {
    const { api, resource, namespace, labelSelector } = this.#options;
    const list = await api.list<T>(resource, { namespace, labelSelector, signal });
    signal.throwIfAborted();
    this.#markAnswered();
    const gone = new Set(this.#store.keys());
    for (const item of list.items) {
      gone.delete(keyOf(item));
      this.#put(item);
    }
    for (const key of gone) this.#remove(key);
    this.#synced = true;
    this.#isStale = false;
    return list.resourceVersion;
  }

  /** Follows one watch to its end. Throws if the next one must wait. */
  async #watch(from: string, signal: AbortSignal): Promise<void> {
    const { api, resource, namespace, labelSelector, clock, random } = this.#options;
    // Add jitter, so that the watches of many informers do not all end together.
    const timeoutSeconds = watchSeconds + random.below(Math.ceil(watchSeconds / 4));
    let isEarly = true;
    const cancel = clock.after(watchMsMin, () => {
      isEarly = false;
    });
    const events = api.watch<T>(resource, {
      namespace,
      labelSelector,
      resourceVersion: from,
      timeoutSeconds,
      idleTimeoutMs: 2 * timeoutSeconds * 1000,
      signal,
    });
    try {
      for await (const event of events) {
        this.#markAnswered();
        this.#failures = 0;
        this.#version = event.object.metadata.resourceVersion ?? this.#version;
        if (event.type === "DELETED") this.#remove(keyOf(event.object), event.object);
        else if (event.type !== "BOOKMARK") this.#put(event.object);
      }
    } catch (error) {
      if (isExpired(error) || this.#version === from || isEarly || signal.aborted) throw error;
      // A broken connection loses no events: the next watch continues from the last one.
      this.#options.onRestart?.("broken");
      return;
    } finally {
      cancel();
    }
    if (isEarly) throw new KubeError(0, "Ended", "the server ended the watch at once");
    this.#markAnswered();
  }

  async #backOff(error: unknown, signal: AbortSignal): Promise<void> {
    this.#failures += 1;
    this.#hasFailed = true;
    const ceiling = Math.min(250 * 2 ** Math.min(this.#failures, 7), 30_000);
    const ms = ceiling / 2 + this.#options.random.below(Math.ceil(ceiling / 2));
    const reason = isExpired(error) ? "expired" : "error";
    this.#options.onRestart?.(reason);
    const fields = { resource: this.#options.resource.plural, error, failures: this.#failures, ms };
    if (reason === "expired") this.#options.logger.debug("watch expired, listing again", fields);
    else if (this.#options.resource.optional && this.#failures > 1) {
      this.#options.logger.debug("watch failed again", fields);
    } else this.#options.logger.warn("watch failed, trying again", fields);
    await pause(this.#options.clock, ms, signal);
  }

  #markAnswered(): void {
    const wasForbidden = this.#forbidden;
    this.#forbidden = false;
    this.#hasFailed = false;
    this.#answeredMs = this.#options.clock.nowMs();
    if (wasForbidden) this.#options.onPermitted?.();
  }

  #put(whole: T): void {
    // managedFields are a large part of each object, and nothing reads them.
    const { managedFields: _, ...metadata } = whole.metadata;
    const object = { ...whole, metadata };
    const key = keyOf(object);
    const before = this.#store.get(key);
    const isChanged = before?.metadata.resourceVersion !== object.metadata.resourceVersion;
    if (isChanged || this.#isStale) this.#store.set(key, object);
    if (isChanged) this.#options.onChange(object, before);
  }

  #remove(key: string, last?: T): void {
    const before = this.#store.get(key) ?? last;
    if (!this.#store.delete(key)) return;
    this.#options.onChange(undefined, before);
  }
}

const keyOf = (object: KubeObject): string =>
  `${object.metadata.namespace ?? ""}/${object.metadata.name}`;
