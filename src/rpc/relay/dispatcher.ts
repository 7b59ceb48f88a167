/** The main thread's end of the relay: it runs the handlers for the calls of one client thread. */

import type { Socket } from "node:net";
import { assert } from "../../lib/assert.ts";
import { ChurnMap } from "../../lib/collections/churn-map.ts";
import { remoteHostPort } from "../../lib/network/remote-address.ts";
import type { Clock } from "../../ports/index.ts";
import { Fields } from "../server/frames/request-head.ts";
import type { RpcLimits } from "../server/limits/limits.ts";
import type { Room } from "../server/limits/room.ts";
import type { Share } from "../server/limits/share.ts";
import type { StatusCode } from "../status.ts";
import type { CancelReason, Method, RemoteEnd, RpcServerOptions } from "../types.ts";
import { joined, jsonOf, Link, type LinkOptions, type Payload } from "./link.ts";
import { Receipts } from "./receipts.ts";
import {
  cancelReasons,
  Down,
  type RelayedHead,
  responseWindow,
  type SocketFacts,
  tunnelWindow,
  Up,
} from "./records.ts";
import { type CallHead, type CallHome, RelayedCall } from "./relayed-call.ts";
import { RelayedSocket } from "./relayed-socket.ts";

interface DispatcherOptions
  extends LinkOptions,
    Pick<RpcServerOptions, "methods" | "onHttp1" | "onPage" | "onHandled" | "logger"> {
  readonly clock: Clock;
  readonly limits: RpcLimits;
  /** Counts what waits on this side of the link against the limits of the process. */
  readonly share?: Share;
  /** The room that the calls of all threads share. */
  readonly room?: Room;
  /** Gets a stand-in for each connection, which has its address and certificate and closes with it. */
  onSocket(socket: Socket, tag: number): void;
  onNote(note: unknown): void;
}

interface KnownHead extends CallHead {
  readonly method: Method | undefined;
  readonly pageMethod: string | undefined;
  readonly fields: readonly string[];
}

