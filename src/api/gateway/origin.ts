/** Derives the metadata and deadline of a local call from an HTTP request. */

import type { IncomingHttpHeaders } from "node:http";
import type { Clock } from "../../ports/index.ts";
import { type Metadata, parseTimeout } from "../../rpc/index.ts";
import { type HttpRequest, peerOf } from "../http/index.ts";
import type { Origin } from "../local/index.ts";

/** The caller and deadline that the request's headers specify. */
export function originOf(request: HttpRequest, clock: Clock): Origin {
  return {
    peer: peerOf(request.socket),
    metadata: metadataOf(request.headers),
    authority: request.headers.host ?? "",
    deadlineMs: deadlineOf(request.headers["grpc-timeout"], clock),
  };
}

/** `Authorization: TOKEN`, and what is named `Grpc-Metadata-...`, as grpc-gateway passes them on. */
function metadataOf(headers: IncomingHttpHeaders): Metadata {
  const get = (name: string): string | undefined => {
    const found = headers[`grpc-metadata-${name}`] ?? headers[name];
    return Array.isArray(found) ? found[0] : found;
  };
  return {
    get: (name) => (name === "token" ? (get("token") ?? get("authorization")) : get(name)),
    getAll: (name) => {
      const found = get(name);
      return found === undefined ? [] : [found];
    },
  };
}

function deadlineOf(timeout: string | string[] | undefined, clock: Clock): number {
  const ms = parseTimeout(String(timeout ?? ""));
  return Number.isNaN(ms) ? Number.POSITIVE_INFINITY : clock.nowMs() + ms;
}
