/** A local socket that leads to a member's client port through the API server. */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { type Duplex, duplexPair, PassThrough } from "node:stream";
import { type KubeConfig, PortForward } from "@kubernetes/client-node";
import { ApiServerTls, type KubeAccess } from "../operator/runtime/index.ts";
import { connectTls, type DialOptions } from "../trust/index.ts";

/** Opens one connection to a port of a pod. */
export type Dial = (namespace: string, pod: string, port: number) => Promise<Duplex>;

/** Each connection is a port-forward of its own, so that the end of one leaves the others open. */
export function dialThrough(access: KubeAccess): Dial {
  const cluster = access.getCurrentCluster();
  // The library's port-forward calls only these two methods.
  const adjusted: KubeAccess = {
    getCurrentCluster: () => cluster,
    async applyToHTTPSOptions(options) {
      await access.applyToHTTPSOptions(options);
      if (cluster !== null) new ApiServerTls(cluster).applyTo(options as never);
    },
  };
  return async (namespace, pod, port) => {
    const [remote, inner] = duplexPair();
    const errors = new PassThrough();
    inner.on("error", () => remote.destroy());
    const forward = new PortForward(adjusted as KubeConfig);
    const open = () => forward.portForward(namespace, pod, [port], inner, errors, inner);
    const socket = await open().catch((error: { message?: string }) => {
      // As KubeApi does, log in again after a 401. The library reports the status only as text.
      if (access.login === undefined || !error.message?.endsWith("response: 401")) throw error;
      access.login.forget();
      return open();
    });
    errors.on("data", (text) => remote.destroy(new Error(String(text))));
    if (typeof socket !== "function") {
      socket.on("close", () => inner.end());
      remote.on("close", () => socket.terminate());
    }
    return remote;
  };
}

/**
 * Listens at `path`. With `tls` the tunnel presents the certificate, so the key is never written to
 * a file. Whoever can open the socket has that identity: its folder must be private.
 */
export async function openTunnel(
  path: string,
  dial: () => Promise<Duplex>,
  tls: DialOptions | undefined,
  onError: (message: string) => void,
): Promise<Disposable> {
  const open = new Set<Socket>();
  const serve = async (local: Socket): Promise<void> => {
    const raw = await dial();
    const fail = (error: Error): void => {
      if (!local.destroyed) onError(error.message);
      local.destroy();
    };
    raw.on("error", fail);
    if (local.destroyed) return void raw.destroy();
    local.on("close", () => raw.destroy());
    const remote = tls
      ? connectTls({ ...tls, socket: raw, ALPNProtocols: ["h2"] }).on("error", fail)
      : raw;
    local.pipe(remote).pipe(local);
  };
  const server = createServer((local) => {
    open.add(local);
    local.on("error", () => local.destroy()).on("close", () => open.delete(local));
    serve(local).catch((error: { message?: string }) => {
      onError(`port-forward failed: ${error.message}`);
      local.destroy();
    });
  });
  await once(server.listen(path), "listening");
  return {
    [Symbol.dispose]() {
      for (const socket of open) socket.destroy();
      server.close();
    },
  };
}
