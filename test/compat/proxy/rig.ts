// Runs the proxies of etcd and of Quoin as processes, and etcd's own etcdctl against them.

import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import {
  bareEnvironment,
  createMembers,
  etcd,
  type Member,
  type Program,
  programNamed,
  toolFolder,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { Hopeless, until } from "../../../rigs/until.ts";

export const theirs = etcd() as Program;
/** QUOIN_COMPAT_SUBJECT may name a built program. */
export const ours = programNamed(process.env["QUOIN_COMPAT_SUBJECT"]) as Program;
export const needsEtcd = { skip: theirs === undefined && "real etcd needs Go to build" };
const etcdctlFile = join(toolFolder("etcd") ?? "", "etcdctl");

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export function scratch(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "quoin-proxy-"));
  t.after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

export async function startCluster(t: TestContext, program: Program, size = 1): Promise<Member[]> {
  let members: Member[] = [];
  t.after(() => Promise.all(members.map((member) => member[Symbol.asyncDispose]())));
  members = await createMembers(program, scratch(t), size);
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  return members;
}

export interface Running {
  readonly child: ChildProcess;
  /** Both outputs so far. */
  output(): string;
}

/** The process ends with the test. */
export function launch(t: TestContext, command: readonly string[], env = {}): Running {
  const [file = "", ...args] = command;
  const child = spawn(file, args, { env: { ...bareEnvironment(), ...env } });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      output += chunk;
    });
  }
  running.add(child);
  t.after(() => void child.kill("SIGKILL"));
  return { child, output: () => output };
}

export interface RunningProxy extends Running {
  readonly address: string;
  readonly url: string;
}

export async function startProxy(
  t: TestContext,
  program: Program,
  kind: "gateway" | "grpc-proxy",
  endpoints: readonly string[],
  flags: readonly string[] = [],
): Promise<RunningProxy> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const proxy = launch(t, [
    ...program.command,
    kind,
    "start",
    `--listen-addr=${address}`,
    `--endpoints=${endpoints}`,
    ...(kind === "grpc-proxy" ? [`--advertise-client-url=${address}`] : []),
    ...flags,
  ]);
  await until(`the ${kind} of ${program.name}`, () => {
    if (proxy.child.exitCode !== null) throw new Hopeless(proxy.output());
    return /started gRPC proxy|ready to proxy client requests/.test(proxy.output());
  });
  return { ...proxy, address, url: `http://${address}` };
}

/** The output of a command line that must end with code 1. */
export async function refusal(t: TestContext, program: Program, line: string): Promise<string> {
  const { child, output } = launch(t, [...program.command, ...line.split(" ")]);
  const ended = once(child, "close");
  await until(`the end of ${line}`, () => child.exitCode !== null);
  assert.deepEqual(await ended, [1, null], output());
  return output();
}

export const etcdctlCommand = (endpoint: string, line: string): string[] => [
  etcdctlFile,
  `--endpoints=${endpoint}`,
  "--command-timeout=60s",
  "--dial-timeout=60s",
  ...line.split(" "),
];

/** The standard output, or the line with the error. */
export function etcdctl(endpoint: string, line: string, input = ""): Promise<string> {
  const [file = "", ...args] = etcdctlCommand(endpoint, line);
  return new Promise((resolve) => {
    const child = execFile(file, args, { env: bareEnvironment() }, (error, stdout, stderr) =>
      resolve(error ? (/^Error: .*/m.exec(stderr)?.[0] ?? stderr) : stdout),
    );
    child.stdin?.on("error", () => undefined).end(input);
  });
}

/** The value of a metric without labels. */
export async function metric(url: string, name: string): Promise<number> {
  const page = await (await fetch(url)).text();
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(page)?.[1]);
}

export const untilMetric = (url: string, name: string, value: number): Promise<boolean> =>
  until(`${name} to be ${value}`, async () => {
    assert.equal(await metric(url, name), value);
    return true;
  });
