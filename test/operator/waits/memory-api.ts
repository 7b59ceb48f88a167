// An API server in memory, so that a whole operator can run on a manual clock. It validates nothing.

import { EventEmitter, once } from "node:events";
import {
  type KubeApi,
  KubeError,
  type Resource,
  timeText,
  type WatchEvent,
} from "../../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../../src/operator/types/index.ts";
import type { Clock } from "../../../src/ports/index.ts";

type Args<Method extends keyof KubeApi> = Parameters<KubeApi[Method]>;

function merged(old: unknown, patch: unknown): unknown {
  if (typeof patch !== "object" || patch === null || Array.isArray(patch))
    return patch ?? undefined;
  const result: Record<string, unknown> = { ...(old as object) };
  for (const [key, value] of Object.entries(patch)) result[key] = merged(result[key], value);
  return result;
}

const matches = ({ metadata: { labels = {} } }: KubeObject, selector = ""): boolean =>
  (selector.match(/[^,]+/g) ?? [])
    .map((term) => term.split("="))
    .every(([key = "", value]) => (value === undefined ? key in labels : labels[key] === value));

/** Has one namespace. */
export class MemoryApi {
  requests = 0;
  /** Refuses every new request. Open watches go on, because rights are checked only at their start. */
  isForbidden = false;
  /** Answers the check of the CRDs with this error. */
  checkError: KubeError | undefined;
  /** Every change. An object's resourceVersion is its position here, from 1. */
  readonly changes: WatchEvent<KubeObject>[] = [];
  readonly #objects = new Map<string, KubeObject>();
  readonly #watchers = new EventEmitter().setMaxListeners(0);
  readonly #clock: Clock;
  #watchesEnd = new AbortController();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  all<T extends KubeObject>({ kind }: Resource): T[] {
    return [...this.#objects.values()].filter((it) => it.kind === kind) as T[];
  }

  find<T extends KubeObject>({ kind }: Resource, name: string): T | undefined {
    return this.#objects.get(`${kind}/${name}`) as T | undefined;
  }

  put(
    { kind, apiVersion }: Resource,
    object: Pick<KubeObject, "metadata" | "spec" | "status">,
    mode = "",
  ): KubeObject {
    const key = `${kind}/${object.metadata.name}`;
    const resourceVersion = String(this.changes.length + 1);
    const creationTimestamp = timeText(this.#clock.wallMs());
    const metadata = {
      namespace: "default",
      uid: `uid-${resourceVersion}`,
      generation: 1,
      creationTimestamp,
      ...this.#objects.get(key)?.metadata,
      ...object.metadata,
      resourceVersion,
    };
    const stored: KubeObject = JSON.parse(
      JSON.stringify({ ...object, kind, apiVersion, metadata }),
    );
    if (/dryRun/i.test(mode) || kind === "Event") return stored;
    this.#objects.set(key, stored);
    this.#announce("MODIFIED", stored);
    return stored;
  }

  remove({ kind, metadata }: KubeObject): void {
    const object = this.#objects.get(`${kind}/${metadata.name}`);
    if (object === undefined) return;
    this.#objects.delete(`${kind}/${metadata.name}`);
    this.#announce("DELETED", object);
    for (const child of this.#objects.values()) {
      if (child.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid))
        this.remove(child);
    }
  }

  /** Breaks the connections of all open watches. */
  endWatches(): void {
    this.#watchesEnd.abort();
    this.#watchesEnd = new AbortController();
  }

  #authorize(): void {
    if (this.isForbidden) throw new KubeError(403, "Forbidden", "no Role allows that");
  }

  /** A client whose requests are counted. */
  client(): KubeApi {
    const get = (resource: Resource, _namespace: unknown, name: string): KubeObject => {
      const found = this.find(resource, name);
      if (found === undefined) throw new KubeError(404, "NotFound", `${name} not found`);
      return found;
    };
    const calls = {
      get,
      list: (...[resource, options]: Args<"list">) => ({
        resourceVersion: String(this.changes.length),
        items: this.all(resource).filter((it) => matches(it, options?.labelSelector)),
      }),
      create: (...[resource, object, , mode]: Args<"create">) => this.put(resource, object, mode),
      apply: (...[resource, object, , mode]: Args<"apply">) => this.put(resource, object, mode),
      replace: (...[resource, object]: Args<"replace">) => this.put(resource, object),
      replaceStatus: (...[resource, object, , mode]: Args<"replaceStatus">) => {
        if (mode === "strictDryRun" && this.checkError) throw this.checkError;
        const { name, resourceVersion } = object.metadata;
        if (get(resource, "", name).metadata.resourceVersion !== resourceVersion)
          throw new KubeError(409, "Conflict", `${name} was modified`);
        return this.put(resource, object, mode);
      },
      patch: (...[resource, , name, body, , mode]: Args<"patch">) =>
        this.put(resource, merged(get(resource, "", name), body) as KubeObject, mode),
      delete: (...[resource, , name]: Args<"delete">) => this.remove(get(resource, "", name)),
    };
    const counted = Object.entries(calls).map(([method, call]) => [
      method,
      async (...args: unknown[]) => {
        // The check of the CRDs costs the same for any number of objects.
        if (!args.includes("strictDryRun")) this.requests += 1;
        this.#authorize();
        return Reflect.apply(call, undefined, args);
      },
    ]);
    return {
      ...Object.fromEntries(counted),
      server: () => ({ server: "https://kubernetes.test" }),
      watch: this.#watch.bind(this),
      async *logs() {},
      close() {},
    };
  }

  async *#watch(...[{ kind }, options]: Args<"watch">): AsyncGenerator<WatchEvent<KubeObject>> {
    this.#authorize();
    const signal = AbortSignal.any([this.#watchesEnd.signal, options.signal]);
    for (let next = Number(options.resourceVersion); ; next++) {
      if (next === this.changes.length) await once(this.#watchers, kind, { signal });
      const change = this.changes[next];
      if (change?.object.kind === kind && matches(change.object, options.labelSelector))
        yield change;
    }
  }

  #announce(type: "MODIFIED" | "DELETED", object: KubeObject): void {
    this.changes.push({ type, object });
    this.#watchers.emit(object.kind);
  }
}
