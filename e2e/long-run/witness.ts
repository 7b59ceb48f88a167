// An application with a password. It records every change, and so knows each state that a restore may give.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { Client } from "../../src/client/index.ts";
import type { mvccpb } from "../../src/proto/index.ts";
import { credentialsIn } from "../rig/index.ts";
import { cluster } from "./site.ts";

interface Change {
  readonly revision: number;
  readonly key: string;
  /** Absent for a deletion. */
  readonly row?: string;
}

/** An acknowledged put, which ties a revision to the clock. */
export interface Tick {
  readonly revision: number;
  readonly sentMs: number;
  readonly doneMs: number;
}

const tickKey = "/tick";
const tickPauseMs = 500;

export const entryOf = (kv: mvccpb.KeyValue): [key: string, row: string] => [
  Buffer.from(kv.key).toString(),
  `${crc32(kv.value)} @${kv.createRevision} @${kv.modRevision} v${kv.version} lease ${kv.lease}`,
];

export class Witness {
  readonly ticks: Tick[] = [];
  readonly #changes: Change[] = [];
  /** A new cluster is at revision 1. */
  revision = 1;

  /** Connects with the present certificate, logs in, and then watches and writes for this long. */
  async attend(seconds: number): Promise<void> {
    const access = await cluster.access();
    const { password, ...files } = await credentialsIn(cluster.namespace, "app-credentials");
    const user = { name: "app", password: password.toString() };
    using client = new Client({ ...access, tls: { ...access.tls, ...files }, user });
    const signal = AbortSignal.timeout(seconds * 1000);
    const before = this.ticks.length;
    const [refusal] = await Promise.all([this.#tick(client, signal), this.#watch(client, signal)]);
    assert.ok(this.ticks.length > before, `no put was acknowledged: ${refusal}`);
  }

  /** Resolves to the last error. A change of leader may cause some. */
  async #tick(client: Client, signal: AbortSignal): Promise<unknown> {
    let refusal: unknown;
    while (!signal.aborted) {
      const sentMs = Date.now();
      try {
        const { header } = await client.kv.put(tickKey, String(sentMs));
        this.ticks.push({ revision: header?.revision ?? 0, sentMs, doneMs: Date.now() });
      } catch (error) {
        refusal = error;
      }
      await pause(tickPauseMs);
    }
    return refusal;
  }

  async #watch(client: Client, signal: AbortSignal): Promise<void> {
    const options = { fromKey: true, startRevision: this.revision + 1, signal };
    try {
      for await (const { events } of client.watch.watch("", options)) this.#record(events);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  #record(events: readonly mvccpb.Event[]): void {
    const kvs = events.flatMap((it) => it.kv ?? []);
    for (const [revision, changed] of Map.groupBy(kvs, (it) => it.modRevision)) {
      assert.equal(revision, this.revision + 1, "the watch skipped or repeated a revision");
      this.revision = revision;
      for (const kv of changed) {
        const [key, row] = entryOf(kv);
        this.#changes.push({ revision, key, ...(kv.version > 0 && { row }) });
      }
    }
  }

  stateAt(revision: number): Map<string, string> {
    assert.ok(revision <= this.revision, `the watch has not reached revision ${revision}`);
    const state = new Map<string, string>();
    for (const { key, row } of this.#changes.filter((it) => it.revision <= revision)) {
      if (row === undefined) state.delete(key);
      else state.set(key, row);
    }
    return state;
  }

  /** Each acknowledged revision must be that of exactly one write, to a key with this prefix. */
  assertSaw(prefix: string, acknowledged: readonly number[]): void {
    const puts = this.#changes.filter((it) => it.row !== undefined && it.key.startsWith(prefix));
    const seen = new Set(puts.map((it) => it.revision));
    assert.ok(acknowledged.length > 0, "nothing was acknowledged");
    assert.deepEqual(
      acknowledged.filter((it) => !seen.delete(it)),
      [],
    );
  }
}
