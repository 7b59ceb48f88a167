/** Lets a client thread relay an HTTP/1.x connection like a stream. */
import type { Socket } from "node:net";
import type { MessageBytes, StreamCall } from "../types.ts";

/** What the relay needs of a stream. */
export type Pipe = Pick<
  StreamCall,
  "onMessage" | "onEnd" | "onDrain" | "onCancel" | "isBlocked" | "send" | "end" | "pause" | "resume"
>;

export class SocketPipe implements Pipe {
  onMessage: Pipe["onMessage"];
  onEnd: Pipe["onEnd"];
  onDrain: Pipe["onDrain"];
  onCancel: Pipe["onCancel"];
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
    // The main thread decides what follows the client's half-close.
    socket.allowHalfOpen = true;
    socket.on("data", (bytes: Buffer) => this.onMessage?.(bytes));
    socket.on("end", () => this.onEnd?.());
    socket.on("drain", () => this.onDrain?.());
    socket.on("error", () => socket.destroy());
    socket.on("close", () => this.onCancel?.("connection"));
  }

  get isBlocked(): boolean {
    return this.#socket.writableLength > 0;
  }

  send(message: MessageBytes): boolean {
    if (message instanceof Uint8Array) return this.#socket.write(message);
    let hasRoom = true;
    for (const part of message) hasRoom = this.#socket.write(part);
    return hasRoom;
  }

  end(): void {
    this.#socket.end();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** After `end`, the main thread takes its bytes for written. So they are written first. */
  abort(): void {
    this.onMessage = this.onEnd = this.onDrain = this.onCancel = undefined;
    if (this.#socket.writableEnded) this.#socket.destroySoon();
    else this.#socket.destroy();
  }
}
