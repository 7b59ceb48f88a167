/** Binds a listening socket with Go's address semantics. */
import type net from "node:net";
import { lookUpAddress } from "../dns/index.ts";

/** A TCP address or a Unix socket. An existing socket file is replaced. */
export type Where =
  | {
      /** An IP address or a name. "0.0.0.0", "::" and "" are all addresses of the machine, IPv4 and IPv6. */
      readonly host: string;
      readonly port: number;
      readonly reusePort?: boolean;
      /** Binds "0.0.0.0" to IPv4 only, because another listener has the port on IPv6. */
      readonly ipv4Only?: boolean;
    }
  | { readonly path: string };

/** Errors from a kernel without IPv6. */
const noIpv6 = new Set(["EAFNOSUPPORT", "EADDRNOTAVAIL", "EINVAL"]);

/** Listens as Go's net.Listen("tcp", ...) does. Rejects with the system's error (EADDRINUSE, EACCES, ...). */
export async function bind(server: net.Server, where: Where): Promise<void> {
  if ("path" in where) return await listen(server, where);
  const { host, port, reusePort = false, ipv4Only = false } = where;
  if (ipv4Only || (host !== "0.0.0.0" && host !== "")) {
    // Node would take a name's first address, which for localhost is often ::1. Clients call 127.0.0.1.
    const address = await lookUpAddress(host);
    return await listen(server, { host: address, port, reusePort });
  }
  try {
    await listen(server, { host: "::", port, reusePort });
  } catch (error) {
    if (!noIpv6.has((error as NodeJS.ErrnoException).code ?? "")) throw error;
    await listen(server, { host: "0.0.0.0", port, reusePort });
  }
}

function listen(server: net.Server, options: net.ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(options, () => {
      server.off("error", reject);
      resolve();
    });
  });
}
