import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { threadShortage } from "../../src/assembly/process/thread-limit.ts";

// With the engine's threads, a member then needs 35.
process.env["UV_THREADPOOL_SIZE"] = "32";

function shortageOn(files: Record<string, string | number>): string | undefined {
  using root = mkdtempDisposableSync(join(tmpdir(), "quoin-threads-"));
  for (const [name, text] of Object.entries(files)) {
    const path = join(root.path, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${text}\n`);
  }
  return threadShortage(root.path);
}

test("a machine that shows no limits refuses nothing", () => {
  assert.equal(shortageOn({}), undefined);
});

test("the limit of an ancestor cgroup counts, with what its other processes use", () => {
  const slice = (used: number) => ({
    "proc/self/cgroup": "0::/a.slice/quoin.service",
    "sys/fs/cgroup/a.slice/pids.max": 100,
    "sys/fs/cgroup/a.slice/pids.current": used,
    "sys/fs/cgroup/a.slice/quoin.service/pids.max": "max",
    "sys/fs/cgroup/a.slice/quoin.service/pids.current": 7,
  });
  assert.equal(shortageOn(slice(65)), undefined);
  assert.match(shortageOn(slice(66)) ?? "", /a\.slice\/pids\.max .* 100,.* 66 .* 35 /);
});

test("a container on cgroup v1 finds its limit at the root of the mount", () => {
  const shortage = shortageOn({
    "proc/self/cgroup": "8:pids:/docker/1f\n0::/",
    "sys/fs/cgroup/pids/pids.max": 20,
    "sys/fs/cgroup/pids/pids.current": 7,
  });
  assert.match(shortage ?? "", /cgroup\/pids\/pids\.max .* 20,/);
});

test("ulimit -u counts all processes of the user, and does not hold for the privileged", () => {
  const status = (user: number, threads: number, capabilities = "0") =>
    `Uid:\t${user}\t${user}\nThreads:\t${threads}\nCapEff:\t${capabilities}`;
  const machine = (user: number, otherThreads: number, capabilities?: string) => ({
    "proc/self/limits": "Max processes             100                  200    processes",
    "proc/loadavg": "0.10 0.20 0.30 1/900 4242",
    "proc/self/status": status(user, 7, capabilities),
    "proc/1/status": status(5, 500),
    "proc/2/status": status(user, otherThreads),
    "proc/3/status": status(user, 7),
  });
  assert.equal(shortageOn(machine(1000, 58)), undefined);
  assert.match(shortageOn(machine(1000, 59)) ?? "", /ulimit -u .* 100,.* 66 /);
  assert.equal(shortageOn(machine(0, 59)), undefined);
  assert.equal(shortageOn(machine(1000, 59, "0000000001000000")), undefined);
});
