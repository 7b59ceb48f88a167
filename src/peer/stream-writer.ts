// Writes Raft messages to a stream, which is the response body of a request from the peer.

import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type Message, MessageType } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";
import type { Cancel } from "../ports/index.ts";
import { messageCost, StreamEncoder, type StreamKind } from "./frames.ts";
import type { Settings } from "./settings.ts";

/** Target size of one write. Further messages go into the next write. */
const writeBytes = 8 << 20;

/** HTTP/1.1 chunk framing: eight hex digits and CRLF before the data, CRLF after it. */
const chunkHead = 10;
const chunkTail = 2;

function closeChunk(b: Buffer): void {
  const size = b.byteLength - chunkHead - chunkTail;
  b.write(`${size.toString(16).padStart(8, "0")}\r\n`, 0, "latin1");
  b.write("\r\n", b.byteLength - chunkTail, "latin1");
}

/** A full socket's count of `bytesTaken`, and how long it has not changed. */
interface Stall {
  readonly taken: number;
  readonly forMs: number;
}

/** The part of Node's stream handles in use. A TLS handle has the TCP handle as `_parent`. */
interface SocketHandle {
  readonly _parent?: SocketHandle;
  readonly bytesWritten: number;
  readonly writeQueueSize: number;
}

/**
 * The bytes that the kernel has taken from the socket. Node's public counters, and those of a TLS handle, move only
 * when a whole write has ended. Smaller writes would show progress too, but TLS takes a turn for each.
 */
function bytesTaken(socket: Socket): number {
  const handle = (socket as Socket & { _handle?: SocketHandle | null })._handle;
  const lowest = handle?._parent ?? handle;
  return lowest ? lowest.bytesWritten - lowest.writeQueueSize : 0;
}

/**
 * The messages before a `flush` share one write. While the socket is full they are queued, up
 * to the limits. Chunks are framed here and written directly to the socket, because Node would
 * split each write into four buffers and send them a tick later.
 */
export class StreamWriter {
  readonly #kind: StreamKind;
  readonly #to: MemberId;
  readonly #settings: Settings;
  /** Called when the connection breaks. Queued and in-flight messages may be lost. */
  readonly #onLost: () => void;
  #response: ServerResponse | undefined;
  #socket: Socket | undefined;
  #encoder: StreamEncoder;
  #queue: Message[] = [];
  #queuedBytes = 0;
  /** Nothing is written from when the socket's buffer fills up until it has drained. */
  #isFull = false;
  #cancelTick: Cancel | undefined;
  /** The last write, or the last tick of a full socket, which the kernel keeps sending. */
  #sentAtMs = 0;

  constructor(kind: StreamKind, to: MemberId, settings: Settings, onLost: () => void) {
    this.#kind = kind;
    this.#to = to;
    this.#settings = settings;
    this.#onLost = onLost;
    this.#encoder = new StreamEncoder(kind);
  }

  get isOpen(): boolean {
    return this.#response !== undefined && !this.#hasTimedOut();
  }

  /**
   * Whether this process has stood still for so long that the peer, which got no keep-alive, closes the stream.
   * After a pause, clients' requests can be handled before the socket reports that. Raft never repeats a forwarded
   * write, so it would be lost. A full socket has kept sending during the pause.
   */
  #hasTimedOut(): boolean {
    const { clock, times } = this.#settings;
    return !this.#isFull && clock.nowMs() - this.#sentAtMs > times.readTimeoutMs;
  }

  /** Replaces the current connection. The response must have sent headers for a chunked body. */
  attach(response: ServerResponse): void {
    this.close();
    this.#response = response;
    this.#socket = response.socket ?? undefined;
    this.#encoder = new StreamEncoder(this.#kind);
    this.#socket?.on("drain", () => {
      if (this.#response !== response) return;
      this.#isFull = false;
      this.flush();
    });
    response.on("close", () => {
      if (this.#response !== response) return;
      this.close();
      this.#onLost();
    });
    this.#tick(response, undefined);
  }

  /** Queues a message for `flush`; false when it had to be dropped. Only while open. */
  send(m: Message): boolean {
    if (this.#isFull) this.#dropNoticeBefore(m);
    const cost = messageCost(m);
    const { queuedMessages, queuedBytes } = this.#settings.limits;
    if (this.#queue.length >= queuedMessages) return false;
    if (this.#queue.length > 0 && this.#queuedBytes + cost > queuedBytes) return false;
    this.#queue.push(m);
    this.#queuedBytes += cost;
    return true;
  }

  /** Closes the connection and drops the queue without calling `onLost`. */
  close(): void {
    const response = this.#response;
    this.#response = undefined;
    this.#socket = undefined;
    this.#cancelTick?.();
    this.#cancelTick = undefined;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#isFull = false;
    response?.destroy();
  }

  /** Writes the queue until it is empty or the socket is full. */
  flush(): void {
    while (this.#queue.length > 0 && !this.#isFull) this.#writeBatch();
  }

  /**
   * A MsgApp says all that an empty one before it says. Raft's window does not count empty ones, so on a narrow
   * link they would overflow the queue, and Raft would send its whole window again.
   */
  #dropNoticeBefore(m: Message): void {
    const last = this.#queue.at(-1);
    if (m.type !== MessageType.MsgApp || last?.type !== m.type || last.entries.length > 0) return;
    this.#queue.pop();
    this.#queuedBytes -= messageCost(last);
  }

  #writeBatch(): void {
    let bytes = 0;
    let n = 0;
    while (n < this.#queue.length && (n === 0 || bytes < writeBytes)) {
      bytes += messageCost(this.#queue[n++] as Message);
    }
    const batch = n === this.#queue.length ? this.#queue : this.#queue.slice(0, n);
    this.#queue = n === this.#queue.length ? [] : this.#queue.slice(n);
    this.#queuedBytes -= bytes;
    this.#write(this.#encoder.encode(batch, chunkHead, chunkTail));
  }

  /** `bytes` must include space for the chunk framing. */
  #write(bytes: Buffer): void {
    const socket = this.#socket;
    if (socket === undefined || socket.destroyed) return; // the close event will follow
    closeChunk(bytes);
    this.#sentAtMs = this.#settings.clock.nowMs();
    this.#settings.metrics.sent(this.#to, bytes.byteLength - chunkHead - chunkTail);
    if (!socket.write(bytes)) this.#isFull = true;
  }

  /**
   * Sends keep-alives, and closes a full connection that takes no byte within the write timeout. That time is counted
   * in ticks, so that a pause of this process is not blamed on the peer.
   */
  #tick(response: ServerResponse, last: Stall | undefined): void {
    const { clock, times } = this.#settings;
    const everyMs = Math.ceil(Math.min(times.readTimeoutMs, times.writeTimeoutMs) / 3);
    this.#sentAtMs = clock.nowMs();
    this.#cancelTick = clock.after(everyMs, () => {
      if (this.#response !== response) return;
      // The peer's read timeout ends this stream. If this side closed it first, the peer would take it for dead.
      if (this.#hasTimedOut()) return;
      if (!this.#isFull) {
        this.#write(this.#encoder.heartbeat(chunkHead, chunkTail));
        this.#tick(response, undefined);
        return;
      }
      const taken = bytesTaken(this.#socket as Socket);
      const forMs = taken === last?.taken ? last.forMs + everyMs : 0;
      if (forMs >= times.writeTimeoutMs) response.destroy();
      else this.#tick(response, { taken, forMs });
    });
  }
}
