/**
 * Reports a rejected certificate to the peer that presented it. Node checks certificates after the
 * handshake and cannot send a TLS alert. Members therefore report it over HTTP, and the rejected
 * member logs Go's text for the alert.
 */
import type { Refusal } from "../tls/index.ts";
import { startRequest } from "./requests.ts";
import type { Settings } from "./settings.ts";

/** What the alert is called in etcd's log. */
const refusedByPeer = "remote error: tls: bad certificate";

/** nginx's status for a certificate error. etcd would read 403 or 410 as "member removed". */
export const refusedStatus = 495;

/** A member posts to this path after rejecting the server's certificate. */
export const noticePath = "/raft/refused-certificate";

/** For the listener: the response to a rejected client, and how to recognize a peer's notice. */
export const refusal: Refusal = {
  answer: (alert) =>
    `HTTP/1.1 ${refusedStatus} SSL Certificate Error\r\nConnection: close\r\n` +
    `Content-Type: text/plain; charset=utf-8\r\nContent-Length: ${alert.length}\r\n\r\n${alert}`,
  notice: `POST ${noticePath} `,
  text: refusedByPeer,
};

/** Notifies the server at `url` that its certificate was rejected. Errors are ignored. */
export function sendRefusalNotice(url: string, { dial, times }: Settings): void {
  const sent = startRequest(url, noticePath, { method: "POST", ...dial, trustAnyone: true });
  sent.setTimeout(times.readTimeoutMs, () => sent.destroy());
  sent.on("error", () => undefined);
  sent.on("response", (response) => response.resume());
  sent.end();
}
