/** A client thread's end of the relay: methods that pass every call to the main thread. */

import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { ChurnMap } from "../../lib/collections/churn-map.ts";
import type { Clock } from "../../ports/index.ts";
import { detached } from "../server/inbox.ts";
import type { SendReceipt } from "../server/limits/place.ts";
import { queuedLength } from "../server/send-queue.ts";
import { Status, type StatusCode } from "../status.ts";
import type {
  BaseCall,
  MessageBytes,
  Metadata,
  Method,
  PageRequest,
  StreamCall,
  UnaryCall,
} from "../types.ts";
import {
  joined,
  jsonOf,
  Link,
  type LinkOptions,
  noBytes,
  type Payload,
  recordCost,
} from "./link.ts";
import { RelayedReceipt } from "./receipts.ts";
import {
  cancelReasons,
  creditPart,
  Down,
  idsMax,
  type MethodShape,
  type RelayedHead,
  requestWindow,
  type SocketFacts,
  tunnelWindow,
  Up,
} from "./records.ts";
import { type Pipe, SocketPipe } from "./socket-pipe.ts";

/** Heads that the main thread remembers. Slot 0 is for a head that is too large to keep. */
const headSlots = 4096;
const keptHeadBytes = 4096;
/** Behind each read of a tunnel that waits here, its paused socket holds up to two more. */
const tunnelReads = 3;
/** A smaller read closes no tunnel, so that small requests are served during a flood of large ones. */
const largeReadBytes = 16 * 1024;

interface ForwarderOptions extends LinkOptions {
  readonly clock: Clock;
  readonly methods: readonly MethodShape[];
  /** `responseWindow` of the main thread's limits. */
  readonly responseWindow: number;
  /** For the HTTP/1 requests that the main thread has not read. By default there is no limit. */
  readonly tunnelled?: { readonly bytesMax: number; onClosed(socket: Socket): void };
  onNote(note: unknown): void;
  /** Runs around each turn of the link. Only a turn makes room in a full link. */
  onTurn(): void;
}

/** A stream, a page or a tunnel. */
interface Flow {
  readonly pipe: Pipe;
  readonly page: PageRequest | undefined;
  readonly creditStep: number;
  /** The cost of the requests that the handler has not taken. */
  untaken: number;
  /** Bytes of responses for which the main thread has no credit yet. */
  owed: number;
}

export class Forwarder {
  readonly methods: ReadonlyMap<string, Method>;
  readonly link: Link;
  readonly #options: ForwarderOptions;
  readonly #calls = new ChurnMap<number, BaseCall>();
  readonly #flows = new Map<number, Flow>();
  readonly #connections = new WeakMap<Socket, number>();
  /** Calls share a Metadata object only if they share their connection, path and authority. */
  readonly #slots = new Map<Metadata, number>();
  readonly #heads: Metadata[] = [];
  readonly #methodIndexes: ReadonlyMap<string, number>;
  #lastSlot = 0;
  #lastCall = 0;
  #lastConnection = 0;
  readonly #sockets = new Map<number, Socket>();

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.link = new Link(options, {
      yields: false,
      record: (kind, code, id, value, payload) => this.#record(kind, code, id, value, payload),
      turn: () => options.onTurn(),
    });
    const unary: Method = { kind: "unary", handle: (request, call) => this.#unary(request, call) };
    const open = (call: StreamCall): void => this.#open(call, undefined);
    this.methods = new Map(
      options.methods.map(({ path, type }): [string, Method] => [
        path,
        type === "unary" ? unary : { kind: "stream", type, open },
      ]),
    );
    this.#methodIndexes = new Map(options.methods.map(({ path }, i) => [path, i]));
  }

