/** Adapts HTTP/2 requests to the request and response objects that HTTP/1.1 handlers use. */
import type { IncomingHttpHeaders } from "node:http";
import { Readable, Writable } from "node:stream";
import type { Clock } from "../../ports/index.ts";
import type { PageRequest } from "../../rpc/index.ts";
import type { HeaderValues, HttpListener, HttpRequest, HttpResponse } from "./types.ts";

/** Turns an HTTP listener into the RPC server's `onPage`. */
export function answerPages(clock: Clock, listener: HttpListener): (page: PageRequest) => void {
  return (page) => {
    const response = new Response(page, clock);
    const request = new Request(page, response);
    listener(request, response);
  };
}

class Request extends Readable implements HttpRequest {
  readonly method: string;
  url: string;
  readonly headers: IncomingHttpHeaders;
  readonly socket: HttpRequest["socket"];
  readonly #page: PageRequest;

  constructor(page: PageRequest, response: Response) {
    super();
    this.#page = page;
    this.method = page.method;
    this.url = page.body.path;
    this.headers = headersOf(page);
    this.socket = page.body.peer.socket;
    page.body.onMessage = (piece) => {
      // Copy the bytes. While they wait, a view would retain the whole socket read.
      if (!this.push(Buffer.from(piece))) page.body.pause();
    };
    page.body.onEnd = () => this.push(null);
    page.body.onCancel = () => {
      response.destroy();
      this.destroy();
    };
  }

  override _read(): void {
    this.#page.body.resume();
  }
}

/** Fields that belong to a connection of HTTP/1.1, not to the answer (RFC 9113 section 8.2.2). */
const ofConnection = new Set(["connection", "keep-alive", "transfer-encoding"]);

class Response extends Writable implements HttpResponse {
  headersSent = false;
  readonly #page: PageRequest;
  readonly #headers = new Map<string, string>();

  constructor(page: PageRequest, clock: Clock) {
    super();
    this.#page = page;
    this.setHeader("Date", new Date(clock.wallMs()).toUTCString());
    // The handler may not listen for errors, and a client's disconnect must not throw.
    this.on("error", () => undefined);
  }

  setHeader(name: string, value: string | number): this {
    this.#headers.set(name.toLowerCase(), String(value));
    return this;
  }

  writeHead(status: number, headers: HeaderValues = {}): this {
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    const fields = [...this.#headers].filter(([name]) => !ofConnection.has(name));
    // The client may find a server that is available by connecting again.
    if (status === 503 && this.#headers.get("connection") === "close")
      fields.push(["connection", "close"]);
    this.headersSent = true;
    this.#page.begin(status, fields.flat());
    return this;
  }

  override _write(piece: Buffer, _encoding: string, done: () => void): void {
    if (!this.headersSent) this.writeHead(200);
    const { body, method } = this.#page;
    // A response to HEAD has no body (RFC 9110 section 9.3.2). Clients abort if they get one.
    if (method === "HEAD") done();
    else if (body.send(piece) || body.ended) done();
    else body.onDrain = done;
  }

  override _final(done: () => void): void {
    if (!this.headersSent) this.writeHead(200);
    this.#page.body.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // This does nothing if the response has ended.
    this.#page.abort();
    done(error);
  }
}

/** Builds headers in Node's HTTP/1.1 form. `:authority` becomes `host`. */
function headersOf({ fields, body }: PageRequest): IncomingHttpHeaders {
  const headers: IncomingHttpHeaders = Object.create(null);
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    const value = fields[i + 1] as string;
    const before = headers[name];
    headers[name] =
      before === undefined ? value : `${before}${name === "cookie" ? "; " : ", "}${value}`;
  }
  headers.host = body.authority;
  return headers;
}
