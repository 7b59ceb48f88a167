/** /v2/keys. */
import { discarded } from "../../collector/index.ts";
import { hexId } from "../../core/types.ts";
import { prefixOf } from "../../core/usage/index.ts";
import {
  keysRoot,
  type V2Error,
  type V2Event,
  type V2Listing,
  v2Error,
} from "../../core/v2store/index.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { cleanPath } from "../../lib/text/path.ts";
import { CallAccount, type Caller } from "../../server/index.ts";
import { type HttpAnswer, peerOf } from "../http/index.ts";
import { allowMethods, sendError, setKeyHeaders } from "./answers.ts";
import { addFields, type Form, formBytesMax } from "./form.ts";
import { actionJson, eventJson, type Json, listingJson } from "./json.ts";
import { type KeyRequest, parseKeyRequest } from "./key-request.ts";
import { LongAnswers, takePiece } from "./pieces.ts";
import type { KeyAccess, KeysContext, V2Call, V2Context, V2Route } from "./types.ts";
import { serveWatch } from "./watch.ts";

const methods = ["HEAD", "GET", "PUT", "POST", "DELETE"];
const formType = /^application\/x-www-form-urlencoded\s*(;|$)/i;

/** Without `mayAccess`, every request is allowed. */
export function keysRoute(
  { member, clock, heldBytesMax }: V2Context,
  mayAccess?: KeyAccess,
): V2Route {
  const context = { member, clock, longAnswers: new LongAnswers(clock, heldBytesMax) };
  const clusterId = hexId(member.clusterId);
  return (call) => {
    if (!allowMethods(call, methods)) return;
    const { request, response } = call;
    response.setHeader("X-Etcd-Cluster-Id", clusterId);
    // Escaped dots and slashes pass the router. They are resolved before permissions are checked.
    const key = cleanPath(call.path);
    const account = openAccount(context, call, key);
    const served = (it: KeyRequest): void =>
      member.turns.now(account, () => serve(context, it, response));
    readForm(call, (form) => {
      const parsed =
        form instanceof Map ? parseKeyRequest(request.method ?? "", keysRoot + key, form) : form;
      account.received(key.length + (parsed.kind === "error" ? 0 : valueBytesOf(parsed)));
      if (parsed.kind === "watch") call.markAsWatch();
      if (parsed.kind === "error") sendError(response, parsed);
      else if (mayAccess === undefined) served(parsed);
      else {
        // The check may wait for bcrypt.
        const bytes = valueBytesOf(parsed);
        const take = call.keep(parsed, bytes);
        mayAccess(
          request,
          call.path.endsWith("/") ? `${key}/` : key,
          parsed.recursive,
          (isAllowed) => {
            const kept = take();
            if (kept === undefined) return;
            if (!isAllowed) discarded(bytes);
            if (isAllowed) served(kept);
            else sendError(response, v2Error("Unauthorized", "Insufficient credentials"));
          },
        );
      }
    });
  };
}

/** v2 has its own users, so its clients are counted by address. */
function openAccount({ member: { clients } }: KeysContext, call: V2Call, key: string): CallAccount {
  const peer = peerOf(call.request.socket);
  const client = clients.recall(peer, undefined) ?? clients.meet(peer, undefined, "");
  const account = new CallAccount(client, new HttpCaller(call.response));
  account.prefix = `/v2/keys${prefixOf(fromLatin1(key)) || "/"}`;
  return account;
}

function valueBytesOf(request: KeyRequest): number {
  if (request.kind !== "write") return 0;
  return (request.write.value?.length ?? 0) + (request.write.prevValue?.length ?? 0);
}

/** A field of the body takes precedence over one of the query. Only PUT and POST have a body that counts. */
function readForm(call: V2Call, done: (form: Form | V2Error) => void): void {
  const { method, headers } = call.request;
  const parse = (body: string): void => {
    const form: Form = new Map();
    const problem = addFields(form, body) ?? addFields(form, call.query);
    done(problem === undefined ? form : v2Error("InvalidForm", problem));
  };
  if ((method !== "PUT" && method !== "POST") || !formType.test(headers["content-type"] ?? "")) {
    // A body that nobody reads would stop the socket, and a watch would not notice that its client has left.
    const hasBody = "content-length" in headers || "transfer-encoding" in headers;
    if (hasBody && "resume" in call.request) call.request.resume();
    parse("");
    return;
  }
  call.readBody(formBytesMax, (body) => {
    if (body === undefined) done(v2Error("InvalidForm", "http: POST too large"));
    else parse(body.toString("latin1"));
  });
}

function serve(context: KeysContext, request: KeyRequest, response: HttpAnswer): void {
  const { member, clock } = context;
  if (request.kind === "watch") serveWatch(context, request, response);
  else if (request.kind === "read") {
    const answer = (result: V2Listing | V2Error): void => {
      if (result.kind === "error") sendError(response, result);
      else send(context, response, result, listingJson(result, clock.wallMs()));
    };
    member.v2.get(request, answer, new HttpCaller(response));
  } else {
    member.v2.write(request.write, (result) => {
      if (result.kind === "error") sendError(response, result);
      else
        send(
          context,
          response,
          result,
          request.noValueOnSuccess ? actionJson(result) : eventJson(result),
        );
    });
  }
}

class HttpCaller implements Caller {
  readonly #response: HttpAnswer;

  constructor(response: HttpAnswer) {
    this.#response = response;
  }

  get ended(): boolean {
    return this.#response.destroyed;
  }
}

function send(
  context: KeysContext,
  response: HttpAnswer,
  result: V2Event | V2Listing,
  json: Json,
): void {
  const status = result.kind === "event" && result.prevNode === undefined ? 201 : 200;
  setKeyHeaders(response, context.member, result.index);
  if (typeof json === "string") {
    sendWhole(response, status, json);
    return;
  }
  const { text, isLast } = takePiece(json);
  if (isLast) sendWhole(response, status, text);
  else {
    response.writeHead(status);
    response.write(text, "latin1");
    context.longAnswers.write(response, result, json, () => response.end());
  }
}

function sendWhole(response: HttpAnswer, status: number, text: string): void {
  response.setHeader("Content-Length", text.length);
  response.writeHead(status);
  response.end(text, "latin1");
}