  /** Announces a connection. Call it before the server gets the socket. `tag` goes to `onSocket`. */
  connected(socket: Socket | TLSSocket, tag: number): void {
    do this.#lastConnection = (this.#lastConnection % idsMax) + 1;
    while (this.#sockets.has(this.#lastConnection));
    const id = this.#lastConnection;
    this.#sockets.set(id, socket);
    this.#connections.set(socket, id);
    this.link.send(Up.connected, tag, id, 0, Buffer.from(JSON.stringify(factsOf(socket))));
    socket.once("close", () => {
      this.#sockets.delete(id);
      this.link.send(Up.disconnected, 0, id, 0, noBytes);
    });
  }

  readonly onPage = (page: PageRequest): void => this.#open(page.body, page);

  readonly onHttp1 = (socket: Socket): void => {
    const id = this.#newId();
    this.link.send(Up.tunnel, 0, id, this.#connections.get(socket) ?? 0, noBytes);
    const pipe = new SocketPipe(socket);
    this.#flow(id, pipe, undefined, tunnelWindow);
    const { onMessage } = pipe;
    const { tunnelled } = this.#options;
    if (tunnelled === undefined) return;
    pipe.onMessage = (bytes) => {
      const heldBytes = this.link.waitingBytes * tunnelReads;
      if (bytes.length < largeReadBytes || heldBytes <= tunnelled.bytesMax)
        return onMessage?.(bytes);
      tunnelled.onClosed(socket);
      socket.destroy();
    };
  };

  readonly onHandled = (path: string, code: StatusCode, ms: number): void => {
    const index = this.#methodIndexes.get(path);
    if (index !== undefined) this.link.send(Up.handled, code, index, ms, noBytes);
  };

  /** Sends a value that JSON can hold, in order with the calls. */
  note(note: unknown): void {
    this.link.sendJson(Up.note, 0, note);
  }

  #unary(request: Uint8Array, call: UnaryCall): void {
    const id = this.#newId();
    this.#calls.set(id, call);
    call.onCancel = (reason) => this.#cancelled(id, cancelReasons.indexOf(reason));
    this.link.send(Up.unary, this.#slotOf(call, undefined), id, this.#leftMs(call), request);
  }

  #open(call: StreamCall, page: PageRequest | undefined): void {
    const id = this.#newId();
    this.#calls.set(id, call);
    this.link.send(Up.open, this.#slotOf(call, page), id, this.#leftMs(call), noBytes);
    this.#flow(id, call, page, this.#options.responseWindow);
  }

  #flow(id: number, pipe: Pipe, page: PageRequest | undefined, window: number): void {
    const flow: Flow = { pipe, page, creditStep: window / creditPart, untaken: 0, owed: 0 };
    this.#flows.set(id, flow);
    pipe.onCancel = (reason) => this.#cancelled(id, cancelReasons.indexOf(reason));
    pipe.onDrain = () => this.#credit(id, flow);
    pipe.onEnd = () => this.link.send(Up.halfClose, 0, id, 0, noBytes);
    pipe.onMessage = (message) => {
      this.link.send(Up.message, 0, id, 0, message);
      flow.untaken += message.length + recordCost;
      if (flow.untaken >= requestWindow) pipe.pause();
    };
  }

  #credit(id: number, flow: Flow): void {
    this.link.send(Up.credit, 0, id, flow.owed, noBytes);
    flow.owed = 0;
  }

