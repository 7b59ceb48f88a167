// The program of a client thread. It serves the connections that the main thread passes to it.

import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { createClock } from "../../io/index.ts";
import { remoteHostPort } from "../../lib/network/remote-address.ts";
import type { Fields, Logger } from "../../ports/index.ts";
import { Forwarder, RpcServer, responseWindow, Share } from "../../rpc/index.ts";
import { CopiedTls, Listener } from "../../tls/index.ts";
import {
  type NoteFromThread,
  type NoteToThread,
  type PassedSocket,
  type PortKind,
  plainOnMixedPort,
  type ThreadSettings,
  tickMs,
} from "./messages.ts";
import { toShed } from "./placement.ts";

class ThreadProgram {
  readonly #settings: ThreadSettings;
  readonly #clock = createClock();
  readonly #logger = this.#loggerWith({});
  readonly #forwarder: Forwarder;
  readonly #rpc: RpcServer;
  /** One for each kind of port. None of them listens. */
  readonly #listeners = new Map<string, Listener>();
  #tls: CopiedTls | undefined;
  /** The connections that made calls during the last tick. */
  #active: ReturnType<RpcServer["takeActive"]> = [];

  constructor(port: MessagePort, settings: ThreadSettings) {
    this.#settings = settings;
    const { limits, methods, usage, row } = settings;
    const forwarder = new Forwarder({
      clock: this.#clock,
      methods,
      responseWindow: responseWindow(limits),
      post: (batch) => port.postMessage(batch, [batch]),
      tunnelled: {
        bytesMax: limits.serverHeldBytes,
        onClosed: (socket) =>
          this.#logger.warn(
            "clients hold too much memory with HTTP/1 requests; closed a connection",
            {
              "remote-addr": remoteHostPort(socket),
            },
          ),
      },
      onNote: (note) => void this.#obey(note as NoteToThread),
      onTurn: () => {
        this.#rpc.intake.readOn();
        this.#rpc.rebalance();
      },
    });
    this.#forwarder = forwarder;
    const { onHttp1, onPage, onHandled } = forwarder;
    const onFields = (fields: readonly string[]): void => this.#tell({ kind: "fields", fields });
    this.#rpc = new RpcServer({
      methods: forwarder.methods,
      ...(settings.servesHttp ? { onHttp1, onPage } : {}),
      ...(settings.timesCalls ? { onHandled } : {}),
      ...(settings.reportsFields ? { onFields } : {}),
      limits: { ...limits, streamQueueBytes: responseWindow(limits) },
      share: new Share(usage, row, limits),
      isBehind: () => forwarder.link.isFull,
      backlogBytes: () => forwarder.link.waitingBytes,
      goAwayAfter: settings.goAwayAfter,
      clock: this.#clock,
      logger: this.#logger,
    });
    port.on("message", (message: ArrayBuffer | PassedSocket) => {
      if (message instanceof ArrayBuffer) forwarder.link.receive(message);
      else this.#adopt(message);
    });
    // After a lost message, the two threads would disagree about connections and certificates.
    port.on("messageerror", (error) => {
      throw error;
    });
    this.#tick();
  }

  #tick(): void {
    this.#active = this.#rpc.takeActive();
    this.#rpc.rebalance();
    this.#clock.after(tickMs, () => this.#tick());
  }

  #adopt(passed: PassedSocket): void {
    const { socket, tls } = passed;
    if (tls !== undefined) {
      this.#tls ??= new CopiedTls(tls);
      this.#tls.state = tls;
    }
    socket.once("close", () => this.#tell({ kind: "closed" }));
    this.#listenerFor(passed).adopt(socket);
  }

  #listenerFor({ plain, secure }: PortKind): Listener {
    const key = `${plain} ${secure}`;
    const known = this.#listeners.get(key);
    if (known !== undefined) return known;
    const listener = new Listener({
      where: { host: "", port: 0 },
      plain,
      tls: secure ? this.#tls : undefined,
      endpoint: "client",
      protocols: this.#settings.servesHttp ? ["h2", "http/1.1"] : ["h2"],
      clock: this.#clock,
      logger: this.#logger,
      onSocket: (socket) => {
        const tag = secure && !("encrypted" in socket) ? plainOnMixedPort : 0;
        this.#forwarder.connected(socket, tag);
        this.#rpc.attach(socket);
      },
    });
    this.#listeners.set(key, listener);
    return listener;
  }

  async #obey(note: NoteToThread): Promise<void> {
    if (note.kind === "shed") {
      for (const connection of toShed(this.#active)) connection.leave();
      return;
    }
    if (note.kind === "goAway") return this.#rpc.goAway();
    if (note.kind === "away") return this.#rpc.setAway(note.isAway);
    if (note.kind === "greeting") return this.#rpc.setGreetsLate(note.greetsLate);
    if (note.kind === "dismiss") await this.#rpc.dismiss(note.noticeMs);
    if (note.kind === "drain") await this.#rpc.drain(note.timeoutMs, note.spared);
    if (note.kind === "close") {
      await this.#rpc.close();
      await Promise.all([...this.#listeners.values()].map((listener) => listener.close()));
    }
    const { user, system } = process.threadCpuUsage();
    const cpuSeconds = (user + system) / 1e6;
    this.#tell({ kind: "done", number: note.number, stats: this.#rpc.stats(), cpuSeconds });
  }

  #tell(note: NoteFromThread): void {
    this.#forwarder.note(note);
  }

  /** The main thread writes the lines, because it owns the log's files. */
  #loggerWith(bound: Fields): Logger {
    const at = (level: "debug" | "info" | "warn" | "error") => (msg: string, fields?: Fields) => {
      if (level === "debug" && !this.#settings.logsDebug) return;
      this.#tell({ kind: "log", level, msg, fields: { ...bound, ...fields } });
    };
    return {
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
      child: (fields) => this.#loggerWith({ ...bound, ...fields }),
    };
  }
}

new ThreadProgram(parentPort as MessagePort, workerData as ThreadSettings);
