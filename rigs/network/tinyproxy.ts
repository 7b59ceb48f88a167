// A forward proxy on loopback, from Debian's tinyproxy. It asks for a password, and reaches only loopback.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isInPath } from "../commands.ts";
import { writeText } from "../tls/certificates.ts";
import { until } from "../until.ts";
import { freePorts } from "./free-ports.ts";

export const lacksTinyproxy = !isInPath("tinyproxy") && "needs tinyproxy";

export interface Tinyproxy extends AsyncDisposable {
  /** With the user and the password. */
  readonly url: string;
  /** How often it was asked for a tunnel to the endpoint. */
  tunnelsTo(endpoint: string): number;
}

export async function startTinyproxy(): Promise<Tinyproxy> {
  const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-tinyproxy-"));
  const [port] = await freePorts(1);
  const logFile = writeText(folder.path, "log", "");
  const settings = [
    ...[`Port ${port}`, "Listen 127.0.0.1", "BasicAuth quoin not-a-secret", `LogFile "${logFile}"`],
    ...[
      `Filter "${writeText(folder.path, "hosts", "^127\\.0\\.0\\.1$\n")}"`,
      "FilterDefaultDeny Yes",
    ],
  ];
  const config = writeText(folder.path, "config", `${settings.join("\n")}\n`);
  // The proxy must not outlive a killed test.
  const child = spawn("setpriv", ["--pdeathsig", "KILL", "tinyproxy", "-d", "-c", config], {
    stdio: "ignore",
  });
  const ended = once(child, "exit");
  const log = (): string => readFileSync(logFile, "utf8");
  await until("tinyproxy to listen", () => log().includes("Accepting connections"));
  return {
    url: `http://quoin:not-a-secret@127.0.0.1:${port}`,
    tunnelsTo: (endpoint) => log().split(`CONNECT ${new URL(endpoint).host} `).length - 1,
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await ended;
      folder.remove();
    },
  };
}
