// A real etcd and one of our members as a cluster over socket files: `unix://localhost:PORT` is a
// file in the working directory (etcd's own tests use nothing else). Clients come over unix and unixs.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { etcd, Member, type Program, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";

const real = etcd();
const skip = real === undefined ? "real etcd needs Go to build" : false;
const run = promisify(execFile);
const env = { PATH: process.env["PATH"] ?? "" };

test("members and clients meet over unix sockets", { skip }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), "quoin-unix-"));
  const etcdctl = join(toolFolder("etcd") as string, "etcdctl");
  const [node, program] = quoin.command;
  const tools: [string, ...string[]][] = [[etcdctl], [node, program as string, "ctl"]];
  const initialCluster = "m1=unix://localhost:1,m2=unix://localhost:2";
  const flagsOf = (i: number): string[] => [
    `--listen-peer-urls=unix://localhost:${i}`,
    `--initial-advertise-peer-urls=unix://localhost:${i}`,
    `--listen-client-urls=unix://localhost:1${i},unixs://localhost:2${i}`,
    `--advertise-client-urls=unix://localhost:1${i}`,
    "--auto-tls",
  ];
  const members = [real as Program, quoin].map((program, i) => {
    // The flags replace every URL, so the ports are not used.
    const ends = { clientPort: 0, peerPort: 0, initialCluster, flags: flagsOf(i + 1) };
    return new Member({ program, name: `m${i + 1}`, folder: cwd, cwd, ...ends });
  });
  for (const member of members) member.start();
  /** Retries, because a two-member cluster loses its leader for a while if one member stalls. */
  const ctl = ([file, ...first]: readonly string[], ...args: string[]): Promise<string> =>
    until(args.join(" "), async () => {
      const { stdout } = await run(file as string, [...first, ...args], { cwd, env });
      return stdout;
    });
  try {
    // This fails until both members serve.
    await ctl(
      [etcdctl],
      "--endpoints=unix://localhost:11,unix://localhost:12",
      "endpoint",
      "health",
    );
    for (const [i, tool] of tools.entries()) {
      for (const endpoint of ["unix://localhost:12", "unix:localhost:11"]) {
        await ctl(tool, `--endpoints=${endpoint}`, "put", "key", `${endpoint} ${i}`);
        for (const member of [1, 2]) {
          // The name in the certificate is the file's, without what looks like a port.
          const secure = [
            `--endpoints=unixs://localhost:2${member}`,
            `--cacert=m${member}.data/fixtures/client/cert.pem`,
          ];
          assert.equal(await ctl(tool, ...secure, "get", "key"), `key\n${endpoint} ${i}\n`);
        }
      }
    }
    await members[1]?.stop("SIGTERM", 60_000);
    assert.deepEqual(
      readdirSync(cwd).filter((name) => /^localhost:\d*2$/.test(name)),
      [],
    );
  } finally {
    await Promise.all(members.map((member) => member.stop("SIGKILL")));
    rmSync(cwd, { recursive: true, force: true });
  }
});
