// Runs `quoin history`, `diff`, `undo` and `du` as a user does.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  bareEnvironment,
  createMembers,
  type Member,
  type Program,
} from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { Client, op, toText } from "../../../src/client/index.ts";

export interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** One member, and a folder. */
export class Site implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "quoin-test-"));
  /** The commands' TMPDIR. */
  readonly scratch = join(this.folder, "tmp");
  readonly #children: ChildProcess[] = [];
  member!: Member;
  client!: Client;

  static async start(program: Program, flags: readonly string[] = []): Promise<Site> {
    const site = new Site();
    mkdirSync(site.scratch);
    const all = ["--unsafe-no-fsync", "--bcrypt-cost=4", ...flags];
    [site.member] = (await createMembers(program, site.folder, 1, all)) as [Member];
    site.member.start();
    await site.member.ready();
    site.client = site.member.client();
    return site;
  }

  /** Starts a line of bash, which becomes the command. */
  spawn(
    line: string,
    endpoint = this.member.endpoint,
  ): { child: ChildProcess; ended: Promise<Outcome> } {
    const PATH = `${launchers}:${process.env["PATH"]}`;
    const timeouts = { ETCDCTL_COMMAND_TIMEOUT: "60s", ETCDCTL_DIAL_TIMEOUT: "30s" };
    const env = {
      ...bareEnvironment(),
      PATH,
      TMPDIR: this.scratch,
      ETCDCTL_ENDPOINTS: endpoint,
      ...timeouts,
    };
    const child = spawn("bash", ["--norc", "-c", `exec ${line}`], { cwd: this.folder, env });
    this.#children.push(child);
    const text = async (stream: NodeJS.ReadableStream) =>
      Buffer.concat((await Array.fromAsync(stream)) as Buffer[]).toString();
    const ended = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]).then(
      ([[code], stdout, stderr]) => ({ code, stdout, stderr }),
    );
    return { child, ended };
  }

  async run(line: string, code = 0, endpoint?: string): Promise<Outcome> {
    const outcome = await this.spawn(line, endpoint).ended;
    assert.equal(outcome.code, code, `${line}\n${outcome.stdout.slice(-2000)}${outcome.stderr}`);
    return outcome;
  }

  /** The records of the command's JSON, and its summary. */
  async json(line: string, code = 0, endpoint?: string) {
    return recordsOf(await this.run(`${line} -w json`, code, endpoint));
  }

  /** Each user may read and write all keys, and has the password `pw`. `client` becomes root's. */
  async enableAuth(...users: string[]): Promise<void> {
    const { auth } = this.client;
    for (const role of ["root", "writer"]) await auth.roleAdd(role);
    await auth.roleGrantPermission("writer", 2, { key: "\0", rangeEnd: "\0" });
    for (const user of ["root", ...users]) await this.addUser(user);
    await auth.enable();
    this.client.close();
    this.client = this.clientOf("root");
  }

  async addUser(name: string): Promise<void> {
    await this.client.auth.userAdd(name, "pw");
    await this.client.auth.userGrantRole(name, name === "root" ? "root" : "writer");
  }

  clientOf(name: string): Client {
    const user = { name, password: "pw" };
    return new Client({ endpoints: [this.member.endpoint], requestTimeoutMs: 60_000, user });
  }

  /** Resolves to the revision after the last put. */
  async put(values: Record<string, string>): Promise<number> {
    const puts = Object.entries(values).map(([key, value]) => op.put(key, value));
    while (puts.length > 0) await this.client.kv.txn({ success: puts.splice(0, 8) });
    return await this.revision();
  }

  async revision(): Promise<number> {
    return (await this.client.kv.get("any")).header?.revision ?? 0;
  }

  async remove(prefix: string): Promise<number> {
    return (await this.client.kv.delete(prefix, { prefix: true })).header?.revision ?? 0;
  }

  async values(prefix: string): Promise<Record<string, string>> {
    const { kvs } = await this.client.kv.get(prefix, { prefix: true });
    return Object.fromEntries(kvs.map(({ key, value }) => [toText(key), toText(value)]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) child.kill("SIGKILL");
    this.client.close();
    await this.member[Symbol.asyncDispose]();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export function recordsOf({ stdout }: Outcome) {
  const records = stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  return { summary: records.pop().summary, records };
}

/** `count` keys under the prefix, in key order. */
export const numbered = (prefix: string, count: number, padding = 0): Record<string, string> =>
  Object.fromEntries(
    Array.from({ length: count }, (_, i) => [
      prefix + String(i).padStart(5, "0"),
      `value ${i}`.padEnd(padding),
    ]),
  );

/** The line in which `quoin past` names its port. */
export async function listening(child: ChildProcess): Promise<string> {
  const line = String((await once(child.stderr as NodeJS.ReadableStream, "data"))[0]).trim();
  assert.match(line, /^serving the past on port \d+$/);
  return line;
}
