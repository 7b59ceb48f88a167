// Servers with the v2 API, and the programs that talk to them.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import {
  bareEnvironment,
  createMembers,
  type Member,
  type Program,
  toolFolder,
} from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";

const folder35 = toolFolder("etcd35");

export const needsEtcd35 = { skip: folder35 === undefined && "needs Go to build etcd 3.5" };
export const etcd35: Program = {
  name: "etcd 3.5",
  command: [`${folder35}/etcd`, "--unsafe-no-fsync"],
};
export const realEtcdctl = `${folder35}/etcdctl`;
export const ours = (tool: string): string => join(launchers, tool);

/** A running cluster that ends with the test. */
export async function startCluster(
  t: TestContext,
  program: Program,
  size = 1,
  flags: readonly string[] = [],
): Promise<[Member, ...Member[]]> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-v2-"));
  const members = await createMembers(program, folder, size, [
    "--enable-v2",
    "--bcrypt-cost=4",
    ...flags,
  ]);
  t.after(async () => {
    await Promise.all(members.map((member) => member.stop("SIGKILL")));
    rmSync(folder, { recursive: true, force: true });
  });
  for (const member of members) member.start();
  for (const member of members) {
    await member.ready();
    // etcd serves /v2/auth once it has stored the cluster's version, which takes a v2 index.
    await until("/v2/auth", async () => (await fetch(`${member.endpoint}/v2/auth/enable`)).ok);
  }
  return members as [Member, ...Member[]];
}

/** Two members, who keep their quorum when a third is added and never starts. */
export async function startPair(
  t: TestContext,
  program: Program,
): Promise<[leader: Member, follower: Member]> {
  // The long election timeout keeps the leader in place on a busy machine.
  const flags = ["--strict-reconfig-check=false", "--election-timeout=5000"];
  const [first, second] = (await startCluster(t, program, 2, flags)) as [Member, Member];
  return (await fetch(`${first.endpoint}/v2/stats/leader`)).ok ? [first, second] : [second, first];
}

/** Writes a key, such as "/a?value=1", and returns the v2 index. */
export async function put({ endpoint }: Member, keyAndQuery: string): Promise<number> {
  const response = await fetch(`${endpoint}/v2/keys${keyAndQuery}`, { method: "PUT" });
  assert.ok(response.ok, await response.text());
  return Number(response.headers.get("x-etcd-index"));
}

/** Starts a program. `output` grows while it runs. */
export function launch(file: string, args: readonly string[], env = {}, stdin = "") {
  const child = spawn(file, args, { env: { ...bareEnvironment(), ...env }, timeout: 180_000 });
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text) => {
      output[name] += text;
    });
  }
  // A program may end without reading its input.
  child.stdin.on("error", () => undefined).end(stdin);
  const ended = once(child, "close").then(() => ({ code: child.exitCode, ...output }));
  return { child, output, ended };
}

/** Hides what differs between two servers: their own URLs, member ids and times. */
export const masked = (text: string, { endpoint, peerUrl }: Member): string =>
  text
    .replaceAll(endpoint, "CLIENT_URL")
    .replaceAll(peerUrl, "PEER_URL")
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)/g, "TIME")
    .replace(/\b[0-9a-f]{10,16}\b/g, "ID");
