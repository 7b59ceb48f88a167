// Quoin's own commands under a closed pipe, a lost terminal and a full disk (src/cli/DESIGN.md#failed-writes).

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import {
  closedPipe,
  ended,
  fullDisk,
  lostTerminal,
  start,
  statusOf,
} from "../../../rigs/broken-outputs.ts";
import { lacksKubectl, pathWithKubectl } from "../../../rigs/kube/kubectl.ts";
import { quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";
import { Site } from "../undo/rig.ts";

process.env["PATH"] = pathWithKubectl;

const site = await Site.start(quoin);
after(() => site[Symbol.asyncDispose]());

const oneLine = "Error: write /dev/stdout: no space left on device\n";
const lineOf = (words: string): string[] => [join(launchers, "quoin"), ...words.split(" ")];

test("a command that prints once fails on a full disk with one line", async () => {
  for (const line of [
    "version",

    "operator --help",
    "kubectl --help",
    "du",
    "top -w json",
  ]) {
    assert.equal((await site.run(`quoin ${line} >/dev/full`, 1)).stderr, oneLine, line);
  }
});

test("a Job prints its report with the facts, in case Kubernetes cuts the termination log", async () => {
  const restore =
    "quoin backup restore . --data-dir=new --cluster=a/b --name=a --target-revision=5";
  const { stdout } = await site.run(`env KUBERNETES_SERVICE_HOST=127.0.0.1 ${restore}`, 3);
  assert.ok(JSON.parse(stdout).facts.length > 0);
});

test("a backup whose report cannot be printed fails, and its termination log tells the truth", async () => {
  const line = "env TERMINATION_LOG=ended quoin backup save backups -o text >/dev/full";
  assert.equal((await site.run(line, 1)).stderr, oneLine);
  assert.equal(JSON.parse(readFileSync(join(site.folder, "ended"), "utf8")).outcome, "Succeeded");
});

test("history and diff end when their reader has gone", async (t) => {
  const before = await site.put({ "piped/k": "1" });
  await site.put({ "piped/k": "2" });
  for (const command of ["history", `diff --from ${before}`]) {
    const line = lineOf(`${command} --prefix piped/ --endpoints=${site.member.endpoint}`);
    assert.equal(await ended(start(t, line, closedPipe())), 141);
  }
});

/** An API server without objects. Returns the plugin's flag for it, and its count of listed clusters. */
async function emptyKubernetes(t: TestContext): Promise<{ flag: string; lists: () => number }> {
  let lists = 0;
  const server = createServer((request, response) => {
    if (request.url?.includes("/etcdclusters")) lists++;
    response.end('{"items":[],"metadata":{}}');
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const cluster = { server: `http://127.0.0.1:${port}`, "insecure-skip-tls-verify": true };
  const config = {
    clusters: [{ name: "c", cluster }],
    contexts: [{ name: "c", context: { cluster: "c" } }],
    "current-context": "c",
  };
  const file = join(site.folder, `kubeconfig-${port}`);
  writeFileSync(file, JSON.stringify(config));
  return { flag: `--kubeconfig=${file}`, lists: () => lists };
}

test("the plugin's watch ends at a closed pipe, and outlives its terminal and a full disk", {
  skip: lacksKubectl,
}, async (t) => {
  const { flag } = await emptyKubernetes(t);
  assert.equal(await ended(start(t, lineOf(`kubectl status --watch ${flag}`), closedPipe())), 141);
  assert.equal((await site.run(`quoin kubectl status ${flag} >/dev/full`, 1)).stderr, oneLine);
  for (const output of [await lostTerminal(), fullDisk()]) {
    const { flag, lists } = await emptyKubernetes(t);
    const child = start(t, lineOf(`kubectl status --watch ${flag}`), output);
    await until("a further poll", () => lists() > 1 || statusOf(child) !== undefined, 60);
    assert.equal(statusOf(child), undefined);
  }
});
