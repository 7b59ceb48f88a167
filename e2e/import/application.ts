// Runs e2e/tools/application, which uses the old Service with etcd's Go client.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { buildTools } from "../../rigs/commands.ts";
import type { OldCluster } from "./old-cluster.ts";

export interface Application {
  /** While true, a watch that ends with `leader changed` is opened again. */
  mayLoseLogin(may: boolean): void;
}

/** Asserts that no write, event, lease or lock is lost during `work`. The waits are only reported. */
export async function withApplication(
  t: TestContext,
  old: OldCluster,
  work: (application: Application) => Promise<void>,
): Promise<void> {
  const [folder] = await buildTools(["application"]);
  const env = { APPLICATION: JSON.stringify(old.application) };
  using child = spawn(`${folder}/application`, { env });
  // The test runner does not show a test's stderr.
  let log = "";
  child.stderr.on("data", (chunk) => {
    process.stderr.write(chunk);
    log = `${log}${chunk}`.slice(-3_000);
  });
  const ended = once(child, "close");
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, "ready", log);
  // If the application has failed, its exit code says so below.
  child.stdin.on("error", () => {});
  await work({ mayLoseLogin: (may) => child.stdin.write(`${may}\n`) });
  child.stdin.end();
  for await (const line of lines) t.diagnostic(line);
  assert.deepEqual(await ended, [0, null], `the application failed:\n${log}`);
}
