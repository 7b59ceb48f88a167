// Builds and checks the HTTP headers of the peer protocol, and sends its error responses.

import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { MemberId } from "../core/types.ts";
import { memberId } from "../core/types.ts";
import type { Settings } from "./settings.ts";

/** Bodies of etcd's two 412 responses. Peers match on these texts. */
export const incompatibleVersion = "incompatible version";
export const clusterIdMismatch = "cluster ID mismatch";

/** The 403 text for a POST from a removed member. Any other 403 does not stop a member. */
export const removedSender = "cannot process message from removed member";

/** etcd and older releases refuse a request that needs this version. A peer with quotas ignores it. */
const quotasVersion = "999.0.0";
export const lacksQuotas = "the cluster has quotas, so every member needs Quoin 0.8 or later";

/** The headers of every request to a peer. */
export function requestHeaders(s: Settings): Record<string, string> {
  const { serverVersion, minClusterVersion, peerURLs, firstRevision } = s.identity;
  return {
    "X-Server-From": s.localHex,
    "X-Server-Version": serverVersion,
    "X-Min-Cluster-Version": s.identity.hasQuotas?.() ? quotasVersion : minClusterVersion,
    "X-Quoin-Quotas": "1",
    "X-Etcd-Cluster-ID": s.clusterHex,
    "X-PeerURLs": peerURLs.join(","),
    ...(firstRevision === undefined ? {} : { "X-Quoin-First-Revision": String(firstRevision) }),
  };
}

/** The reason to reject a request, if any (etcd's checkClusterCompatibilityFromHeader). */
export function checkCompatibility(s: Settings, headers: IncomingHttpHeaders): string | undefined {
  // A peer without these headers counts as etcd 2.0.
  const server = majorMinor(headerText(headers, "x-server-version") || "2.0.0");
  const needed = headerText(headers, "x-min-cluster-version") || "2.0.0";
  const minCluster = needed === quotasVersion ? 0 : majorMinor(needed);
  const ourServer = majorMinor(s.identity.serverVersion) as number;
  const ourMinCluster = majorMinor(s.identity.minClusterVersion) as number;
  if (server === undefined || minCluster === undefined) return incompatibleVersion;
  if (server < ourMinCluster || minCluster > ourServer) return incompatibleVersion;
  const cluster = headerText(headers, "x-etcd-cluster-id");
  if (cluster !== s.clusterHex) return clusterIdMismatch;
  if (s.identity.hasQuotas?.() && headerText(headers, "x-quoin-quotas") === "") return lacksQuotas;
  return otherHistory(s, headers);
}

/** Rejects a peer whose data began at another revision. etcd and older releases send none. */
function otherHistory(s: Settings, headers: IncomingHttpHeaders): string | undefined {
  const ours = s.identity.firstRevision;
  const theirs = Number(headerText(headers, "x-quoin-first-revision"));
  if (ours === undefined || !(theirs > 0) || theirs === ours) return undefined;
  return (
    `the members were not restored from the same snapshot: the data of ${s.localHex} began at ` +
    `revision ${ours}, and its peer's at ${theirs}; stop all members and restore each from the ` +
    "same file, or remove the member that differs and add it again with an empty data dir"
  );
}

/** The sender's id and peer URLs, or undefined if either header is malformed. */
export function senderOf(
  headers: IncomingHttpHeaders,
): { id: MemberId; urls: string[] } | undefined {
  const id = parseHexId(headerText(headers, "x-server-from"));
  const urls = headerText(headers, "x-peerurls").split(",");
  const good = urls.every((u) => URL.canParse(u) && u.startsWith("http"));
  return id === undefined || !good ? undefined : { id, urls };
}

/** An id as Go's ParseUint(s, 16, 64) reads it. */
export function parseHexId(text: string): MemberId | undefined {
  return /^0*[0-9a-fA-F]{1,16}$/.test(text) ? memberId(BigInt(`0x${text}`)) : undefined;
}

export const headerText = (headers: IncomingHttpHeaders, name: string): string =>
  String(headers[name] ?? "");

/** Sends an error as Go's http.Error does: plain text with a newline. */
export function sendError(response: ServerResponse, status: number, text: string): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  response.writeHead(status, {
    "Content-Type": "text/plain; charset=utf-8",
    "X-Content-Type-Options": "nosniff",
    // Close the connection instead of reading the rest of the request body.
    ...(response.req.complete ? {} : { Connection: "close" }),
  });
  response.end(`${text}\n`);
}

/** Major and minor as one comparable number. */
function majorMinor(text: string): number | undefined {
  const m = /^(\d{1,6})\.(\d{1,6})\.\d+/.exec(text);
  return m === null ? undefined : Number(m[1]) * 1e6 + Number(m[2]);
}
