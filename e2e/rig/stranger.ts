// A client without a user, which tries each member's pod from the moment that it has an address.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { until } from "../../rigs/until.ts";
import { Client, isEtcdError } from "../../src/client/index.ts";
import type { Pod } from "../../src/operator/types/index.ts";
import type { TestCluster } from "./cluster.ts";

const pollMs = 20;

export class Stranger implements AsyncDisposable {
  readonly #cluster: TestCluster;
  readonly #stop = new AbortController();
  /** By the pod's UID. */
  readonly #polls = new Map<string, Promise<void>>();
  readonly #finding: Promise<void>;
  /** The names of pods. */
  readonly #served = new Set<string>();
  readonly #refusing = new Set<string>();
  #unanswered = 0;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
    this.#finding = this.#findPods();
  }

  async #findPods(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      for (const pod of await this.#cluster.pods()) {
        const { uid = "" } = pod.metadata;
        if (pod.status?.podIP && !this.#polls.has(uid)) this.#polls.set(uid, this.#poll(pod));
      }
      await pause(5 * pollMs);
    }
  }

  /** A new client for each attempt, because one that has failed to connect backs off. */
  async #poll(pod: Pod): Promise<void> {
    const { name } = pod.metadata;
    const access = await this.#cluster.accessToPod(pod);
    while (!this.#stop.signal.aborted && !this.#refusing.has(name)) {
      using client = new Client({ ...access, requestTimeoutMs: 250 });
      try {
        // A learner serves only this kind of read.
        await client.kv.get("key", { serializable: true });
        this.#served.add(name);
      } catch (error) {
        if (isEtcdError(error, "UserEmpty") || isEtcdError(error, "PermissionDenied"))
          this.#refusing.add(name);
        else this.#unanswered++;
      }
      await pause(pollMs);
    }
  }

  /** Waits until this many pods have refused it, and fails if one has served it before that. */
  async wasRefusedBy(pods: number): Promise<string> {
    await until(`${pods} pods to refuse a stranger`, () => {
      return this.#refusing.size >= pods || this.#served.size > 0;
    });
    assert.deepEqual([...this.#served], []);
    return `${this.#unanswered} reads got no answer before the ${pods} pods refused one`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#finding;
    await Promise.all(this.#polls.values());
  }
}