export class Dispatcher {
  readonly link: Link;
  /** Calls and pages since the start. */
  started = 0;
  readonly #options: DispatcherOptions;
  readonly #home: CallHome;
  readonly #paths: readonly string[];
  readonly #sockets = new Map<number, RelayedSocket>();
  /** Handlers tell connections apart by these objects. */
  readonly #peers = new WeakMap<RelayedSocket, RemoteEnd>();
  readonly #heads: KnownHead[] = [];
  /** The time of the link's turn. Deadlines count from it. */
  #nowMs = 0;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#paths = [...options.methods.keys()];
    this.link = new Link(options, {
      yields: true,
      record: (kind, code, id, value, payload) => this.#record(kind, code, id, value, payload),
      turn: () => this.refresh(),
    });
    this.#home = {
      link: this.link,
      calls: new ChurnMap(),
      clock: options.clock,
      logger: options.logger,
      ledger: { calls: 0, queuedBytes: 0, heldBytes: 0 },
      limits: { ...options.limits },
      answerBytesMax: options.limits.serverQueueBytes,
      room: options.room,
      receipts: new Receipts(),
    };
  }

  /** Sends a value that JSON can hold, in order with the responses. */
  note(note: unknown): void {
    this.link.sendJson(Down.note, 0, note);
  }

  /** Publishes what waits here, and learns what the other threads leave of the limits. */
  refresh(): void {
    const { ledger, limits, clock } = this.#home;
    this.#nowMs = clock.nowMs();
    ledger.queuedBytes = this.link.waitingBytes;
    this.#options.share?.update(ledger, limits);
  }

  /** Call it when the thread has ended. Handlers see its connections close. */
  close(): void {
    this.link.close();
    for (const call of this.#home.calls.values()) call.cancel("connection");
    for (const socket of this.#sockets.values()) socket.destroy();
    this.#sockets.clear();
    this.#home.receipts.close();
    this.#options.share?.clear();
  }

  /** A record for an unknown id has crossed the call's end, and is dropped. */
  #record(kind: number, code: number, id: number, value: number, payload: Payload): void {
    const { calls } = this.#home;
    if (kind === Up.unary) this.#unary(id, code, value, joined(payload));
    else if (kind === Up.message) calls.get(id)?.receive(joined(payload));
    else if (kind === Up.open) this.#open(id, code, value);
    else if (kind === Up.halfClose) calls.get(id)?.receive(undefined);
    else if (kind === Up.credit) calls.get(id)?.credit(value);
    else if (kind === Up.receipt) this.#home.receipts.report(id, value, code === 1);
    else if (kind === Up.cancel) calls.get(id)?.cancel(cancelReasons[code] as CancelReason);
    else if (kind === Up.head) this.#heads[id] = this.#known(jsonOf(payload));
    else if (kind === Up.tunnel) this.#tunnel(id, value);
    else if (kind === Up.connected) this.#connected(id, code, jsonOf(payload));
    else if (kind === Up.disconnected) {
      this.#sockets.get(id)?.destroy();
      this.#sockets.delete(id);
    } else if (kind === Up.handled) {
      this.#options.onHandled?.(this.#paths[id] as string, code as StatusCode, value);
    } else this.#options.onNote(jsonOf(payload));
  }

  #unary(id: number, slot: number, leftMs: number, request: Buffer): void {
    const head = this.#heads[slot];
    assert(head?.method?.kind === "unary", "a unary call names the head of a unary method");
    const call = new RelayedCall(this.#home, id, head, this.#nowMs + leftMs, 0);
    this.started++;
    try {
      head.method.handle(request, call);
    } catch (error) {
      call.failed(error);
    }
  }

  #open(id: number, slot: number, leftMs: number): void {
    const head = this.#heads[slot];
    assert(head !== undefined, "a stream names a known head");
    const window = responseWindow(this.#options.limits);
    const call = new RelayedCall(this.#home, id, head, this.#nowMs + leftMs, window);
    this.started++;
    const { method, pageMethod, fields } = head;
    if (pageMethod === undefined) {
      assert(method?.kind === "stream", "a stream names the head of a streaming method");
      call.guard((opened) => method.open(opened), call);
      return;
    }
    call.isPlain = true;
    call.guard((page) => this.#options.onPage?.(page), {
      method: pageMethod,
      fields,
      body: call,
      begin: (status: number, headers: readonly string[]) =>
        call.tell(Down.begin, [status, headers]),
      abort: () => call.abort(),
    });
  }

  #tunnel(id: number, connection: number): void {
    const head = this.#known({ connection, path: "", authority: "", fields: [], pageMethod: "" });
    const call = new RelayedCall(this.#home, id, head, Number.POSITIVE_INFINITY, tunnelWindow);
    call.isPlain = true;
    this.#sockets.get(connection)?.tunnel(call);
    this.#options.onHttp1?.(head.peer.socket);
  }

  #connected(id: number, tag: number, facts: SocketFacts): void {
    const socket = new RelayedSocket(facts);
    this.#sockets.set(id, socket);
    const { room } = this.#options;
    if (room !== undefined) {
      room.connections++;
      socket.once("close", () => room.connections--);
    }
    this.#peers.set(socket, { address: remoteHostPort(socket), socket: socket.asSocket });
    this.#options.onSocket(socket.asSocket, tag);
  }

  #known({ connection, path, authority, fields, pageMethod }: RelayedHead): KnownHead {
    const socket = this.#sockets.get(connection);
    const peer = socket && this.#peers.get(socket);
    assert(peer !== undefined, "a call begins between the two records of its connection");
    return {
      connection,
      path,
      authority,
      peer,
      metadata: new Fields(fields, 0),
      method: this.#options.methods.get(path),
      pageMethod,
      fields,
    };
  }
}
