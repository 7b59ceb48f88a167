// The main thread's handle of one client thread.

import type { Socket } from "node:net";
import type { EventLoopUtilization } from "node:perf_hooks";
import type { Worker, WorkerOptions } from "node:worker_threads";
import type { Clock, Logger } from "../../ports/index.ts";
import {
  Dispatcher,
  type Room,
  type RpcLimits,
  type RpcServerOptions,
  type ServerStats,
  Share,
  shapesOf,
} from "../../rpc/index.ts";
import type { ServingState } from "../../tls/index.ts";
import {
  type NoteFromThread,
  type PassedSocket,
  type PortKind,
  plainOnMixedPort,
  type Question,
  type ThreadSettings,
} from "./messages.ts";

/** The default would let each thread take 100 MB for short-lived objects. */
const youngHeapMb = 12;

/** What every thread serves with. The handlers run on the main thread. */
export interface Serving
  extends Pick<
    RpcServerOptions,
    "methods" | "onHttp1" | "onPage" | "onHandled" | "onFields" | "goAwayAfter"
  > {
  readonly limits: RpcLimits;
  readonly logsDebug: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Gets a stand-in for each socket of a thread. `isPlainOnMixedPort`: the port serves TLS too. */
  onSocket(socket: Socket, isPlainOnMixedPort: boolean): void;
  startWorker(options: WorkerOptions): Worker;
}

interface ThreadEvents {
  connectionClosed(): void;
  /** Runs once. `error` is undefined after `close`. */
  ended(error: Error | undefined): void;
}

export class ClientThread {
  /** As of the thread's last answer. */
  stats: ServerStats | undefined;
  cpuSeconds = 0;
  readonly #serving: Serving;
  readonly #events: ThreadEvents;
  readonly #worker: Worker;
  readonly #dispatcher: Dispatcher;
  readonly #answers = new Map<number, () => void>();
  #questions = 0;
  #tls: ServingState | undefined;
  #loop: EventLoopUtilization | undefined;
  #callsBefore = 0;
  #closed: Promise<void> | undefined;
  #hasEnded = false;

  /** The thread takes two rows of the usage table, from `row` on. Throws if the system refuses a thread. */
  constructor(serving: Serving, room: Room, usage: Int32Array, row: number, events: ThreadEvents) {
    this.#serving = serving;
    this.#events = events;
    const { limits } = serving;
    const workerData: ThreadSettings = {
      methods: shapesOf(serving.methods),
      limits,
      usage,
      row,
      goAwayAfter: serving.goAwayAfter,
      servesHttp: serving.onHttp1 !== undefined,
      timesCalls: serving.onHandled !== undefined,
      reportsFields: serving.onFields !== undefined,
      logsDebug: serving.logsDebug,
    };
    const worker = serving.startWorker({
      name: "client",
      workerData,
      resourceLimits: { maxYoungGenerationSizeMb: youngHeapMb },
      // Otherwise Node opens the process's own streams, which makes a pipe non-blocking for the log too.
      stdout: true,
      stderr: true,
    });
    this.#worker = worker;
    this.#dispatcher = new Dispatcher({
      ...serving,
      room,
      share: new Share(usage, row + 1, limits),
      post: (batch) => worker.postMessage(batch, [batch]),
      onSocket: (socket, tag) => serving.onSocket(socket, tag === plainOnMixedPort),
      onNote: (note) => this.#noted(note as NoteFromThread),
    });
    let failure: Error | undefined;
    worker.on("message", (batch: ArrayBuffer) => this.#dispatcher.link.receive(batch));
    worker.on("error", (error: Error) => {
      failure = error;
    });
    worker.on("exit", (code) => {
      this.#hasEnded = true;
      this.#dispatcher.close();
      new Share(usage, row, limits).clear();
      for (const answered of this.#answers.values()) answered();
      const isAsked = this.#closed !== undefined;
      events.ended(failure ?? (isAsked ? undefined : new Error(`exit code ${code}`)));
    });
  }

  get calls(): number {
    return this.#dispatcher.started;
  }

  /** Moves an unread TCP socket to the thread. It is destroyed here. */
  give(socket: Socket, port: PortKind, tls: ServingState | undefined): void {
    const passed: PassedSocket = { ...port, socket, tls: tls === this.#tls ? undefined : tls };
    // @types/node does not know yet that sockets can be transferred.
    this.#worker.postMessage(passed, [socket as never]);
    this.#tls = tls ?? this.#tls;
  }

  /** Since the last time: the share of the time in which the loop worked, and the calls that began. */
  measure(): [busy: number, calls: number] {
    const { performance } = this.#worker;
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, this.#loop);
    const calls = this.calls - this.#callsBefore;
    this.#loop = now;
    this.#callsBefore = this.calls;
    this.#dispatcher.refresh();
    return [utilization || 0, calls];
  }

  goAway(): void {
    this.#dispatcher.note({ kind: "goAway" });
  }

  setAway(isAway: boolean): void {
    this.#dispatcher.note({ kind: "away", isAway });
  }

  setGreetsLate(greetsLate: boolean): void {
    this.#dispatcher.note({ kind: "greeting", greetsLate });
  }

  shed(): void {
    this.#dispatcher.note({ kind: "shed" });
  }

  /** Resolves when the thread has answered or ended, or after `timeoutMs`. */
  ask(question: Question, timeoutMs: number): Promise<void> {
    if (this.#hasEnded) return Promise.resolve();
    const number = ++this.#questions;
    this.#dispatcher.note({ ...question, number });
    return new Promise((resolve) => {
      const answered = (): void => {
        cancel();
        this.#answers.delete(number);
        resolve();
      };
      const cancel = this.#serving.clock.after(timeoutMs, answered);
      this.#answers.set(number, answered);
    });
  }

  /** Closes the thread's connections and ends it, by force after `timeoutMs`. */
  close(timeoutMs: number): Promise<void> {
    this.#closed ??= this.ask({ kind: "close" }, timeoutMs).then(async () => {
      await this.#worker.terminate();
    });
    return this.#closed;
  }

  #noted(note: NoteFromThread): void {
    if (note.kind === "closed") this.#events.connectionClosed();
    else if (note.kind === "log") this.#serving.logger[note.level](note.msg, note.fields);
    else if (note.kind === "fields") this.#serving.onFields?.(note.fields);
    else {
      this.stats = note.stats;
      this.cpuSeconds = note.cpuSeconds;
      this.#answers.get(note.number)?.();
    }
  }
}
