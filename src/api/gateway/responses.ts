/** Writes the gateway's failures and responses. */

import type { Writable } from "node:stream";
import { messageOf } from "../../lib/caught.ts";
import type { Clock } from "../../ports/index.ts";
import type { ServiceMethod } from "../../proto/index.ts";
import { LentMessage, queuedLength, Status } from "../../rpc/index.ts";
import type { HttpResponse } from "../http/index.ts";
import type { LocalFailure, LocalStream } from "../local/index.ts";
import { hangUpTexts } from "../refusals.ts";
import { httpStatusOf } from "./http-status.ts";
import { CloseCode, type WebSocketEnd } from "./websocket.ts";

/** A response up to this size is converted in one turn. A unary one gets a Content-Length, as in Go. */
export const turnBytes: number = 64 * 1024;

const jsonHeaders = { "Content-Type": "application/json" };
export const grpcHeaders = { ...jsonHeaders, "Grpc-Metadata-Content-Type": "application/grpc" };

export const overfull: LocalFailure = {
  code: Status.resourceExhausted,
  message: "clients have too many unfinished requests, and this one was the largest; try again",
};

/** The failure for a response that is no valid message. */
export const notJson = (error: unknown): LocalFailure => ({
  code: Status.internal,
  message: `the answer cannot be encoded as JSON: ${messageOf(error)}`,
});

export const notUtf8: LocalFailure = {
  code: Status.invalidArgument,
  message: "the request has invalid UTF-8; JSON must be in UTF-8",
};

export const tooLong = (bytes: number): LocalFailure => ({
  code: Status.resourceExhausted,
  message: `the answer of ${bytes} bytes is too large for JSON; ask for less (limit, keys_only), or use gRPC`,
});

const errorBody = ({ code, message }: LocalFailure): object => ({ code, message });

export function refuse(response: HttpResponse, failure: LocalFailure): void {
  if (hangUpTexts.includes(failure.message)) {
    response.destroy();
    return;
  }
  const body = JSON.stringify(errorBody(failure));
  response.writeHead(httpStatusOf(failure.code), {
    ...jsonHeaders,
    "Content-Length": Buffer.byteLength(body),
    // What is left of the request's body is not read.
    ...(failure.code === Status.resourceExhausted ? { Connection: "close" } : {}),
  });
  response.end(body);
}

/** Resolves when the connection has drained or the client has disconnected. */
function drainedOrClosed(connection: Writable): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      connection.off("drain", done);
      connection.off("close", done);
      resolve();
    };
    connection.on("drain", done);
    connection.on("close", done);
    if (connection.destroyed) done();
  });
}

/** Returns the pooled buffers of a response that has been converted. The JSON does not refer to them. */
export function giveBack(parts: readonly Uint8Array[]): void {
  if (parts instanceof LentMessage) parts.onWritten();
}

/** Converts one piece in each turn, and only while the client reads. Ends early if the client leaves. */
export async function writePieces(
  pieces: Iterable<string>,
  connection: Writable,
  clock: Clock,
  write: (piece: string) => boolean,
): Promise<void> {
  for (const piece of pieces) {
    if (piece !== "" && !write(piece)) await drainedOrClosed(connection);
    // The socket may drain within this turn, so always yield.
    await new Promise<void>((resolve) => clock.soon(resolve));
    if (connection.destroyed) return;
  }
}

/** How the responses of a stream reach the client. */
export interface Framing {
  readonly connection: Writable;
  /** Writes a part of a response. Returns false if the caller should wait for "drain". */
  write(text: string, isLast: boolean): boolean;
  /** Call it between two responses. */
  end(failure: LocalFailure | undefined): void;
}

/** Each response is a line. The headers are sent with the first one. */
export function inLines(response: HttpResponse): Framing {
  const begin = (status: number, headers: Record<string, string>): void => {
    if (!response.headersSent) response.writeHead(status, headers);
  };
  return {
    connection: response,
    write(text, isLast) {
      begin(200, grpcHeaders);
      return response.write(isLast ? `${text}\n` : text);
    },
    end(failure) {
      if (failure === undefined) {
        begin(200, grpcHeaders);
        response.end();
      } else if (!response.headersSent && hangUpTexts.includes(failure.message)) response.destroy();
      else {
        begin(httpStatusOf(failure.code), jsonHeaders);
        response.end(JSON.stringify({ error: errorBody(failure) }));
      }
    },
  };
}

/** Each response is a WebSocket message. A failure is sent as the last message. */
export const inMessages = (socket: Writable, end: WebSocketEnd): Framing => ({
  connection: socket,
  write: (text, isLast) => end.send(text, isLast),
  end(failure) {
    if (failure !== undefined) end.send(JSON.stringify({ error: errorBody(failure) }));
    end.close(failure === undefined ? CloseCode.normal : CloseCode.internal);
  },
});

/** Writes the responses of a stream, each as `{"result":...}`, and pauses the stream while its client is behind. */
export class StreamAnswer {
  readonly #method: ServiceMethod;
  readonly #stream: LocalStream;
  readonly #framing: Framing;
  readonly #clock: Clock;
  /** The long response that is being written. */
  #long: Promise<void> | undefined;
  #isOver = false;

  constructor(method: ServiceMethod, stream: LocalStream, framing: Framing, clock: Clock) {
    this.#method = method;
    this.#stream = stream;
    this.#framing = framing;
    this.#clock = clock;
    framing.connection.on("drain", () => {
      if (this.#long === undefined) stream.readable = true;
    });
  }

  send(parts: readonly Uint8Array[]): void {
    if (this.#isOver) return;
    if (queuedLength(parts) > turnBytes) {
      this.#stream.readable = false;
      this.#long = this.#sendLong(parts).catch(() => void this.#framing.connection.destroy());
      return;
    }
    try {
      const hasRoom = this.#write(`{"result":${this.#method.toJson(parts)}}`, true);
      giveBack(parts);
      if (!hasRoom) this.#stream.readable = false;
    } catch (error) {
      this.end(notJson(error));
    }
  }

  /** Cancels the stream if it is open. A response that has begun is completed first. */
  end(failure: LocalFailure | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (!this.#stream.ended) this.#stream.cancel();
    if (this.#long === undefined) this.#framing.end(failure);
    else void this.#long.then(() => this.#framing.end(failure));
  }

  async #sendLong(parts: readonly Uint8Array[]): Promise<void> {
    const pieces = this.#method.toJsonPieces(parts);
    this.#write('{"result":', false);
    await writePieces(pieces, this.#framing.connection, this.#clock, (piece) =>
      this.#write(piece, false),
    );
    giveBack(parts);
    this.#long = undefined;
    if (this.#write("}", true)) this.#stream.readable = true;
  }

  #write(text: string, isLast: boolean): boolean {
    this.#stream.passedOn(text.length);
    return this.#framing.write(text, isLast);
  }
}
