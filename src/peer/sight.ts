/** Probes a peer URL to find out whether a member is running there. */
import { clusterId } from "../core/types.ts";
import { type PeerSight, readAll } from "../ports/index.ts";
import type { TlsContexts } from "../tls/index.ts";
import { startRequest } from "./requests.ts";

/** Far larger than any member list. */
const answerBytesMax = 1 << 20;

/** `timeoutMs` applies to connecting, and again to the response. Never rejects. */
export function lookAt(
  url: string,
  tls: TlsContexts | undefined,
  timeoutMs = 5000,
  localAddress?: string,
): Promise<PeerSight> {
  return new Promise((resolve) => {
    const sent = startRequest(url, "/members", { tls, localAddress });
    let isConnected = false;
    const settle = (sight: PeerSight): void => {
      clearTimeout(timer);
      // Ignore errors from here on.
      sent.on("error", () => undefined);
      sent.destroy();
      resolve(sight);
    };
    const fail = (problem: string): void =>
      settle({ kind: isConnected ? "unclear" : "absent", problem });
    const late = (): void => {
      const wasConnected = isConnected;
      const what = wasConnected ? "answer" : "connection";
      // After a stall, the event loop runs timers before I/O. Let pending I/O run first.
      setImmediate(() => {
        if (isConnected === wasConnected) fail(`no ${what} within ${timeoutMs} ms`);
      });
    };
    let timer = setTimeout(late, timeoutMs);
    sent.on("socket", (socket) => {
      // Fires on the TCP connection, before the TLS handshake.
      socket.once("connect", () => {
        isConnected = true;
        clearTimeout(timer);
        timer = setTimeout(late, timeoutMs);
      });
    });
    sent.on("error", ({ message }) => fail(message));
    sent.on("response", (response) => {
      const id = String(response.headers["x-etcd-cluster-id"] ?? "");
      const status = response.statusCode;
      readAll(response, answerBytesMax).then(
        () => {
          if (status === 200 && /^[0-9a-fA-F]{1,16}$/.test(id)) {
            settle({ kind: "member", clusterId: clusterId(BigInt(`0x${id}`)) });
          } else fail(`HTTP status ${status} without a cluster id`);
        },
        (error: Error) => fail(error.message),
      );
    });
    sent.end();
  });
}
