/** Redirects a request whose path is not clean. Source: Go's net/http, ServeMux.findHandler. */

import { cleanPath } from "../text/path.ts";
import { type AnyRequest, type AnyResponse, closeIfBodyIsLong } from "./unread-body.ts";

/** A request that came through a proxy may name the scheme and host. */
const origin = /^https?:\/\/[^/?]*/i;
const badEscape = /%(?![\da-f]{2})/i;

/** `handler` gets only a `url` that is a clean path with well-formed escapes, and perhaps a query. */
export function withCleanPath<Request extends AnyRequest, Response extends AnyResponse>(
  handler: (request: Request, response: Response) => void,
): (request: Request, response: Response) => void {
  return (request, response) => {
    const url = (request.url ?? "").replace(origin, "");
    const cut = url.indexOf("?");
    const path = cut < 0 ? url : url.slice(0, cut);
    const clean = cleanPath(path) + (path.endsWith("/") ? "/" : "") || "/";
    const isMalformed = badEscape.test(path);
    if (clean === path && !isMalformed) {
      request.url = url;
      handler(request, response);
      return;
    }
    closeIfBodyIsLong(request, response);
    if (isMalformed) refuse(response);
    else redirect(response, clean + url.slice(path.length));
  };
}

function refuse(response: AnyResponse): void {
  const text = "400 Bad Request";
  response.writeHead(400, {
    "Content-Type": "text/plain; charset=utf-8",
    "Content-Length": text.length,
  });
  response.end(text, "latin1");
}

/** Status 307 makes the client repeat its method and body. */
function redirect(response: AnyResponse, location: string): void {
  // HTTP/2 lets bytes through that may not stand in a header. Browsers take /\host for another host.
  const Location = location.replace(
    /[^!-~]|\\/g,
    (c) => `%${c.charCodeAt(0).toString(16).padStart(2, "0").toUpperCase()}`,
  );
  response.writeHead(307, { Location, "Content-Length": 0 });
  response.end("", "latin1");
}
