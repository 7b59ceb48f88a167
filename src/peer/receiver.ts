// Handles incoming requests under /raft on the peer port (rafthttp http.go).

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Message } from "../core/raft/index.ts";
import { MessageType } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";
import { hexId } from "../core/types.ts";
import { messageOf } from "../lib/caught.ts";
import { BodyTooLarge, StreamReader } from "../ports/index.ts";
import { raftpb } from "../proto/index.ts";
import { Bodies } from "./bodies.ts";
import type { StreamKind } from "./frames.ts";
import {
  checkCompatibility,
  headerText,
  parseHexId,
  removedSender,
  sendError,
  senderOf,
} from "./headers.ts";
import type { Settings } from "./settings.ts";
import { type SnapshotForm, snapshotPaths } from "./types.ts";

/** Callbacks from the Receiver to the Transport. */
interface ReceiverEvents {
  messages(messages: Message[]): void;
  /** Passes the stream to its Peer. Returns false if `from` is unknown. */
  attach(kind: StreamKind, from: MemberId, response: ServerResponse): boolean;
  /** Reports the peer URLs from a request's headers. */
  senderUrls(id: MemberId, urls: readonly string[]): void;
}

const streamPath = /^\/raft\/stream\/([^/]*)\/([^/]*)$/;

export class Receiver {
  readonly #settings: Settings;
  readonly #events: ReceiverEvents;
  readonly #bodies = new Bodies();

  constructor(settings: Settings, events: ReceiverEvents) {
    this.#settings = settings;
    this.#events = events;
  }