  #cancelled(id: number, reason: number): void {
    this.#calls.delete(id);
    this.#flows.delete(id);
    this.link.send(Up.cancel, reason, id, 0, noBytes);
  }

  #newId(): number {
    do this.#lastCall = (this.#lastCall % idsMax) + 1;
    while (this.#calls.has(this.#lastCall) || this.#flows.has(this.#lastCall));
    return this.#lastCall;
  }

  #leftMs({ deadlineMs }: BaseCall): number {
    const hasNone = deadlineMs === Number.POSITIVE_INFINITY;
    return hasNone ? deadlineMs : deadlineMs - this.#options.clock.nowMs();
  }

  /** Sends the call's head, unless the main thread still has it. */
  #slotOf(call: BaseCall, page: PageRequest | undefined): number {
    const { metadata, path, authority } = call;
    const known = this.#slots.get(metadata);
    if (known !== undefined) return known;
    const head: RelayedHead = {
      connection: this.#connections.get(call.peer.socket) ?? 0,
      path,
      authority,
      fields: page?.fields ?? metadata.fields ?? [],
      pageMethod: page?.method,
    };
    const text = Buffer.from(JSON.stringify(head));
    let slot = 0;
    if (text.length <= keptHeadBytes) {
      slot = this.#lastSlot = (this.#lastSlot % (headSlots - 1)) + 1;
      this.#slots.delete(this.#heads[slot] as Metadata);
      this.#heads[slot] = metadata;
      this.#slots.set(metadata, slot);
    }
    this.link.send(Up.head, 0, slot, 0, text);
    return slot;
  }

  /** A record for an unknown id has crossed the call's cancellation, and is dropped. */
  #record(kind: number, code: number, id: number, value: number, payload: Payload): void {
    if (kind === Down.note) {
      this.#options.onNote(jsonOf(payload));
      return;
    }
    const call = this.#calls.get(id);
    if (kind === Down.respond) {
      this.#calls.delete(id);
      if (call === undefined) this.#receipt(value)?.done();
      else (call as UnaryCall).respond(toQueue(payload, call), this.#receipt(value));
    } else if (kind === Down.finish) {
      this.#calls.delete(id);
      this.#flows.delete(id);
      if (code === Status.ok) (call as StreamCall | undefined)?.end();
      else call?.fail(code as StatusCode, joined(payload).toString());
    } else if (kind === Down.header) call?.setHeader(...jsonOf<[string, string]>(payload));
    else if (kind === Down.trailer) call?.setTrailer(...jsonOf<[string, string]>(payload));
    else if (kind === Down.sendHeaders) (call as StreamCall | undefined)?.sendHeaders();
    else if (kind === Down.disconnect) this.#sockets.get(id)?.destroy();
    else {
      const flow = this.#flows.get(id);
      if (flow !== undefined) this.#flowRecord(kind, id, flow, value, payload);
      else if (kind === Down.message) this.#receipt(value)?.done();
    }
  }

  #receipt(number: number): SendReceipt | undefined {
    return number === 0 ? undefined : new RelayedReceipt(this.link, number);
  }

  #flowRecord(kind: number, id: number, flow: Flow, value: number, payload: Payload): void {
    const { pipe, page } = flow;
    if (kind === Down.message) {
      flow.owed += queuedLength(payload);
      const hasRoom = pipe.send(toQueue(payload, pipe), this.#receipt(value));
      if (hasRoom && flow.owed >= flow.creditStep) this.#credit(id, flow);
    } else if (kind === Down.credit) {
      flow.untaken -= value;
      if (flow.untaken < requestWindow) pipe.resume();
    } else if (kind === Down.begin) page?.begin(...jsonOf<[number, string[]]>(payload));
    else if (kind === Down.halfClose) pipe.end();
    else if (kind === Down.abort) {
      this.#calls.delete(id);
      this.#flows.delete(id);
      if (pipe instanceof SocketPipe) pipe.abort();
      else page?.abort();
    }
  }
}

/** A response that must wait is copied. Otherwise a few bytes could retain a batch of 64 KiB. */
const toQueue = (payload: Payload, to: Pick<BaseCall, "isBlocked">): MessageBytes =>
  to.isBlocked === true && !Array.isArray(payload) ? detached(payload) : payload;

function factsOf(socket: Socket | TLSSocket): SocketFacts {
  const isVerified = "authorized" in socket && socket.authorized;
  return {
    remoteAddress: socket.remoteAddress,
    remotePort: socket.remotePort,
    allowHalfOpen: socket.allowHalfOpen,
    encrypted: "encrypted" in socket,
    subject: isVerified ? socket.getPeerCertificate()?.subject : undefined,
  };
}
