/**
 * Serves the gRPC methods as JSON over HTTP and WebSocket. Source: etcd embed/serve.go
 * registerGateway, grpc-gateway v2 runtime (handler.go, errors.go, context.go).
 */

import type { ServerResponse } from "node:http";
import { discarded } from "../../collector/index.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { loadServices, ProtoError, type ServiceMethod } from "../../proto/index.ts";
import { type Method, queuedLength, Room, type SendReceipt, Status } from "../../rpc/index.ts";
import { type HttpRequest, type HttpResponse, OpenRequests } from "../http/index.ts";
import {
  LocalClient,
  type LocalFailure,
  type LocalReply,
  type LocalStream,
  type Origin,
  type SlowClient,
  type StreamSink,
} from "../local/index.ts";
import { commonNameOf } from "../v3/access.ts";
import { ClientMemory, type HeldBytes } from "./client-memory.ts";
import { JsonSplitter, ValueTooLong } from "./json-splitter.ts";
import { originOf } from "./origin.ts";
import { RequestFeed, type Writes } from "./request-feed.ts";
import {
  type Framing,
  giveBack,
  grpcHeaders,
  inLines,
  inMessages,
  notJson,
  notUtf8,
  overfull,
  refuse,
  StreamAnswer,
  tooLong,
  turnBytes,
  writePieces,
} from "./responses.ts";
import { CloseCode, handshake, isWebSocketUpgrade, WebSocketEnd } from "./websocket.ts";

// An import would also load the module's lazy exports, such as File and Blob.
const { isUtf8 } = process.getBuiltinModule("node:buffer");

interface GatewayOptions {
  readonly methods: ReadonlyMap<string, Method>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Largest request as protobuf; its JSON may be twice as long. */
  readonly requestBytesMax: number;
  /** Largest response, measured as protobuf, that is converted to JSON. Default 64 MiB. */
  readonly answerBytesMax?: number;
  /**
   * Memory for all unfinished requests, and as much again for all unread responses. Above it the
   * largest one fails. Default 512 MiB.
   */
  readonly heldBytesMax?: number;
  /** Whether certificates name users. If so, a client that presents a common name is rejected. */
  readonly usersByCertificate?: () => boolean;
}

const prefix = "/v3/";
/** A response is held until the client has read it. */
const answerBytesMax = 64 << 20;
const heldBytesMax = 512 << 20;

/** etcd's text. */
const nameIgnored =
  "CommonName of client sending a request against gateway will be ignored and not used as expected\n";

