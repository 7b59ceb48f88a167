// TCP proxies in front of the members' ports, on loopback. They delay, narrow, cut and stop reading.

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import * as tls from "node:tls";

/** A key pair, and the authority that its owner trusts. All are PEM. */
export type Identity = Readonly<Record<"ca" | "cert" | "key", Buffer>>;

/** The source of connections to client ports. */
export const clients = "clients";
/** The source of peer requests that do not name their sender, such as forwarded lease renewals. */
const unnamed = "unnamed";

/** What happens to bytes on their way. A cut in either direction closes the connection. */
export type Condition =
  { readonly kind: "cut" | "stall" } | { readonly kind: "delay"; readonly ms: number } | Rate;

/** All connections that get the same object share its rate. */
interface Rate {
  readonly kind: "rate";
  readonly bytesPerSecond: number;
}

/** Gives the condition between two members, or between a member and the clients. */
export type Rule = (from: string, to: string) => Condition | undefined;

export class Network implements Disposable {
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #pipes = new Set<Pipe>();
  /** The member behind each proxy's URL. */
  readonly #members = new Map<string, string>();
  readonly #rules = new Set<Rule>();
  /** How many connections or chunks each kind of condition has affected. A rate counts bytes. */
  readonly affected = { cut: 0, stall: 0, delay: 0, rate: 0 };
  /** When each narrow link will have carried all that it was given. */
  readonly #freeAtMs = new WeakMap<Rate, number>();
  readonly #identity: Identity | undefined;
  /** Finds the member behind a peer request that does not name its sender. */
  senderOf: ((socket: Socket) => string | undefined) | undefined;

  /**
   * With an identity, the members use TLS. A peer's proxy then decrypts the bytes to learn their
   * sender, and encrypts them again. A client's proxy passes them on as they are.
   */
  constructor(identity?: Identity) {
    this.#identity = identity;
  }

  /** Forwards `port` to the member's port `target`. Returns the proxy's URL. */
  async listen(
    member: string,
    kind: "peer" | "client",
    port: number,
    target: number,
  ): Promise<string> {
    const identity = kind === "peer" ? this.#identity : undefined;
    const options = { allowHalfOpen: true, ...identity };
    const dial = (): Socket => {
      const to = { ...options, port: target, host: "127.0.0.1" };
      return identity ? tls.connect(to) : connect(to);
    };
    const accept = (socket: Socket): void => {
      this.#track(socket);
      if (kind === "client") this.#join(socket, dial(), clients, member);
      else this.#identify(socket, (sender) => this.#join(socket, dial(), sender, member));
    };
    const server = identity ? tls.createServer(options, accept) : createServer(options, accept);
    this.#servers.push(server);
    await once(server.listen(port, "127.0.0.1"), "listening");
    const url = `${this.#identity ? "https" : "http"}://127.0.0.1:${port}`;
    this.#members.set(url, member);
    return url;
  }

