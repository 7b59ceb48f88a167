// Runs one of Kubernetes' integration tests in a process of its own. Its framework starts a new `etcd` from
// the PATH, and looks for leaked goroutines at the end.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execute } from "../../rigs/commands.ts";
import { threadsEnvironment } from "../../rigs/members/threads-environment.ts";
import { readResult } from "../etcd-suite/go-test.ts";
import { canIsolate, placed, withoutEtcdVariables } from "../etcd-suite/run-test.ts";
import { type Attempt, putsIn, type Store } from "./report.ts";

interface Run {
  readonly program: string;
  readonly test: string;
  readonly store: Store;
  /** The folder with the store's `etcd`. */
  readonly bin: string;
  /** The file for the whole output. */
  readonly log: string;
}

type Ended = Awaited<ReturnType<typeof execute>> & { readonly metrics: string };

/** The API server takes its address from the default route, which a new network lacks. */
const addRoute = "ip address add 192.0.2.1/32 dev lo && ip route add default via 192.0.2.1 dev lo";

async function runProgram(program: string, flags: readonly string[], bin: string): Promise<Ended> {
  // The name is short because the path of the store's socket is limited to 107 bytes.
  const folder = mkdtempSync(join(tmpdir(), "k8s-"));
  try {
    const command = placed(dirname(program), [
      ...(canIsolate ? ["sh", "-c", `${addRoute} && exec "$@"`, "sh"] : []),
      program,
      ...flags,
    ]);
    const metrics = join(folder, "metrics");
    writeFileSync(metrics, "");
    const ended = await execute(command, {
      ...withoutEtcdVariables(),
      ...threadsEnvironment(),
      PATH: `${join(import.meta.dirname, "path")}:${process.env["PATH"]}`,
      SUITE_STORE: join(bin, "etcd"),
      SUITE_METRICS: metrics,
      TMPDIR: folder,
      // By default, the tests write to whatever listens on 127.0.0.1:2379. Go cannot dial this value.
      KUBE_INTEGRATION_ETCD_URL: "none",
    });
    return { ...ended, metrics: readFileSync(metrics, "utf8") };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The framework starts the `etcd` of `bin` even for a list. */
export async function listTests(program: string, bin: string): Promise<string[]> {
  const { code, output } = await runProgram(program, ["-test.list=."], bin);
  if (code !== 0) throw new Error(`listing the tests failed:\n${output}`);
  return output.split("\n").filter((line) => line.startsWith("Test"));
}

export async function runTest({ program, test, store, bin, log }: Run): Promise<Attempt> {
  const flags = ["-test.v", "-test.timeout=30m", `-test.run=^${test}$`];
  const { code, stdout, output, metrics } = await runProgram(program, flags, bin);
  writeFileSync(log, output);
  // The servers log to stderr, whose lines can split a verdict in `output`.
  return { ...readResult(test, stdout, code), puts: putsIn(metrics, store) };
}
