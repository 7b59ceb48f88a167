// Generates write load through the client Service, and checks that acknowledged writes survive.

import assert from "node:assert/strict";
import { until } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import type { Access } from "./access.ts";
import { isSideBySide } from "./environment.ts";

/** Puts per second, all writers together; each on a connection of its own. */
const ratePerSecond = 100;
/**
 * Files that run side by side are short of processor time. Their writers send only one put in this
 * many, except while the test waits for puts.
 */
const idleStride = isSideBySide ? 4 : 1;
const writerCount = 4;
const inFlightMax = 50;
/** So short that a put lost with its leader does not hold up the next. */
const putMs = 2000;

interface Acknowledged {
  readonly key: string;
  readonly revision: number;
  readonly sentMs: number;
  readonly doneMs: number;
}

/**
 * Puts a new key every few milliseconds until `stop`. It does not wait for earlier responses, so it
 * measures the true length of an outage.
 */
export class Writers implements AsyncDisposable {
  readonly #access: Access;
  readonly #prefix: string;
  readonly #clients: Client[] = [];
  readonly #acknowledged: Acknowledged[] = [];
  readonly #timer: NodeJS.Timeout;
  #inFlight = 0;
  #sent = 0;
  #ticks = 0;
  #waiters = 0;
  #unknown = 0;

  /** No other writer may use `prefix`. */
  constructor(access: Access, prefix: string) {
    this.#access = access;
    this.#prefix = prefix;
    for (let i = 0; i < writerCount; i++) this.#clients.push(new Client(access));
    this.#timer = setInterval(() => this.#tick(), 1000 / ratePerSecond);
  }

  /** Waits until this many more puts are acknowledged. */
  async progress(count: number, seconds = 30): Promise<void> {
    const goal = this.#acknowledged.length + count;
    await this.#until(`${count} writes`, () => this.#acknowledged.length >= goal, seconds);
  }

  /** Milliseconds from `fromMs` (performance.now()) until a put sent after it is accepted. */
  async nextAccepted(fromMs: number, seconds = 60): Promise<number> {
    const isLater = (it: Acknowledged): boolean => it.sentMs >= fromMs;
    const first = await this.#until(
      "an accepted write",
      () => this.#acknowledged.find(isLater),
      seconds,
    );
    return first.doneMs - fromMs;
  }

  /** Stops the load and returns a summary. */
  async stop(): Promise<string> {
    clearInterval(this.#timer);
    await until("open puts to end", () => this.#inFlight === 0, 10);
    for (const client of this.#clients) client.close();
    return `${this.#acknowledged.length} writes acknowledged, ${this.#unknown} of unknown outcome, longest time without one ${this.longestGapMs()} ms`;
  }

  /**
   * For a recovery that may lose the end of the log. Checks every acknowledged put up to the last
   * surviving revision, and counts those kept and lost.
   */
  async assertWholeUpToItsEnd(
    access = this.#access,
  ): Promise<{ kept: number; givenUp: number; revision: number }> {
    using client = new Client(access);
    const { kvs } = await client.kv.get(this.#prefix, { prefix: true });
    const found = new Map(kvs.map((kv) => [Buffer.from(kv.key).toString(), kv]));
    const revision = Math.max(0, ...kvs.map((kv) => kv.modRevision));
    const due = this.#acknowledged.filter((it) => it.revision <= revision);
    const wrong = due.filter(({ key, revision: at }) => {
      const kv = found.get(key);
      return kv?.modRevision !== at || Buffer.from(kv.value).toString() !== valueFor(key);
    });
    assert.deepEqual(wrong, [], `${wrong.length} acknowledged writes before the end are lost`);
    return { kept: due.length, givenUp: this.#acknowledged.length - due.length, revision };
  }

  /** The longest time between two acknowledged puts. */
  longestGapMs(): number {
    const times = this.#acknowledged.map((it) => it.doneMs);
    const gaps = times.slice(1).map((time, i) => time - times[i]!);
    return Math.round(Math.max(0, ...gaps));
  }

  /** When the first put above this revision was acknowledged, by performance.now(). */
  firstAbove(revision: number): number | undefined {
    return this.#acknowledged.find((it) => it.revision > revision)?.doneMs;
  }

  /** Checks that every acknowledged put has its value and revision, and was written once. */
  async assertNothingLost(): Promise<void> {
    assert.ok(this.#acknowledged.length > 0, "nothing was acknowledged");
    using client = new Client(this.#access);
    const { kvs } = await client.kv.get(this.#prefix, { prefix: true });
    const found = new Map(kvs.map((kv) => [Buffer.from(kv.key).toString(), kv]));
    const lost = this.#acknowledged.filter(({ key, revision }) => {
      const kv = found.get(key);
      const value = kv && Buffer.from(kv.value).toString();
      return value !== valueFor(key) || kv?.modRevision !== revision || kv.version !== 1;
    });
    assert.deepEqual(lost, [], `${lost.length} acknowledged writes are lost or changed`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #until<T>(what: string, look: () => T | undefined | false, seconds: number): Promise<T> {
    this.#waiters++;
    try {
      return await until(what, look, seconds);
    } finally {
      this.#waiters--;
    }
  }

  #tick(): void {
    if (this.#ticks++ % idleStride !== 0 && this.#waiters === 0) return;
    if (this.#inFlight >= inFlightMax) return;
    const number = this.#sent++;
    void this.#put(this.#clients[number % writerCount]!, `${this.#prefix}${number}`);
  }

  async #put(client: Client, key: string): Promise<void> {
    this.#inFlight++;
    const sentMs = performance.now();
    try {
      const { header } = await client.kv.put(key, valueFor(key), { timeoutMs: putMs });
      const revision = header?.revision ?? 0;
      this.#acknowledged.push({ key, revision, sentMs, doneMs: performance.now() });
    } catch {
      this.#unknown++; // refused, or taken and not told: either may be
    } finally {
      this.#inFlight--;
    }
  }
}

const valueFor = (key: string): string => `value of ${key}`;
