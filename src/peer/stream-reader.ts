// Dials a peer, reads one message stream, and redials when it ends (rafthttp stream.go).

import type { ClientRequest, IncomingMessage } from "node:http";
import type { Message } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";
import { hexId } from "../core/types.ts";
import { errorOf } from "../lib/caught.ts";
import { explainDial, isCertificateProblem } from "../lib/network/connection-failure.ts";
import { type Cancel, readAll } from "../ports/index.ts";
import { StreamDecoder, type StreamKind } from "./frames.ts";
import { clusterIdMismatch, incompatibleVersion, lacksQuotas, requestHeaders } from "./headers.ts";
import { refusedStatus, sendRefusalNotice } from "./refusal.ts";
import { startRequest } from "./requests.ts";
import type { Settings } from "./settings.ts";
import type { PeerStatus, UrlPicker } from "./status.ts";

/** Callbacks from a MessageStreamReader to its Peer. */
interface ReaderEvents {
  /** Messages of one chunk, in order. */
  messages(messages: Message[]): void;
  opened(): void;
  /** An open stream ended. The peer's side closed it, or this member did. */
  lost(reason: string, closedBy: "peer" | "us"): void;
  /** The peer reports that this member was removed. */
  removed(): void;
}

export class MessageStreamReader {
  readonly #kind: StreamKind;
  readonly #from: MemberId;
  readonly #settings: Settings;
  readonly #picker: UrlPicker;
  readonly #status: PeerStatus;
  readonly #events: ReaderEvents;
  #request: ClientRequest | undefined;
  #isOpen = false;
  /** This member has cut the connection in use. */
  #isCut = false;
  #retryMs: number;
  #cancelRetry: Cancel | undefined;
  #cancelDial: Cancel | undefined;
  #closed = false;
  /** Which side's certificate was rejected in the last dial. */
  #refused: "ours" | "theirs" | undefined;
  #loggedReason = "";

  constructor(
    kind: StreamKind,
    from: MemberId,
    settings: Settings,
    parts: { picker: UrlPicker; status: PeerStatus; events: ReaderEvents },
  ) {
    this.#kind = kind;
    this.#from = from;
    this.#settings = settings;
    this.#picker = parts.picker;
    this.#status = parts.status;
    this.#events = parts.events;
    this.#retryMs = settings.times.dialRetryMs;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Connects, and keeps reconnecting until `close`. */
  dial(): void {
    const url = this.#picker.pick();
    const { times, localHex } = this.#settings;
    const sent = startRequest(url, `/raft/stream/${this.#kind}/${localHex}`, {
      headers: { ...requestHeaders(this.#settings), "X-Raft-To": hexId(this.#from) },
      ...this.#settings.dial,
    });
    this.#request = sent;
    this.#isCut = false;
    const giveUpAfter = (ms: number): void => {
      this.#cancelDial?.();
      this.#cancelDial = this.#settings.clock.after(ms, () =>
        sent.destroy(new Error("dial timed out")),
      );
    };
    giveUpAfter(times.dialTimeoutMs);
    // A slow peer may be writing to this stream already, and its proposals would be lost. etcd waits as long.
    sent.once("socket", (socket) =>
      socket.once("connect", () => giveUpAfter(Math.max(times.readTimeoutMs, times.dialTimeoutMs))),
    );
    let reason = "connection closed";
    this.#refused = undefined;
    sent.on("error", (e) => {
      reason = explainDial(e);
      this.#refused ??= isCertificateProblem(e);
    });
    sent.on("response", (response) => {
      this.#cancelDial?.();
      if (response.statusCode !== 200) {
        void this.#explain(response).then((text) => {
          reason = text;
          sent.destroy();
        });
      } else this.#read(sent, response);
    });
    // Comes once, after the response has been read or on any failure.
    sent.on("close", () => {
      if (this.#request === sent) this.#ended(url, reason);
    });
    sent.end();
  }

  close(): void {
    this.#closed = true;
    this.#cancelRetry?.();
    this.#cancelDial?.();
    const sent = this.#request;
    this.#request = undefined;
    this.#isOpen = false;
    sent?.destroy();
  }

  /** Drops the connection in use, so that the next dial goes to new URLs. */
  redial(): void {
    this.#cut(new Error("peer URLs changed"));
  }

  #cut(error: Error): void {
    this.#isCut = true;
    this.#request?.destroy(error);
  }

