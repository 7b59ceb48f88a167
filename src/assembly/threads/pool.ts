// Starts and ends the client threads, and gives them connections (DESIGN.md).

import type { Socket } from "node:net";
import { performance } from "node:perf_hooks";
import type { ThreadFigures } from "../../api/index.ts";
import { errorOf } from "../../lib/caught.ts";
import type { Cancel } from "../../ports/index.ts";
import type { SparedCalls } from "../../rpc/index.ts";
import { addStats, createUsageTable, RpcServer, type ServerStats, Share } from "../../rpc/index.ts";
import type { TlsContexts } from "../../tls/index.ts";
import { type PortKind, tickMs } from "./messages.ts";
import { type Place, Placement } from "./placement.ts";
import { ClientThread, type Serving } from "./thread.ts";

/** A thread without connections ends after this time. */
const idleMs = 60_000;
/** The place of a thread that has failed stays empty for this time. */
const retryMs = 10_000;
/** How long a scrape waits for a thread's figures. It then uses the previous ones. */
const statsMs = 1000;
/** How long a thread may take to close, and to report the end of its drain. */
const closeMs = 200;

interface ClientThreadsOptions extends Serving {
  /** The most threads. With 0 this class only owns the main thread's server. */
  readonly threads: number;
  /** Connections that the main thread serves before it passes any to a thread. */
  readonly keptOnMain: number;
  readonly tls: TlsContexts | undefined;
}

interface Running {
  readonly thread: ClientThread;
  lastUsedMs: number;
}

export class ClientThreads {
  /** Serves the connections that stay on the main thread. */
  readonly rpc: RpcServer;
  readonly #options: ClientThreadsOptions;
  readonly #placement: Placement;
  readonly #usage: Int32Array;
  readonly #running = new Map<Place, Running>();
  /** The counters of threads that have ended. */
  #ended: ServerStats | undefined;
  #refreshing: Promise<void> | undefined;
  #loop = performance.eventLoopUtilization();
  #cancelTick: Cancel | undefined;
  readonly #retryMs = new Map<Place, number>();
  #isFull = false;

