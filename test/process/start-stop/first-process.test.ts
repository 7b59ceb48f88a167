// Tests etcdctl as PID 1 of a container, where the kernel drops unhandled signals.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { mayMount } from "../../../rigs/machine/may-mount.ts";
import { onlyChildOf } from "../../../rigs/machine/proc.ts";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";

const canIsolate = mayMount();
const etcdctl = join(launchers, "etcdctl");

test("SIGTERM ends a watch that is the first process of its container", {
  skip: canIsolate ? false : "needs root and unshare",
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const [member] = (await createMembers(quoin, folder, 1)) as [Member];
  stack.use(member);
  member.start();
  await member.ready();

  const args = ["--pid", "--fork", "--kill-child", etcdctl, `--endpoints=${member.endpoint}`];
  const container = spawn("unshare", [...args, "watch", "--rev=1", "--prefix", ""]);
  const kill = (): void => void container.kill("SIGKILL");
  stack.defer(kill);
  process.once("exit", kill); // also when the test runs out of time
  const ended = new Promise<number | null>((resolve) => container.once("exit", resolve));
  let seen = "";
  container.stdout.on("data", (chunk: Buffer) => {
    seen += chunk;
  });
  using client = member.client();
  await client.kv.put(Buffer.from("k"), Buffer.from("there"));
  await until("the watch to show the key", () => seen.includes("there"), 60);
  process.kill(onlyChildOf(container.pid), "SIGTERM");
  assert.equal(await ended, 128 + 15);
});
