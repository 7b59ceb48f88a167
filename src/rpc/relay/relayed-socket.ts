/** The main thread's stand-in for a socket of a client thread. */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { Down, type SocketFacts } from "./records.ts";
import type { RelayedCall } from "./relayed-call.ts";

/**
 * Has the socket's address and certificate, and closes when the socket does. After `tunnel` it also
 * carries the socket's bytes, without TLS.
 */
export class RelayedSocket extends Duplex {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly #subject: object | undefined;
  #call: RelayedCall | undefined;

  constructor(facts: SocketFacts) {
    super({ allowHalfOpen: facts.allowHalfOpen });
    this.remoteAddress = facts.remoteAddress;
    this.remotePort = facts.remotePort;
    this.#subject = facts.subject;
    // Handlers recognise TLS by the presence of these properties.
    if (facts.encrypted) {
      Object.assign(this, { encrypted: true, authorized: facts.subject !== undefined });
    }
    this.on("error", () => undefined);
  }

  /** Node's HTTP server takes any Duplex. Handlers use no more of a socket than this class has. */
  get asSocket(): Socket {
    return this as Duplex as Socket;
  }

  getPeerCertificate(): { readonly subject: object | undefined } {
    return { subject: this.#subject };
  }

  tunnel(call: RelayedCall): void {
    this.#call = call;
    call.onMessage = (bytes) => {
      if (!this.push(bytes)) call.pause();
    };
    call.onEnd = () => this.push(null);
    call.onCancel = () => this.destroy();
  }

  /** Node's HTTP server calls this after a connection's last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#call?.resume();
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.#send(bytes, done);
  }

  override _writev(writes: { chunk: Buffer }[], done: () => void): void {
    const parts = writes.map(({ chunk }) => chunk);
    this.#send(parts, done);
  }

  override _final(done: () => void): void {
    this.#call?.tell(Down.halfClose, null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#call?.abort();
    done(error);
  }

  #send(bytes: Buffer | Buffer[], done: () => void): void {
    const call = this.#call;
    if (call === undefined || call.send(bytes) || call.ended) done();
    else call.onDrain = done;
  }
}
