// Starts the programs on machines that cannot run them.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isInPath } from "../../../rigs/commands.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";

const quoin = join(launchers, "quoin");

/** The only line that the command prints before it exits with 1. */
function refusalOf([program = "", ...args]: string[], env: NodeJS.ProcessEnv = {}): string {
  const { status, stdout, stderr } = spawnSync(program, args, {
    encoding: "utf8",
    env: { PATH: process.env["PATH"], ...env },
    timeout: 60_000,
    killSignal: "SIGKILL",
  });
  assert.deepEqual([status, stdout], [1, ""], stderr);
  assert.match(stderr, /^.+\n$/);
  return stderr;
}

test("a libstdc++ that is too old for RocksDB is named in one line", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-old-library-"));
  const own = /\/\S+\/libstdc\+\+\S+/.exec(readFileSync("/proc/self/maps", "utf8"))?.[0];
  assert.ok(own !== undefined);
  // Without this version, the linker treats the machine's library as it does GCC 11's.
  const old = readFileSync(own, "latin1").replaceAll("GLIBCXX_3.4.30", "GLIBCXX_3.4.xx");
  writeFileSync(join(folder.path, "libstdc++.so.6"), old, "latin1");
  const snapshot = join(folder.path, "snapshot.db");
  writeFileSync(snapshot, "x");
  const restored = join(folder.path, "restored");
  for (const args of [
    ["server", "--data-dir", join(folder.path, "data")],
    ["util", "snapshot", "status", snapshot],
    ["backup", "restore", folder.path, "--key=snapshot.db", "--data-dir", restored, "-o", "text"],
  ]) {
    const line = refusalOf([quoin, ...args], { LD_LIBRARY_PATH: folder.path });
    assert.match(line, /libstdc\+\+\.so\.6 .*GLIBCXX_3\.4\.30.*tarball/);
  }
});

const canChangeUser = process.getuid?.() === 0 && isInPath("setpriv") && isInPath("prlimit");
/** Neither limits nor permissions hold for root. The capability lets this user read the checkout. */
const asUser = [
  "setpriv",
  "--reuid=54321",
  "--inh-caps=+dac_read_search",
  "--ambient-caps=+dac_read_search",
];

test("a member with too few threads says so in one line", {
  skip: !canChangeUser && "needs root, setpriv and prlimit",
}, () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-few-threads-"));
  const server = [quoin, "server", "--data-dir", join(folder.path, "data")];
  const { msg, error } = JSON.parse(refusalOf([...asUser, "prlimit", "--nproc=30", ...server]));
  assert.equal(msg, "cannot start");
  assert.match(error, /too few threads: ulimit -u .* 30,/);
});

for (const ofRoot of ["data", "data/member", "wal"]) {
  test(`a member that may not write ${ofRoot} gives the cure in one line`, {
    skip: !canChangeUser && "needs root, setpriv and prlimit",
  }, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-owner-"));
    for (const name of ["data", "data/member", "wal"]) {
      mkdirSync(join(folder.path, name));
      if (name !== ofRoot) chownSync(join(folder.path, name), 54321, 0);
    }
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const server = [quoin, "server", "--log-level=error", `--listen-peer-urls=${peer}`];
    const urls = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`];
    const folders = [`--data-dir=${folder.path}/data`, `--wal-dir=${folder.path}/wal`];
    const { error } = JSON.parse(refusalOf([...asUser, ...server, ...urls, ...folders]));
    assert.match(
      error,
      new RegExp(`^cannot access data directory: \\w+ ${folder.path}/${ofRoot}/`),
    );
    assert.match(error, /permission denied; run `chown -R 54321:0`/);
  });
}
