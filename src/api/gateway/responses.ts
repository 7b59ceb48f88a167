/** Writes the gateway's failures and streamed responses. */

import { messageOf } from "../../lib/caught.ts";
import type { ServiceMethod } from "../../proto/index.ts";
import { Status } from "../../rpc/index.ts";
import type { HttpResponse } from "../http/index.ts";
import type { LocalFailure } from "../local/index.ts";
import { hangUpTexts } from "../refusals.ts";
import { httpStatusOf } from "./http-status.ts";

const jsonHeaders = { "Content-Type": "application/json" };
export const grpcHeaders = { ...jsonHeaders, "Grpc-Metadata-Content-Type": "application/grpc" };

export const overfull: LocalFailure = {
  code: Status.resourceExhausted,
  message: "clients have too many unfinished requests, and this one was the largest; try again",
};

/** The failure for a response that is nested too deeply or exceeds the maximum string length. */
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

export const errorBody = ({ code, message }: LocalFailure): object => ({ code, message });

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

/** Resolves when the response has drained or the client has disconnected. */
export function drainedOrClosed(response: HttpResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      response.off("drain", done);
      response.off("close", done);
      resolve();
    };
    response.on("drain", done);
    response.on("close", done);
    if (response.destroyed) done();
  });
}

/** Writes the lines of a streamed response. The headers are sent with the first line. */
export class StreamAnswer {
  readonly #method: ServiceMethod;
  readonly #response: HttpResponse;
  #isOver = false;

  get isOver(): boolean {
    return this.#isOver;
  }

  constructor(method: ServiceMethod, response: HttpResponse) {
    this.#method = method;
    this.#response = response;
  }

  /** Returns false if the caller should wait for "drain". */
  send(message: Uint8Array): boolean {
    if (this.#isOver) return true;
    let line: string;
    try {
      line = `{"result":${this.#method.toJson(message)}}\n`;
    } catch (error) {
      this.end(notJson(error));
      return true;
    }
    this.#begin(200, grpcHeaders);
    return this.#response.write(line);
  }

  end(failure: LocalFailure | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (failure === undefined) {
      this.#begin(200, grpcHeaders);
      this.#response.end();
      return;
    }
    if (!this.#response.headersSent && hangUpTexts.includes(failure.message)) {
      this.#response.destroy();
      return;
    }
    this.#begin(httpStatusOf(failure.code), jsonHeaders);
    this.#response.end(JSON.stringify({ error: errorBody(failure) }));
  }

  #begin(status: number, headers: Record<string, string>): void {
    if (!this.#response.headersSent) this.#response.writeHead(status, headers);
  }
}