  /** Applies the rule until the result is disposed. The oldest rule with a condition wins. */
  impose(rule: Rule): Disposable {
    const refresh = (): void => {
      for (const pipe of this.#pipes) pipe.refresh();
    };
    this.#rules.add(rule);
    refresh();
    return {
      [Symbol.dispose]: () => {
        this.#rules.delete(rule);
        refresh();
      },
    };
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Queues the bytes on a narrow link, and returns when they arrive. */
  #carry(rate: Rate, bytes: number): number {
    const fromMs = Math.max(performance.now(), this.#freeAtMs.get(rate) ?? 0);
    const dueMs = fromMs + (1000 * bytes) / rate.bytesPerSecond;
    this.#freeAtMs.set(rate, dueMs);
    this.affected.rate += bytes;
    return dueMs;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket.setNoDelay());
    socket.on("error", () => socket.destroy());
    socket.once("close", () => this.#sockets.delete(socket));
  }

  /** Raft's requests name their sender in a header of the first chunk. */
  #identify(socket: Socket, then: (sender: string) => void): void {
    const giveUp = (): void => void socket.destroy();
    socket.once("end", giveUp);
    socket.once("data", (chunk: Buffer) => {
      socket.off("end", giveUp).pause().unshift(chunk);
      const url = /^x-peerurls: *(\S+)/im.exec(chunk.toString("latin1", 0, 2048))?.[1];
      then(this.#members.get(url ?? "") ?? this.senderOf?.(socket) ?? unnamed);
    });
  }

  #join(near: Socket, far: Socket, caller: string, member: string): void {
    this.#track(far);
    const directions = [
      [near, far, caller, member],
      [far, near, member, caller],
    ] as const;
    for (const [source, sink, from, to] of directions) {
      const condition = (): Condition | undefined =>
        [...this.#rules].map((rule) => rule(from, to)).find((it) => it !== undefined);
      const pipe = new Pipe(source, sink, condition, this.affected, (rate, bytes) =>
        this.#carry(rate, bytes),
      );
      this.#pipes.add(pipe);
      sink.once("close", () => this.#pipes.delete(pipe));
      pipe.refresh();
    }
  }
}

/** A pipe stops reading while it holds this much. */
const heldBytesMax = 1 << 20;
/** Under a rate it holds little, so that the sender notices the rate, and other connections get their turn. */
const narrowHeldBytesMax = 16 << 10;

/** One direction of a connection. It keeps the order of the bytes. */
class Pipe {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #condition: () => Condition | undefined;
  readonly #affected: Network["affected"];
  readonly #carry: (rate: Rate, bytes: number) => number;
  readonly #held: { readonly chunk: Buffer; readonly dueMs: number }[] = [];
  #heldBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStalled = false;

  constructor(
    source: Socket,
    sink: Socket,
    condition: () => Condition | undefined,
    affected: Network["affected"],
    carry: (rate: Rate, bytes: number) => number,
  ) {
    this.#source = source;
    this.#sink = sink;
    this.#condition = condition;
    this.#affected = affected;
    this.#carry = carry;
    source.on("data", (chunk: Buffer) => this.#take(chunk));
    for (const event of ["end", "close"]) source.once(event, () => this.refresh());
    sink.on("drain", () => this.refresh());
  }

  /** Acts on the current condition, and passes on what is due. */
  refresh(): void {
    clearTimeout(this.#timer);
    if (this.#sink.destroyed) return;
    const kind = this.#condition()?.kind;
    if (kind === "cut") {
      this.#affected.cut++;
      this.#source.destroy();
      this.#sink.destroy();
      return;
    }
    if (kind === "stall" && !this.#isStalled) this.#affected.stall++;
    this.#isStalled = kind === "stall";
    if (!this.#isStalled) this.#pass();
    const bytesMax = kind === "rate" ? narrowHeldBytesMax : heldBytesMax;
    const isFull = this.#heldBytes >= bytesMax || this.#sink.writableNeedDrain;
    if (this.#isStalled || isFull) this.#source.pause();
    else this.#source.resume();
  }

  #take(chunk: Buffer): void {
    const condition = this.#condition();
    const delayMs = condition?.kind === "delay" ? condition.ms : 0;
    if (delayMs > 0) this.#affected.delay++;
    const dueMs =
      condition?.kind === "rate"
        ? this.#carry(condition, chunk.length)
        : performance.now() + delayMs;
    this.#held.push({ chunk, dueMs });
    this.#heldBytes += chunk.length;
    this.refresh();
  }

  #pass(): void {
    for (let next = this.#held[0]; next !== undefined; next = this.#held[0]) {
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.refresh(), waitMs);
        return;
      }
      this.#held.shift();
      this.#heldBytes -= next.chunk.length;
      this.#sink.write(next.chunk);
    }
    if (this.#source.destroyed) this.#sink.destroySoon();
    else if (this.#source.readableEnded) this.#sink.end();
  }
}
