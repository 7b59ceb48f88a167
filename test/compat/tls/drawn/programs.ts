// The programs that shake hands: Go with etcd's transport package, and any version of Quoin.

import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import tls from "node:tls";
import { createClock } from "../../../../src/io/index.ts";
import { files, recordingLogger } from "../../../tls/rig.ts";
import type { Files } from "./setup.ts";

export interface Server extends AsyncDisposable {
  /** Why it has refused its client, if it says so. */
  refusal(): string | undefined;
}

export interface Program {
  /** Serves an echo on a Unix socket. Rejects if the files cannot be loaded. */
  listen(socket: string, given: Files): Promise<Server>;
  /** Dials as a member does, and resolves after an echo. */
  dial(socket: string, given: Files): Promise<void>;
  /** The same through the client library. */
  dialAsClient(socket: string, given: Files): Promise<void>;
}

/** `folder` has the program of e2e/tools/tls-peer. It does one thing at a time. */
export function startGo(folder: string): Program & Disposable {
  const child = spawn(join(folder, "tls-peer"), { stdio: ["pipe", "pipe", "inherit"] });
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  async function order(action: string, socket: string, given: Files): Promise<void> {
    child.stdin.write(`${JSON.stringify({ action, socket, ...given })}\n`);
    const error: string = JSON.parse(String((await answers.next()).value));
    if (error !== "") throw new Error(error);
  }
  return {
    async listen(socket, given) {
      await order("listen", socket, given);
      return { refusal: () => undefined, [Symbol.asyncDispose]: async () => undefined };
    },
    dial: (socket, given) => order("dial", socket, given),
    dialAsClient: (socket, given) => order("dial", socket, given),
    [Symbol.dispose]: () => void child.stdin.end(),
  };
}

type MemberTls = typeof import("../../../../src/tls/index.ts");
type ClientTls = typeof import("../../../../src/client/tls.ts");
type Trust = typeof import("../../../../src/trust/index.ts");

export async function loadQuoin(checkout: string): Promise<Program> {
  const { TlsContexts, listen }: MemberTls = await import(join(checkout, "src/tls/index.ts"));
  const { dialer, parseEndpoint }: ClientTls = await import(join(checkout, "src/client/tls.ts"));
  // Releases without src/trust leave the verdict to Node.
  const trust = join(checkout, "src/trust/index.ts");
  const connectTls: Trust["connectTls"] = existsSync(trust)
    ? (await import(trust)).connectTls
    : tls.connect;
  return {
    async listen(socket, given) {
      const { logger, lines } = recordingLogger();
      const listener = await listen({
        where: { path: socket },
        plain: false,
        tls: new TlsContexts({ files: files(given), logger }),
        endpoint: "client",
        protocols: ["h2"],
        clock: createClock(),
        logger,
        onSocket: (client) => client.on("error", () => undefined).pipe(client),
      });
      return {
        refusal: () => lines.at(-1)?.fields["error"]?.toString(),
        [Symbol.asyncDispose]: () => listener.close(),
      };
    },
    async dial(socket, given) {
      const { logger } = recordingLogger();
      const trustAnyone = given.host === undefined;
      const contexts = new TlsContexts({ files: files(given), trustAnyone, logger });
      await echoed(connectTls({ ...contexts.dialOptions(given.host ?? "any"), path: socket }));
    },
    async dialAsClient(socket, { trustedCaFile, certFile, keyFile, host }) {
      const { connect } = dialer(parseEndpoint(`unixs://${socket}`), {
        ...(trustedCaFile && { ca: readFileSync(trustedCaFile) }),
        ...(certFile && keyFile && { cert: readFileSync(certFile), key: readFileSync(keyFile) }),
        ...(host === undefined ? { insecureSkipVerify: true } : { serverName: host }),
      });
      const outcome = await new Promise<Socket | Error>((resolve) => void connect(resolve));
      if (outcome instanceof Error) throw outcome;
      await echoed(outcome);
    },
  };
}

function echoed(socket: Socket): Promise<void> {
  return new Promise<void>((resolve, reject) => {
    socket.on("error", reject).on("close", () => reject(new Error("closed without an echo")));
    socket.once("data", () => resolve()).write("ping");
  }).finally(() => socket.destroy());
}