  constructor(options: ClientThreadsOptions) {
    const { threads, keptOnMain, limits } = options;
    this.#options = options;
    this.#placement = new Placement(threads, keptOnMain);
    this.#usage = createUsageTable(1 + 2 * threads);
    const share = threads === 0 ? undefined : new Share(this.#usage, 0, limits);
    this.rpc = new RpcServer({ ...options, share });
    if (threads > 0) this.#cancelTick = options.clock.after(tickMs, () => this.#tick());
  }

  /** A listener's `divert`. Undefined without threads. Node cannot move a Unix socket to a thread. */
  divertFor(port: PortKind, isTcp: boolean): ((socket: Socket) => boolean) | undefined {
    if (this.#options.threads === 0) return undefined;
    return (socket) => {
      if (!this.#admits()) {
        socket.destroy();
        return true;
      }
      if (isTcp && this.#passToThread(socket, port)) return true;
      const { main } = this.#placement;
      main.connections++;
      socket.once("close", () => main.connections--);
      return false;
    };
  }

  /** Of the whole process. The threads' part is as old as the last `refresh`. */
  stats(): ServerStats {
    const others = [this.#ended, ...this.#threads().map(({ stats }) => stats)];
    return others.filter((stats) => stats !== undefined).reduce(addStats, this.rpc.stats());
  }

  figures(): ThreadFigures[] {
    return [...this.#running].map(([place, { thread }]) => ({
      number: this.#numberOf(place),
      connections: place.connections,
      calls: thread.calls,
      cpuSeconds: thread.cpuSeconds,
    }));
  }

  /** Fetches the threads' counters. A scrape that finds a fetch under way waits for that one. */
  refresh(): Promise<void> | undefined {
    if (this.#running.size === 0) return undefined;
    this.#refreshing ??= Promise.all(
      this.#threads().map((thread) => thread.ask({ kind: "stats" }, statsMs)),
    ).then(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** `RpcServer.goAway` on every thread. */
  goAway(): void {
    this.rpc.goAway();
    for (const thread of this.#threads()) thread.goAway();
  }

  /** `RpcServer.setAway` on every thread, also on those that start later. */
  setAway(isAway: boolean): void {
    this.rpc.setAway(isAway);
    for (const thread of this.#threads()) thread.setAway(isAway);
  }

  /** `RpcServer.setGreetsLate` on every thread, also on those that start later. */
  setGreetsLate(greetsLate: boolean): void {
    this.rpc.setGreetsLate(greetsLate);
    for (const thread of this.#threads()) thread.setGreetsLate(greetsLate);
  }

  /** `RpcServer.dismiss` on every thread. Stop the listeners first. A thread gets `timeoutMs` to answer. */
  async dismiss(noticeMs: number, timeoutMs: number): Promise<void> {
    this.#cancelTick?.();
    const question = { kind: "dismiss", noticeMs } as const;
    const answers = this.#threads().map((thread) => thread.ask(question, timeoutMs));
    await Promise.all([this.rpc.dismiss(noticeMs), ...answers]);
  }

  /** `RpcServer.drain` on every thread. Stop the listeners first. */
  async drain(timeoutMs: number, spared?: SparedCalls): Promise<void> {
    this.#cancelTick?.();
    const question = { kind: "drain", timeoutMs, spared } as const;
    const waitMs = (spared?.timeoutMs ?? timeoutMs) + closeMs;
    const drains = this.#threads().map((thread) => thread.ask(question, waitMs));
    await Promise.all([this.rpc.drain(timeoutMs, spared), ...drains]);
  }

  /** Cuts all connections and ends the threads. */
  async close(): Promise<void> {
    this.#cancelTick?.();
    await Promise.all([this.rpc.close(), ...this.#threads().map((t) => t.close(closeMs))]);
  }

  #threads(): ClientThread[] {
    return [...this.#running.values()].map(({ thread }) => thread);
  }

  #numberOf(place: Place): number {
    return this.#placement.threads.indexOf(place) + 1;
  }

  /** The limit on connections holds for all threads together. */
  #admits(): boolean {
    const { main, threads } = this.#placement;
    const { connections } = this.#options.limits;
    const isFull = threads.reduce((n, p) => n + p.connections, main.connections) >= connections;
    if (isFull && !this.#isFull) {
      const msg = "too many connections; closing new ones until some end";
      this.#options.logger.warn(msg, { connections });
    }
    this.#isFull = isFull;
    return !isFull;
  }

  /** Returns false if the socket stays on the main thread. */
  #passToThread(socket: Socket, port: PortKind): boolean {
    const { clock, tls, logger } = this.#options;
    const place = this.#placement.choose(clock.nowMs());
    if (place === this.#placement.main) return false;
    const running = this.#running.get(place) ?? this.#start(place);
    if (running === undefined) return false;
    if (port.secure) tls?.refresh();
    try {
      running.thread.give(socket, port, port.secure ? tls?.servingState() : undefined);
    } catch (error) {
      // A transfer needs a second file descriptor for a moment.
      logger.warn("failed to hand a connection to a client thread", { error });
      socket.destroy();
      return true;
    }
    running.lastUsedMs = clock.nowMs();
    place.connections++;
    return true;
  }

  #start(place: Place): Running | undefined {
    const number = this.#numberOf(place);
    let thread: ClientThread;
    try {
      thread = new ClientThread(this.#options, this.rpc.room, this.#usage, 2 * number - 1, {
        connectionClosed: () => place.connections--,
        ended: (error) => this.#threadEnded(place, error),
      });
    } catch (error) {
      this.#threadEnded(place, errorOf(error));
      return undefined;
    }
    if (this.rpc.isAway) thread.setAway(true);
    if (this.rpc.greetsLate) thread.setGreetsLate(true);
    const running = { thread, lastUsedMs: 0 };
    this.#running.set(place, running);
    place.state = "running";
    this.#options.logger.info("started a client thread", { thread: number });
    return running;
  }

  #threadEnded(place: Place, error: Error | undefined): void {
    const { clock, logger } = this.#options;
    const stats = this.#running.get(place)?.thread.stats;
    if (stats !== undefined) {
      const counters = { ...stats, connections: 0, activeCalls: 0, queuedBytes: 0, heldBytes: 0 };
      this.#ended = this.#ended === undefined ? counters : addStats(this.#ended, counters);
    }
    if (error !== undefined) {
      logger.error("a client thread failed; its clients must reconnect", {
        thread: this.#numberOf(place),
        connections: place.connections,
        error: error.message,
        stack: error.stack,
      });
      this.#retryMs.set(place, clock.nowMs() + retryMs);
    }
    this.#running.delete(place);
    place.state = error === undefined ? "free" : "closed";
    place.connections = 0;
    place.measured(0, 0);
  }

  #tick(): void {
    const { clock, logger } = this.#options;
    const nowMs = clock.nowMs();
    this.#cancelTick = clock.after(tickMs, () => this.#tick());
    for (const [place, atMs] of this.#retryMs) {
      if (nowMs >= atMs && this.#retryMs.delete(place)) place.state = "free";
    }
    for (const [place, running] of this.#running) {
      place.measured(...running.thread.measure());
      if (place.connections > 0) running.lastUsedMs = nowMs;
      if (place.state !== "running" || nowMs - running.lastUsedMs < idleMs) continue;
      place.state = "closed";
      logger.info("ending an idle client thread", { thread: this.#numberOf(place) });
      void running.thread.close(statsMs);
    }
    this.rpc.rebalance();
    const active = this.rpc.takeActive();
    const calls = active.reduce((sum, connection) => sum + connection.calls, 0);
    const loop = performance.eventLoopUtilization();
    const { main } = this.#placement;
    main.measured(performance.eventLoopUtilization(loop, this.#loop).utilization, calls);
    this.#loop = loop;
    const overloaded = this.#placement.relieve(nowMs);
    if (overloaded === undefined) return;
    const thread = this.#numberOf(overloaded);
    logger.info("a thread is overloaded; asking some of its clients to reconnect", { thread });
    if (overloaded === main) active[0]?.leave();
    else this.#running.get(overloaded)?.thread.shed();
  }
}
