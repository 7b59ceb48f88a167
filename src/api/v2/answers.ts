/** Whole HTTP answers of the v2 API. Bodies are bytes in latin1. */
import { type V2Error, v2Error, v2Errors } from "../../core/v2store/index.ts";
import { EtcdError, type EtcdErrorCode } from "../../proto/index.ts";
import type { Member } from "../../server/index.ts";
import type { HeaderValues, HttpAnswer } from "../http/index.ts";
import { hangUpTexts } from "../refusals.ts";
import { errorJson } from "./json.ts";
import type { V2Call } from "./types.ts";

export function sendJson(
  response: HttpAnswer,
  status: number,
  body: string,
  headers?: HeaderValues,
): void {
  response.writeHead(status, {
    "Content-Type": "application/json",
    "Content-Length": body.length,
    ...headers,
  });
  response.end(body, "latin1");
}

export function sendText(
  response: HttpAnswer,
  status: number,
  body: string,
  headers?: HeaderValues,
): void {
  response.writeHead(status, {
    "Content-Type": "text/plain; charset=utf-8",
    "Content-Length": body.length,
    ...(status >= 400 ? { "X-Content-Type-Options": "nosniff" } : {}),
    ...headers,
  });
  response.end(body, "latin1");
}

export const refusalError = (code: EtcdErrorCode): V2Error =>
  v2Error("Internal", new EtcdError(code).message);

const closed = refusalError("Closed");

export function sendError(response: HttpAnswer, error: V2Error): void {
  if (error.code === "Internal" && hangUpTexts.includes(error.cause)) {
    response.destroy();
    return;
  }
  const isClosed = error.code === closed.code && error.cause === closed.cause;
  sendJson(response, isClosed ? 503 : v2Errors[error.code].status, errorJson(error), {
    "X-Etcd-Index": error.index,
  });
}

/** Answers 405 and returns false unless the request has one of the methods. */
export function allowMethods({ request, response }: V2Call, methods: readonly string[]): boolean {
  if (methods.includes(request.method ?? "")) return true;
  sendText(response, 405, "Method Not Allowed\n", { Allow: methods.join(",") });
  return false;
}

/** The headers of a successful answer of /v2/keys. */
export function setKeyHeaders(response: HttpAnswer, member: Member, index: number): void {
  response.setHeader("Content-Type", "application/json");
  response.setHeader("X-Etcd-Index", `${index}`);
  response.setHeader("X-Raft-Index", `${member.commitIndex}`);
  response.setHeader("X-Raft-Term", `${member.term}`);
}
