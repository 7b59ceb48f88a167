/** Checks that the members of a restored or recovered cluster have the same data. */

import { pause } from "../../../ports/index.ts";
import type { EtcdCluster } from "../../types/index.ts";
import { forQuota } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import type { Observed, ObservedIncarnation } from "./types.ts";

type Hashes = NonNullable<Observed["hashes"]>;

/** A member that has not answered by then is asked again. */
const callMs = 30 * 60_000;
/** A reconcile waits this long for the answers, which is enough for small data. */
const waitMs = 1_000;

/**
 * HashKV of all voters at the newest revision that they all had. It reads every key, so it runs only
 * at the end of a transition. The calls stay open across reconciles, because they take as long as
 * the data needs.
 */
export class HashComparison {
  #token: string | undefined;
  #stop = new AbortController();
  #running: Promise<void> | undefined;
  #last: Hashes | undefined;
  #hasFailed = false;

  /** Starts a comparison unless one runs, and returns the result of the last one that ended. */
  async observe(
    cluster: EtcdCluster,
    incarnation: ObservedIncarnation,
    endpoints: ReadonlyMap<string, string>,
    c: ObserveContext,
  ): Promise<Pick<Observed, "hashes" | "hashFailed">> {
    const { transition, clusterToken } = cluster.status ?? {};
    const isDue = transition?.phase === "Growing" && transition.token === clusterToken;
    if (!isDue || clusterToken !== this.#token) this.stop();
    if (!isDue) return {};
    this.#token = clusterToken;
    const voters = incarnation.members.filter((m) => m.peer !== undefined && !m.peer.learner);
    const names = voters.map((m) => m.name);
    const revision = Math.min(...voters.map((m) => m.probe?.revision ?? 0));
    if (voters.length < cluster.spec.replicas || !(revision > 0)) return {};
    const isCurrent = (): boolean =>
      [...(this.#last?.byMember.keys() ?? [])].join() === names.join();
    const agrees = isCurrent() && new Set(this.#last?.byMember.values()).size === 1;
    if (!agrees && this.#running === undefined) {
      const ask = (name: string, signal: AbortSignal): Promise<number> =>
        c.etcd.hashKV(endpoints.get(name) ?? "", revision, signal, forQuota(cluster, callMs));
      this.#running = this.#compare(names, revision, ask);
      await Promise.race([this.#running, pause(c.clock, waitMs, c.signal)]);
    }
    return {
      ...(this.#last && isCurrent() ? { hashes: this.#last } : {}),
      hashFailed: this.#hasFailed,
    };
  }

  /** Ends the open calls, and forgets their results. */
  stop(): void {
    if (this.#token === undefined) return;
    this.#stop.abort();
    this.#stop = new AbortController();
    this.#token = this.#running = this.#last = undefined;
    this.#hasFailed = false;
  }

  async #compare(
    names: readonly string[],
    revision: number,
    ask: (name: string, signal: AbortSignal) => Promise<number>,
  ): Promise<void> {
    const stopped = this.#stop.signal;
    const ended = new AbortController();
    const signal = AbortSignal.any([stopped, ended.signal]);
    const answers = names.map(async (name) => [name, await ask(name, signal)] as const);
    // The revision was compacted or a member failed. The next reconcile starts again.
    const hashes = await Promise.all(answers).catch(() => undefined);
    ended.abort();
    if (stopped.aborted) return;
    this.#running = undefined;
    this.#hasFailed = hashes === undefined;
    if (hashes !== undefined) this.#last = { revision, byMember: new Map(hashes) };
  }
}