  handle(path: string, request: IncomingMessage, response: ServerResponse): void {
    response.on("error", () => undefined);
    if (path === "/raft") {
      this.#guard(response, this.#post(request, response));
    } else if (path === snapshotPaths.bolt) {
      this.#guard(response, this.#snapshot("bolt", request, response));
    } else if (path === snapshotPaths.copy) {
      this.#guard(response, this.#snapshot("copy", request, response));
    } else if (path === "/raft/probing") {
      const now = new Date(this.#settings.clock.wallMs()).toISOString();
      response.setHeader("Content-Type", "text/plain; charset=utf-8");
      response.end(`${JSON.stringify({ OK: true, Now: now })}\n`);
    } else if (path.startsWith("/raft/stream/")) {
      // After a pause, many requests wait that their peer has given up. Proposals sent to those would be lost.
      // Two turns have a poll between them, which reads the end of such a connection.
      const { clock } = this.#settings;
      clock.soon(() =>
        clock.soon(() => request.socket.writable && this.#stream(path, request, response)),
      );
    } else {
      sendError(response, 404, "404 page not found");
    }
  }

  #guard(response: ServerResponse, work: Promise<void>): void {
    work.catch((e: unknown) => {
      this.#settings.metrics.receiveFailed(undefined);
      this.#settings.logger.warn("failed to process Raft message", {
        error: messageOf(e),
      });
      response.destroy();
    });
  }

  /** Checks method, version and cluster id. Returns false after sending an error response. */
  #admit(method: string, request: IncomingMessage, response: ServerResponse): boolean {
    if (request.method !== method) {
      response.setHeader("Allow", method);
      sendError(response, 405, "Method Not Allowed");
      return false;
    }
    if (method === "GET") {
      response.setHeader("X-Server-Version", this.#settings.identity.serverVersion);
    }
    response.setHeader("X-Etcd-Cluster-ID", this.#settings.clusterHex);
    const problem = checkCompatibility(this.#settings, request.headers);
    if (problem === undefined) return true;
    this.#settings.logger.warn(`rejected a request of a peer: ${problem}`, {
      "remote-peer-server-name": headerText(request.headers, "x-server-from"),
      "remote-peer-server-version": headerText(request.headers, "x-server-version"),
      "remote-peer-cluster-id": headerText(request.headers, "x-etcd-cluster-id"),
      "local-member-cluster-id": this.#settings.clusterHex,
    });
    sendError(response, 412, problem);
    return false;
  }

  #noteSender(request: IncomingMessage): void {
    const sender = senderOf(request.headers);
    if (sender !== undefined && !this.#settings.handler.isRemoved(sender.id)) {
      this.#events.senderUrls(sender.id, sender.urls);
    }
  }

  async #post(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!this.#admit("POST", request, response)) return;
    this.#noteSender(request);
    const { metrics, limits } = this.#settings;
    let m: Message;
    try {
      const body = await this.#bodies.read(request, limits.messageBytes);
      m = raftpb.decodeMessage(body);
      metrics.received(m.from, body.length);
    } catch (e) {
      metrics.receiveFailed(undefined);
      const text = e instanceof BodyTooLarge ? "reading" : "unmarshalling";
      sendError(response, 400, `error ${text} raft message`);
      return;
    }
    if (this.#refuses(m, response)) return;
    this.#events.messages([m]);
    response.writeHead(204).end();
  }

  async #snapshot(
    form: SnapshotForm,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    if (!this.#admit("POST", request, response)) return;
    this.#noteSender(request);
    const { metrics, clock, logger, handler } = this.#settings;
    const body = new StreamReader(request[Symbol.asyncIterator](), "unexpected EOF");
    let m: Message;
    try {
      m = await readEnvelope(body, this.#settings.limits.snapshotMessageBytes);
    } catch (e) {
      metrics.receiveFailed(undefined);
      sendError(response, 400, `failed to decode raft message (${messageOf(e)})`);
      return;
    }
    if (m.type !== MessageType.MsgSnap || m.snapshot === undefined) {
      sendError(response, 400, "wrong raft message type");
      return;
    }
    if (this.#refuses(m, response)) return;
    const start = clock.nowMs();
    const fields = {
      "remote-snapshot-sender-id": hexId(m.from),
      "incoming-snapshot-index": m.snapshot.metadata.index,
    };
    logger.info("receiving database snapshot", fields);
    const seconds = (): number => (clock.nowMs() - start) / 1000;
    try {
      await handler.receiveSnapshot(
        m,
        restOf(body, (n) => metrics.received(m.from, n)),
        form,
      );
    } catch (e) {
      const error = messageOf(e);
      logger.warn("failed to save incoming database snapshot", { ...fields, error });
      metrics.snapshotReceived(m.from, false, seconds());
      sendError(response, 500, `failed to save KV snapshot (${error})`);
      return;
    }
    logger.info("received and saved database snapshot", fields);
    metrics.snapshotReceived(m.from, true, seconds());
    this.#events.messages([m]);
    response.writeHead(204).end();
  }

  /**
   * Rejects a message from a removed member with 403, which makes the sender stop. A message
   * addressed to another member gets 500, as in etcd 3.7, so that a reused address does not stop
   * the sender.
   */
  #refuses(m: Message, response: ServerResponse): boolean {
    const { handler, identity } = this.#settings;
    if (handler.isRemoved(m.from)) {
      response.writeHead(403, { "Content-Type": "application/json" });
      response.end(JSON.stringify({ message: removedSender }));
      return true;
    }
    if (m.to === identity.localId) return false;
    sendError(response, 500, "error processing raft message");
    return true;
  }

  #stream(path: string, request: IncomingMessage, response: ServerResponse): void {
    if (!this.#admit("GET", request, response)) return;
    const [, kind = "", fromText = ""] = streamPath.exec(path) ?? [];
    if (kind !== "msgapp" && kind !== "message") {
      sendError(response, 404, "invalid path");
      return;
    }
    const from = parseHexId(fromText);
    if (from === undefined) {
      sendError(response, 404, "invalid from");
      return;
    }
    const { handler, logger, localHex } = this.#settings;
    const fields = { "remote-peer-id-from": hexId(from) };
    if (handler.isRemoved(from)) {
      logger.warn("rejected stream from remote peer because it was removed", fields);
      sendError(response, 410, "removed member");
      return;
    }
    if (headerText(request.headers, "x-raft-to") !== localHex) {
      logger.warn("ignored streaming request; ID mismatch", fields);
      sendError(response, 412, "to field mismatch");
      return;
    }
    request.socket.setNoDelay(true);
    if (this.#events.attach(kind, from, response)) return;
    this.#noteSender(request);
    logger.warn("failed to find remote peer in cluster", fields);
    sendError(response, 404, "error sender not found");
  }
}

/** The body of POST /raft/snapshot is a length, this MsgSnap, then the database until the end. */
async function readEnvelope(body: StreamReader, bytesMax: number): Promise<Message> {
  const size = Number((await body.take(8)).readBigUInt64BE());
  if (size > bytesMax) throw new Error("rafthttp: error limit exceeded");
  return raftpb.decodeMessage(await body.take(size));
}

/** Leaves the request open if its reader stops early, so that the sender still gets the error. */
async function* restOf(body: StreamReader, count: (bytes: number) => void): AsyncGenerator<Buffer> {
  while (!(await body.isAtEnd())) {
    const chunk = body.takeArrived();
    count(chunk.length);
    yield chunk;
  }
}