export class Gateway {
  /** All requests but streams. */
  readonly open = new OpenRequests();
  readonly #options: GatewayOptions;
  readonly #client: LocalClient;
  readonly #memory: ClientMemory;
  readonly #unread: ClientMemory;
  readonly #room: Room;
  #routes: Promise<ReadonlyMap<string, ServiceMethod>> | undefined;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.#client = new LocalClient(options.methods, options.clock);
    const bytesMax = options.heldBytesMax ?? heldBytesMax;
    this.#memory = new ClientMemory(bytesMax);
    const limitBytes = Math.max(bytesMax, options.answerBytesMax ?? answerBytesMax);
    this.#unread = new ClientMemory(limitBytes);
    const { clock, logger } = options;
    this.#room = new Room({ clock, logger, limitBytes, waitingBytesMax: bytesMax });
  }

  /** Serves requests below /v3/ and etcd's old /v3beta/. Returns false for other paths. */
  serve(request: HttpRequest, response: HttpResponse): boolean {
    const path = (request.url ?? "/").split("?", 1)[0]?.replace(/^\/v3beta\//, prefix) ?? "/";
    if (!path.startsWith(prefix)) return false;
    if (this.#options.usersByCertificate?.() === true && commonNameOf(request.socket)) {
      response.writeHead(400, { "Content-Type": "text/plain; charset=utf-8" });
      response.end(nameIgnored);
      return true;
    }
    request.on("error", () => undefined);
    response.on("error", () => undefined);
    this.#answer(path, request, response).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else refuse(response, { code: Status.internal, message: String(error) });
    });
    return true;
  }

  async #answer(path: string, request: HttpRequest, response: HttpResponse): Promise<void> {
    const markAsStream = this.open.add(response);
    this.#routes ??= loadRoutes();
    const method = (await this.#routes).get(path);
    // A client that has left by now would never end its call.
    if (response.destroyed) return;
    if (method === undefined) {
      refuse(response, { code: Status.notFound, message: "Not Found" });
    } else if (isWebSocketUpgrade(request)) {
      markAsStream();
      this.#socket(method, request, response);
    } else if (request.method !== "POST") {
      refuse(response, { code: Status.unimplemented, message: "Method Not Allowed" });
    } else if (method.isServerStream) {
      markAsStream();
      this.#stream(method, request, response);
    } else await this.#unary(method, request, response);
  }

  async #unary(method: ServiceMethod, request: HttpRequest, response: HttpResponse): Promise<void> {
    const held = this.#memory.open(() => refuse(response, overfull));
    const message = await this.#whole(method, request, held).finally(() => held.close());
    if (message === undefined || response.destroyed) return;
    if (!(message instanceof Uint8Array)) {
      refuse(response, message);
      return;
    }
    const origin = this.#origin(request);
    const reply: LocalReply = (failure, answer = [], receipt) => {
      if (failure !== undefined) {
        refuse(response, failure);
        return;
      }
      this.#respond(method, answer, response, receipt)
        .catch((error: unknown) => {
          if (response.headersSent) response.destroy();
          else refuse(response, notJson(error));
        })
        .finally(() => {
          receipt?.done();
          giveBack(answer);
        });
    };
    const cancel = this.#client.unary(method.path, message, origin, reply, this.#slow(response));
    response.on("close", cancel);
  }

  #slow(connection: { destroy(): unknown }): SlowClient {
    return { room: this.#room, disconnect: () => void connection.destroy() };
  }

  /** Sends a unary response. Rejects if it cannot be converted to JSON. */
  async #respond(
    method: ServiceMethod,
    answer: readonly Uint8Array[],
    response: HttpResponse,
    receipt: SendReceipt | undefined,
  ): Promise<void> {
    const byteLength = queuedLength(answer);
    if (byteLength > (this.#options.answerBytesMax ?? answerBytesMax)) {
      refuse(response, tooLong(byteLength));
      return;
    }
    if (byteLength <= turnBytes) {
      const body = method.toJson(answer);
      response.writeHead(200, { ...grpcHeaders, "Content-Length": Buffer.byteLength(body) });
      response.end(body);
      return;
    }
    if (response.destroyed) return;
    const held = this.#unread.open(() => {
      const msg = "clients hold too much memory with unread JSON answers; cut off the largest";
      this.#options.logger.warn(msg, { bytes: byteLength });
      response.destroy();
    });
    response.on("close", () => held.close());
    held.hold(byteLength);
    await writePieces(method.toJsonPieces(answer), response, this.#options.clock, (piece) => {
      // Send the headers with the first piece, so that an earlier failure can set the status.
      if (!response.headersSent) response.writeHead(200, grpcHeaders);
      receipt?.sent(piece.length);
      return response.write(piece);
    });
    if (!response.destroyed) response.end();
  }

  /**
   * Reads the body as one request. An empty body is an empty request. Returns undefined if the
   * request was dropped to free memory.
   */
  async #whole(
    method: ServiceMethod,
    request: HttpRequest,
    held: HeldBytes,
  ): Promise<Uint8Array | LocalFailure | undefined> {
    let bytes = 0;
    for await (const piece of request as AsyncIterable<Uint8Array>) {
      if (held.isOver) return undefined;
      bytes += piece.byteLength;
      if (bytes <= this.#bodyBytesMax) held.push(piece);
      // Keep reading: many clients do not read the response until they have sent everything.
      else discarded(held.clear() + piece.byteLength);
    }
    if (held.isOver) return undefined;
    if (bytes > this.#bodyBytesMax) return this.#tooLarge();
    const body = held.take();
    // Decoding would put U+FFFD into a name, which may then mean another user.
    return isUtf8(body) ? this.#toWire(method, body.toString("utf8")) : notUtf8;
  }

  /**
   * Serves a stream over HTTP. Requests are parsed as the body arrives, and each response is a line
   * `{"result":...}`. The end of the body only half-closes the stream, so a watch continues.
   */
  #stream(method: ServiceMethod, request: HttpRequest, response: HttpResponse): void {
    const feed = new RequestFeed(request, this.#options.clock);
    const { stream, stop } = this.#openStream(method, request, inLines(response), feed);
    const held = this.#memory.open(() => stop(overfull));
    response.on("close", () => {
      stream.cancel();
      held.close();
    });
    const splitter = new JsonSplitter(this.#bodyBytesMax, held);
    let isFirst = true;
    const write = (json: string): void => {
      isFirst = false;
      this.#write(method, json, stream, stop);
    };
    // If the method takes a single request, further ones are ignored.
    const takesMore = (): boolean => !stream.ended && (isFirst || method.isClientStream);
    const tooLarge = this.#tooLarge();
    function* writePiece(piece: Uint8Array): Writes {
      try {
        for (const json of takesMore() ? splitter.push(piece) : []) {
          write(json);
          yield;
          if (!takesMore()) return;
        }
      } catch (error) {
        if (!(error instanceof ValueTooLong)) throw error;
        request.pause();
        stop(tooLarge);
      }
    }
    function* writeRest(): Writes {
      const rest = splitter.rest();
      if (takesMore() && (rest !== "" || !method.isClientStream)) {
        write(rest);
        yield;
      }
      stream.endWrites();
    }
    request.on("data", (piece: Uint8Array) => feed.add(writePiece(piece)));
    request.on("end", () => feed.add(writeRest()));
  }

  /**
   * Serves a stream over WebSocket, like etcd's wsproxy. A client message holds one or more
   * requests. Each response is a message `{"result":...}`. A failure is sent as the last message.
   */
  #socket(method: ServiceMethod, request: HttpRequest, response: HttpResponse): void {
    const spoken = request.headers["sec-websocket-protocol"];
    const bearer = /^Bearer,\s*(\S+)$/.exec(spoken ?? "")?.[1];
    const answer = handshake(request, spoken?.startsWith("Bearer") ? "Bearer" : undefined);
    const problem = "problem" in answer ? answer.problem : undefined;
    if (problem !== undefined || !method.isClientStream) {
      const unfit = `${method.path} takes a single request and is not available over WebSocket; use POST`;
      refuse(response, { code: Status.invalidArgument, message: problem ?? unfit });
      return;
    }
    const { socket } = request;
    // An upgrade comes over HTTP/1.1 only.
    (response as ServerResponse).detachSocket(socket);
    if ("head" in answer) socket.write(answer.head);
    const splitter = new JsonSplitter(this.#bodyBytesMax);
    const held = this.#memory.open(() => {
      stream.cancel();
      end.close(CloseCode.later);
    });
    const write = (json: string): void => this.#write(method, json, stream, stop);
    function* writeMessage(payload: Uint8Array): Writes {
      for (const json of splitter.push(payload)) {
        if (stream.ended) return;
        write(json);
        yield;
      }
      const rest = splitter.rest();
      if (rest !== "" && !stream.ended) write(rest);
    }
    const end = new WebSocketEnd(socket, this.#bodyBytesMax, {
      holds: (bytes) => held.hold(bytes),
      message: (payload) => feed.add(writeMessage(payload)),
      closed: () => {
        stream.cancel();
        held.close();
      },
    });
    const feed = new RequestFeed(end, this.#options.clock);
    if (bearer !== undefined) request.headers.authorization = `Bearer ${bearer}`;
    const { stream, stop } = this.#openStream(method, request, inMessages(socket, end), feed);
  }

  /** Opens the method's stream. `stop` ends it with a failure. */
  #openStream(method: ServiceMethod, request: HttpRequest, framing: Framing, feed: RequestFeed) {
    const sink: StreamSink = {
      message: (parts) => answers.send(parts),
      end: (failure) => answers.end(failure),
      hold: (isHeld) => feed.hold(isHeld),
    };
    const client = this.#slow(framing.connection);
    const stream = this.#client.stream(method.path, this.#origin(request), sink, client);
    const answers = new StreamAnswer(method, stream, framing, this.#options.clock);
    return { stream, stop: (failure: LocalFailure) => answers.end(failure) };
  }

  /** Writes a request to the stream. `stop` must end the stream. */
  #write(
    method: ServiceMethod,
    json: string,
    stream: LocalStream,
    stop: (failure: LocalFailure) => void,
  ): void {
    const message = this.#toWire(method, json);
    if (message instanceof Uint8Array) stream.write(message);
    else stop(message);
  }

  #toWire(method: ServiceMethod, json: string): Uint8Array | LocalFailure {
    try {
      const message = method.toWire(json.trim() === "" ? "{}" : json);
      return message.byteLength > this.#options.requestBytesMax ? this.#tooLarge() : message;
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      return { code: Status.invalidArgument, message: error.message };
    }
  }

  get #bodyBytesMax(): number {
    return 2 * this.#options.requestBytesMax + 4096;
  }

  #tooLarge(): LocalFailure {
    const message = `grpc: received message larger than max (${this.#options.requestBytesMax} bytes)`;
    return { code: Status.resourceExhausted, message };
  }

  #origin(request: HttpRequest): Origin {
    return originOf(request, this.#options.clock);
  }
}

async function loadRoutes(): Promise<ReadonlyMap<string, ServiceMethod>> {
  const { serviceMethods } = await loadServices();
  return new Map(serviceMethods.flatMap((m) => m.httpPaths.map((path) => [path, m] as const)));
}
