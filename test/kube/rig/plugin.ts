// Runs `kubectl quoin` against the tests' API server.

import { admin } from "../../../rigs/kube/api-server.ts";
import { server } from "../../../rigs/kube/environment.ts";
import { createClock } from "../../../src/io/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";

/** The command is interrupted once it has printed `until`. */
export async function quoin(
  command: string,
  until?: RegExp,
): Promise<{ code: number; text: string }> {
  const stop = new AbortController();
  let text = "";
  const print = (more: string): void => {
    text += more;
    if (until?.test(text)) stop.abort();
  };
  const code = await runPlugin(command.split(" "), {
    clock: createClock(),
    signal: stop.signal,
    connect: () => ({ api: server.api(admin), namespace: "default" }),
    stdout: print,
    stderr: print,
  });
  return { code, text };
}
