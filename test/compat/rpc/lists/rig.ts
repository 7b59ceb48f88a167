// Many lists at once from etcd's Go client (e2e/tools/clientv3/lists.go), against etcd and against Quoin.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { procFile } from "../../../../rigs/machine/proc.ts";
import {
  createMembers,
  type Member,
  type Program,
  toolFolder,
} from "../../../../rigs/members/member.ts";
import { TcpProxy } from "../../../../rigs/network/tcp-proxy.ts";
import { ours, scratch, startProxy, theirs } from "../../proxy/rig.ts";

export interface Load {
  readonly connections?: number;
  /** Of each connection. */
  readonly reads: number;
  /** Default: 200 keys of 100,000 bytes. */
  readonly keys?: number;
  readonly bytes?: number;
  readonly kind?: "range" | "txn" | "stream";
}

export interface Route {
  readonly hasThreads?: boolean;
  readonly hasProxy?: boolean;
  readonly bytesPerSecond?: number;
}

/** Quoin has the smallest limit on unsent answers, 128 MiB. etcd ignores these variables. */
export async function startMember(t: TestContext, program: Program, route: Route): Promise<Member> {
  let member: Member | undefined;
  t.after(() => member?.[Symbol.asyncDispose]());
  [member = assert.fail()] = await createMembers(program, scratch(t), 1);
  const env = {
    ETCD_QUOIN_MEMORY_BYTES: String(512 << 20),
    ETCD_QUOIN_CLIENT_THREADS: route.hasThreads ? "2" : "0",
    ETCD_QUOIN_MAIN_THREAD_CONNECTIONS: "0",
  };
  member.start({ env });
  await member.ready();
  return member;
}

/** Asserts that every list is whole, and that no write, small read or renewal fails meanwhile. */
export async function assertServed(t: TestContext, endpoint: string, load: Load): Promise<void> {
  const tool = join(toolFolder("clientv3") ?? "", "clientv3");
  const flags = Object.entries(load).map(([name, value]) => `-${name}=${value}`);
  const { stdout } = await promisify(execFile)(tool, [endpoint, "lists", ...flags], {
    signal: t.signal,
  });
  const report = JSON.parse(stdout) as { whole: number; failures: string[] };
  assert.deepEqual(report.failures.slice(0, 3), []);
  assert.equal(report.whole, (load.connections ?? 1) * load.reads);
  t.diagnostic(`${JSON.stringify(load)}: ${stdout.trim()}`);
}

/** Runs the loads against etcd, and then against Quoin. */
export async function compare(t: TestContext, route: Route, loads: readonly Load[]): Promise<void> {
  for (const program of [theirs, ours]) {
    await t.test(program.name, async (t) => {
      const member = await startMember(t, program, route);
      const proxy = route.hasProxy
        ? await startProxy(t, program, "grpc-proxy", [member.endpoint])
        : undefined;
      const direct = proxy?.url ?? member.endpoint;
      await using link = await TcpProxy.start(direct);
      link.slowDownloads(route.bytesPerSecond ?? Number.POSITIVE_INFINITY);
      for (const load of loads) {
        await assertServed(t, route.bytesPerSecond ? link.endpoint : direct, load);
      }
      assert.doesNotMatch(member.log() + proxy?.output(), /closed (the|its) connection/);
      t.diagnostic(/VmHWM.*/.exec(procFile(member.pid ?? 0, "status"))?.[0] ?? "");
    });
  }
}
