/** Accepts plaintext connections on a TCP port or a Unix socket. */
import { lstatSync, unlinkSync } from "node:fs";
import net from "node:net";
import type { ListenOptions } from "../types.ts";

export class ServerListener {
  readonly #options: ListenOptions;
  readonly #server: net.Server;
  #closed: Promise<void> | undefined;
  #address = "";

  constructor(options: ListenOptions, onSocket: (socket: net.Socket) => void) {
    this.#options = options;
    // HTTP/1.x clients may close their half and still wait for the answer.
    this.#server = net.createServer({ allowHalfOpen: true, noDelay: true }, onSocket);
  }

  /** `host:port` with the port that was bound, or the Unix path. */
  get address(): string {
    return this.#address;
  }

  async open(): Promise<void> {
    const { host, port, unixPath } = this.#options;
    if (unixPath !== undefined) removeStaleSocket(unixPath);
    const where = unixPath !== undefined ? { path: unixPath } : { port: port ?? 0, host };
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen({ ...where } as net.ListenOptions, () => {
        this.#server.off("error", reject);
        resolve();
      });
    });
    const bound = this.#server.address();
    if (bound === null || typeof bound === "string") this.#address = bound ?? "";
    else this.#address = `${host?.includes(":") ? `[${host}]` : (host ?? "")}:${bound.port}`;
  }

  /** Stops accepting connections. Use `close` to wait until the port is free. */
  stop(): void {
    // net.Server's close callback also waits for open connections, but the port is free at once.
    this.#closed ??= new Promise((resolve) => {
      this.#server.close();
      setImmediate(resolve);
    });
  }

  /** Stops accepting connections and keeps the open ones. Resolves when the port is free. */
  close(): Promise<void> {
    this.stop();
    return this.#closed!;
  }
}

/** Removes a socket file left by a killed process, as etcd does. Other kinds of file stay. */
function removeStaleSocket(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket()) unlinkSync(path);
}
