// The operations that are commands of etcdctl and etcdutl.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { copyFileSync, existsSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../../src/client/index.ts";
import { fill } from "../fill.ts";
import { temporaryFolder } from "../processes.ts";
import { type CommandRun, meanCost, runCommand } from "./command-cost.ts";
import { type Group, type Operation, type Stage, valueBytes } from "./stage.ts";

/** What the runs of one row share. The member has `size` keys under the prefix. */
interface Scene {
  readonly stage: Stage;
  readonly client: Client;
  readonly size: number;
  readonly prefix: string;
  /** A new path, whose file is removed after the row. */
  readonly newPath: () => string;
}

type RunOf = (scene: Scene) => CommandRun | Promise<CommandRun>;

const countOf = async (client: Client, prefix: string): Promise<number> =>
  Number((await client.kv.get(prefix, { prefix: true, countOnly: true })).count);

const occurrences = (text: string, part: string): number => text.split(part).length - 1;

const command = (name: string, large: number, runOf: RunOf): Operation => ({
  name,
  unit: "keys",
  small: 50,
  large,
  measure: async (stage, size) => {
    await using stack = new AsyncDisposableStack();
    const client = stack.use(stage.member.client());
    const prefix = `/stored/${size}/`;
    if ((await countOf(client, prefix)) === 0) await fill(stage.member, size, valueBytes, prefix);
    const folder = temporaryFolder(stack);
    const newPath = (): string => join(folder, randomUUID());
    return await meanCost(stage, () => runOf({ stage, client, size, prefix, newPath }));
  },
});

/** The output names each key once, by `mark` or by the prefix. */
const get =
  (flags: readonly string[], mark?: string): RunOf =>
  ({ size, prefix }) => ({
    tool: "etcdctl",
    args: ["get", prefix, "--prefix", ...flags],
    check: (stdout) => assert.equal(occurrences(stdout, mark ?? prefix), size),
  });

const txn: RunOf = ({ size, prefix }) => ({
  tool: "etcdctl",
  args: ["txn"],
  stdin: `\nget ${prefix} --prefix\n\n\n`,
  check: (stdout) => assert.equal(occurrences(stdout, prefix), size),
});

const watch: RunOf = async ({ client, size, prefix }) => {
  const [first] = (await client.kv.get(prefix, { prefix: true, limit: 1 })).kvs;
  const eventBytes = "PUT\n\n\n".length + first!.key.length + valueBytes;
  return {
    tool: "etcdctl",
    args: ["watch", prefix, "--prefix", "--rev=1"],
    isDone: (printedBytes) => printedBytes >= size * eventBytes,
    check: (stdout) => assert.equal(occurrences(stdout, `PUT\n${prefix}`), size),
  };
};

/** The destination is another prefix of the same member. */
const mirror =
  (...flags: string[]): RunOf =>
  ({ stage, client, size, prefix }) => {
    const copies = `/copies/${randomUUID()}/`;
    const contentOf = async (under: string): Promise<Uint8Array[][]> => {
      const { kvs } = await client.kv.get(under, { prefix: true });
      return kvs.map(({ key, value }) => [key.subarray(under.length), value]);
    };
    const prefixes = [`--prefix=${prefix}`, `--dest-prefix=${copies}`];
    return {
      tool: "etcdctl",
      args: ["make-mirror", ...prefixes, ...flags, stage.endpoint],
      isDone: async () => (await countOf(client, copies)) === size,
      check: async () => assert.deepEqual(await contentOf(copies), await contentOf(prefix)),
    };
  };

const saveTo = (file: string, size: number): CommandRun => ({
  tool: "etcdctl",
  args: ["snapshot", "save", file],
  check: () => assert.ok(statSync(file).size > size * valueBytes, "the snapshot is too small"),
});

const restoreTo = (folder: string, snapshot: string): CommandRun => ({
  tool: "etcdutl",
  args: ["snapshot", "restore", snapshot, `--data-dir=${folder}`],
  check: () => assert.ok(existsSync(folder), "the data directory is missing"),
});

/** Each run gets a new copy, because etcd's `hashkv` writes to its file. The original lasts as long as the member. */
async function snapshotOf({ stage, size, newPath }: Scene): Promise<string> {
  const original = `${stage.member.dataDir}.${size}.db`;
  if (!existsSync(original))
    await runCommand({ ...stage, program: stage.commandServer }, saveTo(original, size));
  const copy = newPath();
  copyFileSync(original, copy);
  execFileSync("sync", [copy]); // or a command that syncs the file would write all of it
  return copy;
}

const snapshotStatus: RunOf = async (scene) => {
  const keys = await countOf(scene.client, "/");
  return {
    tool: "etcdutl",
    args: ["snapshot", "status", await snapshotOf(scene), "--write-out=json"],
    check: (stdout) => assert.equal(JSON.parse(stdout).totalKey, keys),
  };
};

const hashKv: RunOf = async (scene) => {
  const { hash } = await scene.client.maintenance.hashKv(scene.stage.endpoint);
  return {
    tool: "etcdutl",
    args: ["hashkv", await snapshotOf(scene), "--write-out=json"],
    check: (stdout) => assert.equal(JSON.parse(stdout).hash, hash),
  };
};

const restore: RunOf = async (scene) => restoreTo(scene.newPath(), await snapshotOf(scene));

const defragment: RunOf = async (scene) => {
  const folder = scene.newPath();
  const restoring = restoreTo(folder, await snapshotOf(scene));
  await runCommand(scene.stage, restoring);
  return { ...restoring, args: ["defrag", `--data-dir=${folder}`] };
};

const commands = (name: string, ...operations: Operation[]): Group => ({
  name,
  subject: "command",
  operations,
});

export const commandGroups: readonly Group[] = [
  commands(
    "etcdctl",
    command("get", 30_000, get([])),
    command("get --keys-only", 30_000, get(["--keys-only"])),
    command("get -w json", 30_000, get(["--write-out=json"], '"key":')),
    command("get -w fields", 30_000, get(["--write-out=fields"])),
    command("txn with a get", 30_000, txn),
    command("watch --rev", 30_000, watch),
    command("snapshot save", 30_000, ({ newPath, size }) => saveTo(newPath(), size)),
  ),
  commands(
    "etcdctl",
    command("make-mirror --rev", 10_000, mirror("--rev=2")),
    command("make-mirror", 3000, mirror()),
  ),
  commands(
    "etcdutl",
    command("snapshot status", 100_000, snapshotStatus),
    command("hashkv", 100_000, hashKv),
    command("snapshot restore", 100_000, restore),
    command("defrag", 100_000, defragment),
  ),
];
