// A TCP proxy that can slow, damage or cut connections.

import { connect, createServer, type Server, type Socket } from "node:net";
import { socketHost, urlHost } from "./url-host.ts";

/** Forwards one port to another. A fault affects only traffic after it is requested. */
export class TcpProxy implements AsyncDisposable {
  readonly #server: Server;
  #target: URL;
  readonly #sockets = new Set<Socket>();
  #host = "";
  #downLeft = Number.POSITIVE_INFINITY;
  #upLeft = Number.POSITIVE_INFINITY;
  #damageUpLeft = Number.POSITIVE_INFINITY;
  #upPerSecond = Number.POSITIVE_INFINITY;
  #downPerSecond = Number.POSITIVE_INFINITY;
  /** When the bytes that came from the server so far have passed the slow link. */
  #downFreeMs = 0;
  #heldAfterDown = Number.POSITIVE_INFINITY;
  #damaged: string | undefined;
  #losesWhen: (() => Promise<boolean>) | undefined;
  /** Like a load balancer, the proxy drops a client if the server does not accept within this time. */
  dialMs: number | undefined;
  /** Connections that were cut. */
  cuts = 0;
  /** Bytes that came from clients. */
  upBytes = 0;
  /** Bytes that came from the server. */
  downBytes = 0;

  private constructor(target: URL) {
    this.#target = target;
    this.#server = createServer((socket) => this.#onClient(socket));
  }

  /** Starts a proxy for the server at this URL. */
  static async start(target: string, host = "127.0.0.1"): Promise<TcpProxy> {
    const proxy = new TcpProxy(new URL(target));
    proxy.#host = host;
    await new Promise<void>((resolve) => proxy.#server.listen(0, host, resolve));
    return proxy;
  }

  /** URL to use in place of the target's. */
  get endpoint(): string {
    return `http://${urlHost(this.#host)}:${(this.#server.address() as { port: number }).port}`;
  }

  /** New connections go to the server at this URL. Open ones stay, as after a change in DNS. */
  leadTo(target: string): void {
    this.#target = new URL(target);
  }

  /** Cuts one connection after `bytes` more have come from the server. */
  cutAfterDown(bytes: number): void {
    this.#downLeft = bytes;
  }

  /** Stops forwarding for good after `bytes` more have come from the server. */
  holdAfterDown(bytes: number): void {
    this.#heldAfterDown = bytes;
  }

  /** Changes the first letter of this text wherever the server sends it. */
  damageDown(text: string): void {
    this.#damaged = text;
  }

  /** Cuts one connection after `bytes` more have gone to the server. */
  cutAfterUp(bytes: number): void {
    this.#upLeft = bytes;
  }

  /** Drops the first response for which `when` is true, and cuts its connection. */
  loseAnswersOnce(when: () => Promise<boolean>): void {
    this.#losesWhen = when;
  }

  /** Flips one bit after `bytes` more have gone to the server. */
  damageAfterUp(bytes: number): void {
    this.#damageUpLeft = bytes;
  }

  /** All uploads together go at this rate. */
  slowUploads(bytesPerSecond: number): void {
    this.#upPerSecond = bytesPerSecond;
  }

  /** All downloads share a link of this rate. */
  slowDownloads(bytesPerSecond: number): void {
    this.#downPerSecond = bytesPerSecond;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #onClient(client: Socket): void {
    const server = connect(Number(this.#target.port), socketHost(this.#target));
    const cut = () => {
      client.destroy();
      server.destroy();
    };
    if (this.dialMs !== undefined) {
      setTimeout(() => server.connecting && cut(), this.dialMs).unref();
    }
    for (const socket of [client, server]) {
      this.#sockets.add(socket);
      socket.on("error", cut).on("close", () => {
        this.#sockets.delete(socket);
        cut();
      });
    }
    client.on("data", (chunk: Buffer) => {
      this.upBytes += chunk.byteLength;
      this.#upLeft -= chunk.byteLength;
      this.#damageUpLeft -= chunk.byteLength;
      if (this.#damageUpLeft <= 0) {
        this.#damageUpLeft = Number.POSITIVE_INFINITY;
        chunk[0] = (chunk[0] ?? 0) ^ 1;
      }
      if (this.#upLeft <= 0) {
        this.#upLeft = Number.POSITIVE_INFINITY;
        this.cuts++;
        cut();
        return;
      }
      this.#pass(chunk, client, server);
      if (this.#upPerSecond === Number.POSITIVE_INFINITY) return;
      client.pause();
      setTimeout(() => client.resume(), (chunk.byteLength / this.#upPerSecond) * 1000);
    });
    server.on("data", (chunk: Buffer) => {
      this.downBytes += chunk.byteLength;
      this.#heldAfterDown -= chunk.byteLength;
      if (this.#heldAfterDown <= 0) {
        server.pause();
        return;
      }
      const damagedAt = this.#damaged === undefined ? -1 : chunk.indexOf(this.#damaged);
      if (damagedAt >= 0) chunk[damagedAt] = (chunk[damagedAt] ?? 0) ^ 1;
      if (this.#losesWhen !== undefined) {
        server.pause();
        void this.#loseOrPass(chunk, server, client, cut);
        return;
      }
      if (chunk.byteLength < this.#downLeft) {
        this.#downLeft -= chunk.byteLength;
        if (this.#downPerSecond === Number.POSITIVE_INFINITY) this.#pass(chunk, server, client);
        else this.#passSlowly(chunk, server, client);
        return;
      }
      const passed = chunk.subarray(0, this.#downLeft);
      this.#downLeft = Number.POSITIVE_INFINITY;
      this.cuts++;
      client.write(passed, cut);
    });
  }

  async #loseOrPass(chunk: Buffer, server: Socket, client: Socket, cut: () => void) {
    if (await this.#losesWhen?.()) {
      this.#losesWhen = undefined;
      this.cuts++;
      cut();
      return;
    }
    this.#pass(chunk, server, client);
    server.resume();
  }

  #passSlowly(chunk: Buffer, from: Socket, to: Socket): void {
    const nowMs = performance.now();
    const takesMs = (chunk.byteLength / this.#downPerSecond) * 1000;
    this.#downFreeMs = Math.max(this.#downFreeMs, nowMs) + takesMs;
    from.pause();
    setTimeout(() => to.write(chunk, () => from.resume()), this.#downFreeMs - nowMs);
  }

  #pass(chunk: Buffer, from: Socket, to: Socket): void {
    if (to.write(chunk)) return;
    from.pause();
    to.once("drain", () => from.resume());
  }
}
