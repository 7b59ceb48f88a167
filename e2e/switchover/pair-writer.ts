// Writes slowly to both sides of a pair at all times, so that it notices if both take writes.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { Hopeless, NotYet } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import type { Access } from "../rig/access.ts";
import { untilLasting } from "../rig/until-lasting.ts";

const pauseMs = 500;
const putMs = 5000;
const patienceSeconds = 360;

interface Write {
  readonly side: string;
  readonly key: string;
  readonly revision: number;
  mayBeLost?: boolean;
}

/** It is asked for each connection, because a recreated Service has another address. */
type FindSide = (side: string) => Promise<Access>;

export class PairWriter {
  readonly prefix: string;
  readonly #find: FindSide;
  /** In the order in which they were acknowledged. */
  readonly #writes: Write[] = [];
  readonly #lastErrors = new Map<string, unknown>();
  readonly #loops: Promise<void>[];
  #sent = 0;
  #isStopped = false;

  constructor(sides: readonly string[], find: FindSide, prefix: string) {
    this.#find = find;
    this.prefix = prefix;
    this.#loops = sides.map((side) => this.#keepWriting(side));
  }

  /** The sides in the order in which they have taken writes. */
  get turns(): string[] {
    return this.#writes.map((it) => it.side).filter((side, i, all) => side !== all[i - 1]);
  }

  /** The revisions that the side has acknowledged. */
  revisionsOf(side: string): number[] {
    return this.#writes.filter((it) => it.side === side).map((it) => it.revision);
  }

  /** Waits until the side has taken ten more writes, and resolves to the tenth's revision. */
  progress(side: string): Promise<number> {
    const from = this.#writes.length;
    const look = (): number => {
      this.#assertOneWriter();
      const tenth = this.#writes.slice(from).filter((it) => it.side === side)[9];
      if (tenth === undefined) throw new NotYet(String(this.#lastErrors.get(side)));
      return tenth.revision;
    };
    return untilLasting(`writes to ${side}`, look, patienceSeconds);
  }

  /** For a side that is gone. Its writes after it has come back are not excused. */
  excuseAbove(side: string, archivedRevision: number): void {
    for (const write of this.#writes) {
      if (write.side === side && write.revision > archivedRevision) write.mayBeLost = true;
    }
  }

  /** Checks that this side has the writes of both, and resolves to a summary. */
  async assertNothingLost(side: string): Promise<string> {
    this.#assertOneWriter();
    const due = [...this.#writes];
    const { kvs } = await untilLasting(`a read from ${side}`, async () => {
      using client = new Client(await this.#find(side));
      return await client.kv.get(this.prefix, { prefix: true });
    });
    const found = new Map(kvs.map((kv) => [Buffer.from(kv.value).toString(), kv.modRevision]));
    const missing = due.filter(({ key, revision }) => found.get(key) !== revision);
    const lost = missing.filter((it) => !it.mayBeLost);
    assert.deepEqual(lost, [], `${side} lacks ${lost.length} acknowledged writes`);
    return `${due.length} writes acknowledged, ${missing.length} lost with a namespace`;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** A second writer, or a side that serves old data, makes a revision repeat or fall. */
  #assertOneWriter(): void {
    for (const [i, write] of this.#writes.entries()) {
      const earlier = this.#writes[i - 1];
      if (earlier === undefined || write.revision > earlier.revision) continue;
      throw new Hopeless(`the revision did not rise: ${JSON.stringify([earlier, write])}`);
    }
  }

  async #keepWriting(side: string): Promise<void> {
    while (!this.#isStopped) {
      try {
        using client = new Client(await this.#find(side));
        while (!this.#isStopped) {
          const key = `${this.prefix}${this.#sent++}`;
          const { header } = await client.kv.put(key, key, { timeoutMs: putMs });
          this.#writes.push({ side, key, revision: header?.revision ?? 0 });
          await pause(pauseMs);
        }
      } catch (error) {
        this.#lastErrors.set(side, error);
        await pause(pauseMs);
      }
    }
  }
}
