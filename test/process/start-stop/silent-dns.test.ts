// Programs end although a name lookup is pending. Each is process 1 of namespaces whose DNS server never answers.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ended } from "../../../rigs/broken-outputs.ts";
import { mayMount } from "../../../rigs/machine/may-mount.ts";
import { onlyChildOf } from "../../../rigs/machine/proc.ts";
import { bareEnvironment } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";

const skip = !mayMount() && "needs root and unshare";

/** A lookup takes 450 s, which is longer than the test waits. */
const resolvConf = `${"nameserver 127.0.0.1\n".repeat(3)}options timeout:30 attempts:5\n`;

const silentServer = `const { writeFileSync } = require("node:fs");
  require("node:dgram")
    .createSocket("udp4", () => writeFileSync("asked", ""))
    .bind(53, "127.0.0.1", () => writeFileSync("bound", ""));`;

const setUp = `set -e; ip link set lo up
  mount --bind resolv.conf /etc/resolv.conf
  "$0" -e '${silentServer}' &
  until [ -e bound ]; do sleep 0.05; done
  exec "$@"`;

/** Resolves once the program has sent a query. */
async function startAsking(t: TestContext, program: string, ...args: string[]) {
  const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-silent-dns-"));
  writeFileSync(join(folder.path, "resolv.conf"), resolvConf);
  const isolated = ["--mount", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"];
  const line = ["sh", "-c", setUp, process.execPath, join(launchers, program), ...args];
  const container = spawn("unshare", [...isolated, ...line], {
    cwd: folder.path,
    env: bareEnvironment(),
    stdio: "ignore",
  });
  t.after(() => {
    container.kill("SIGKILL");
    folder.remove();
  });
  await until("a query", () => existsSync(join(folder.path, "asked")), 60);
  return container;
}

const endpoints = "--endpoints=http://m2.test:2379";

test("SIGTERM ends a member", { skip }, async (t) => {
  const cluster = "--initial-cluster=m1=http://localhost:2380,m2=http://m2.test:2380";
  const container = await startAsking(t, "etcd", "--name=m1", cluster);
  process.kill(onlyChildOf(container.pid), "SIGTERM");
  assert.equal(await ended(container), 0);
});

test("SIGTERM ends an archiver", { skip }, async (t) => {
  const container = await startAsking(t, "quoin", "backup", "archive", "./backups", endpoints);
  process.kill(onlyChildOf(container.pid), "SIGTERM");
  assert.equal(await ended(container), 1);
});

test("etcdctl ends at its timeout", { skip }, async (t) => {
  const container = await startAsking(t, "etcdctl", endpoints, "get", "k");
  assert.equal(await ended(container), 1);
});
