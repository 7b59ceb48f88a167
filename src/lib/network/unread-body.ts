/** Protects a server from a body that nobody reads. */

/** These two fit Node's objects, and those of src/api/http. */
export interface AnyRequest {
  url?: string | undefined;
  readonly headers: Readonly<Record<string, unknown>>;
}

export interface AnyResponse {
  setHeader(name: string, value: string): unknown;
  writeHead(status: number, headers: Record<string, string | number>): unknown;
  end(text: string, encoding: "latin1"): unknown;
}

const unreadBodyBytesMax = 16 << 10;

/** On an HTTP/1 connection that stays open, Node would read all of a long body into garbage. */
export function closeIfBodyIsLong({ headers }: AnyRequest, response: AnyResponse): void {
  const isLong =
    headers["transfer-encoding"] !== undefined ||
    Number(headers["content-length"]) > unreadBodyBytesMax;
  if (isLong) response.setHeader("Connection", "close");
}