  #read(sent: ClientRequest, response: IncomingMessage): void {
    const { clock, times, limits, metrics, faults, identity } = this.#settings;
    const ends = { local: identity.localId, remote: this.#from };
    const decoder = new StreamDecoder(this.#kind, ends, limits.messageBytes);
    this.#isOpen = true;
    this.#retryMs = times.dialRetryMs;
    this.#status.isRefused = false;
    this.#status.activate();
    this.#events.opened();
    const { socket } = response;
    socket.setTimeout(times.readTimeoutMs).on("timeout", () => {
      // After a pause of this process, timers run before I/O. The socket may hold forwarded writes, which nobody repeats.
      const { bytesRead } = socket;
      clock.soon(() => {
        if (this.#request !== sent || socket.bytesRead !== bytesRead) return;
        this.#cut(new Error("nothing received within the read timeout"));
      });
    });
    response.on("data", (chunk: Buffer) => {
      if (this.#request !== sent) return;
      const messages: Message[] = [];
      try {
        decoder.push(chunk, messages);
      } catch (e) {
        this.#cut(errorOf(e));
      }
      metrics.received(this.#from, chunk.length);
      const kept = messages.filter(() => typeof faults.hit("raftDropHeartbeat") !== "string");
      if (kept.length > 0) this.#events.messages(kept);
    });
    response.on("error", () => undefined);
  }

  /** Reads why the stream was refused. */
  async #explain(response: IncomingMessage): Promise<string> {
    const status = response.statusCode ?? 0;
    const body = (await readAll(response, 4096).catch(() => Buffer.alloc(0))).toString().trim();
    const fields = { "remote-peer-id": hexId(this.#from), "stream-type": this.#kind };
    const { logger } = this.#settings;
    if (status === refusedStatus) {
      this.#refused = "ours";
      return body;
    }
    if (status === 410) {
      if (!this.#closed) this.#events.removed();
      return "the member has been permanently removed from the cluster";
    }
    if (status === 412 && body === incompatibleVersion) {
      logger.warn("request sent was ignored by remote peer due to server version incompatibility", {
        ...fields,
        ...(this.#settings.identity.hasQuotas?.() && { reason: lacksQuotas }),
      });
    } else if (status === 412 && body === clusterIdMismatch) {
      logger.warn("request sent was ignored by remote peer due to cluster ID mismatch", {
        ...fields,
        "remote-peer-cluster-id": response.headers["x-etcd-cluster-id"],
        "local-member-cluster-id": this.#settings.clusterHex,
      });
    }
    return `unexpected status ${status} (${body})`;
  }

  #ended(url: string, reason: string): void {
    this.#request = undefined;
    this.#cancelDial?.();
    const wasOpen = this.#isOpen;
    this.#isOpen = false;
    if (this.#closed) return;
    if (wasOpen) this.#events.lost(reason, this.#isCut ? "us" : "peer");
    else {
      this.#picker.unreachable(url);
      this.#status.deactivate(`failed to dial ${hexId(this.#from)} on ${this.#kind} (${reason})`);
    }
    this.#reportRefusal(url, reason);
    const { clock, times } = this.#settings;
    const maxMs = this.#refused === undefined ? times.dialRetryMaxMs : times.refusedRetryMaxMs;
    this.#cancelRetry = clock.after(Math.min(this.#retryMs, maxMs), () => this.dial());
    this.#retryMs = Math.min(2 * this.#retryMs, maxMs);
  }

  /**
   * Logs a rejected certificate once per reason. If it is the peer's, notifies the peer each time.
   */
  #reportRefusal(url: string, reason: string): void {
    const { logger } = this.#settings;
    this.#status.isRefused = this.#refused !== undefined;
    // Both streams fail in the same way, so only one reports it.
    if (this.#kind !== "msgapp") return;
    if (this.#refused === undefined) {
      this.#loggedReason = "";
      return;
    }
    if (this.#refused === "theirs") sendRefusalNotice(url, this.#settings);
    if (reason === this.#loggedReason) return;
    this.#loggedReason = reason;
    const whose = this.#refused === "ours" ? "this member's" : "the remote peer's";
    logger.warn(`cannot connect to remote peer; ${whose} certificate is refused`, {
      "remote-peer-id": hexId(this.#from),
      url,
      error: reason,
    });
  }
}
