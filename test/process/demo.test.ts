// Runs the local form of `npm run demo`. e2e/quickstart.e2e.ts runs the form on Kubernetes.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { commandLinesWith } from "../../rigs/machine/proc.ts";
import { Shell } from "../../rigs/manual-page.ts";
import { until } from "../../rigs/until.ts";
import { tempDir } from "./backup/backup-rig.ts";
import { run } from "./packages/user-machine.ts";

/** The titles of the steps. */
const stepsOf = (text: string): string[] => text.match(/(?<=^|>)\d\. [^<\n]+/gm) ?? [];

const flagsOf = (text: string): string[] =>
  text.slice(text.indexOf("1. Start"), text.indexOf("The data survived")).match(/--[a-z-]+/g) ?? [];

test("a machine that cannot run Kubernetes gets the whole story, as the README shows it", async () => {
  // /proc has no room for a cluster. The variables of etcdctl must not lead the demo elsewhere.
  using shell = new Shell({ XDG_CACHE_HOME: "/proc/cache", ETCDCTL_USER: "nobody:wrong" });
  const output = await shell.run(
    "unset KUBECONFIG QUOIN_IMAGE; npm run demo -- --record $TMPDIR/demo.svg",
  );
  assert.match(output, /local processes.*\n(.*\n)* {2}- \d+ GB .*disk/);
  assert.match(output, /All 101 keys/);
  assert.equal(new Set(output.match(/The cluster token is \S+/g)).size, 2);
  assert.equal(stepsOf(output).length, 7);
  const recorded = readFileSync(join(shell.folder, "demo.svg"), "utf8");
  assert.deepEqual(recorded.match(/hello from [\d:]+/g), output.match(/hello from [\d:]+/g));
  assert.deepEqual(stepsOf(recorded), stepsOf(output));
  const shown = readFileSync(join(root, "docs/pictures/demo.svg"), "utf8");
  assert.deepEqual(stepsOf(shown), stepsOf(output), "record the demo again: see CONTRIBUTING.md");
  assert.deepEqual(flagsOf(shown), flagsOf(output), "record the demo again: see CONTRIBUTING.md");
  assert.match(output, /demo needs root/);
  assert.deepEqual(commandLinesWith(join(shell.folder, "quoin-demo")), []);
  assert.ok(!readdirSync(shell.folder).some((name) => name.startsWith("quoin-demo")));
});

test("an interrupted demo leaves no member and no file", async () => {
  await using temporary = await tempDir();
  const demo = spawn("bash", ["e2e/demo.sh", "local"], {
    cwd: root,
    env: { ...process.env, TMPDIR: temporary.path },
    detached: true,
    stdio: "ignore",
  });
  const ended = once(demo, "exit");
  await until("three members", () => commandLinesWith(temporary.path).length >= 3);
  process.kill(-(demo.pid as number), "SIGINT");
  await ended;
  await until("the members to end", () => commandLinesWith(temporary.path).length === 0);
  assert.deepEqual(readdirSync(temporary.path), []);
});

test("the demo refuses arguments that it cannot follow", async () => {
  const demo = (...args: string[]) => run(["bash", "e2e/demo.sh", ...args], root, process.env);
  await assert.rejects(demo("lokal"), /unknown argument: lokal/);
  await assert.rejects(demo("local", "--record"), /file name.* .svg/);
  await assert.rejects(demo("local", "--record", "gone/a.svg"), /cannot write gone\/a.svg/);
  await assert.rejects(demo("local", "--self"), /leave out either --self or local/);
});

test("on macOS and Windows, one sentence says what to do", async () => {
  for (const [system, advice] of [
    ["Darwin", /Linux.* docker run/],
    ["MINGW64_NT-10.0", /Linux.* WSL 2$/m],
  ] as const) {
    const command = ["bash", "-c", `uname() { echo ${system}; }; . tools/set-up.sh`];
    await assert.rejects(run(command, root, process.env), advice);
  }
});
