// An HTTP proxy that leads every tunnel to this machine's loopback, whatever host was asked for.

import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import type { Duplex } from "node:stream";

export interface ConnectProxy extends Disposable {
  /** With the user and the password. */
  readonly url: string;
  /** The HOST:PORT of each tunnel. */
  readonly tunnels: string[];
}

export async function startConnectProxy(): Promise<ConnectProxy> {
  const login = "quoin:not-a-secret";
  const tunnels: string[] = [];
  const sockets = new Set<Duplex>();
  const server = createServer().on("connect", ({ url = "", headers }, client) => {
    sockets.add(client.on("error", () => client.destroy()));
    if (headers["proxy-authorization"] !== `Basic ${btoa(login)}`) {
      return void client.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
    }
    tunnels.push(url);
    const remote = connect(Number(url.split(":").at(-1)), "127.0.0.1", () => {
      client.write("HTTP/1.1 200 OK\r\n\r\n");
      client.pipe(remote).pipe(client);
    });
    sockets.add(remote.on("error", () => client.destroy()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://${login}@127.0.0.1:${(server.address() as AddressInfo).port}`,
    tunnels,
    [Symbol.dispose]() {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}
