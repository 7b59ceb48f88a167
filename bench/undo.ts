// Time and peak memory of history, diff, undo and du, from each source of the past.
//
//   --keys N      default 1000000
//   --bytes N     of each value; default 100
//   --etcd        against etcd, which has no archive

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createMembers, etcd, type Member, quoin } from "../rigs/members/member.ts";
import { packageQuoin } from "../rigs/members/package-quoin.ts";
import { until } from "../rigs/until.ts";
import { table } from "../src/lib/text/table.ts";
import { fill } from "./fill.ts";
import { parseFlags } from "./processes.ts";

const { values } = parseFlags({
  options: {
    keys: { type: "string", default: "1000000" },
    bytes: { type: "string", default: "100" },
    etcd: { type: "boolean" },
  },
});
const program = values.etcd ? etcd() : quoin;
if (program === undefined) throw new Error("etcd needs Go");

using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-bench-"));
const flags = ["--quota-backend-bytes=8589934592"];
await using member = (await createMembers(program, folder.path, 1, flags))[0] as Member;
member.start();
await member.ready();
using client = member.client();
const launcher = join(await packageQuoin(join(folder.path, "package")), "quoin");
const endpoints = `--endpoints=${member.endpoint}`;
const rows: string[][] = [];

/** The process reports its own use of the machine as its last output. */
const reportUsage =
  "--import=data:text/javascript,process.on('exit',()=>console.error(JSON.stringify(process.resourceUsage())))";

async function measure(title: string, ...args: string[]): Promise<void> {
  const begunMs = performance.now();
  const child = spawn(
    launcher,
    [...args, "--prefix=/registry/", endpoints, "--command-timeout=5m"],
    {
      env: { ...process.env, NODE_OPTIONS: reportUsage },
      stdio: ["ignore", "ignore", "pipe"],
    },
  );
  const [[code], said] = await Promise.all([once(child, "exit"), child.stderr.toArray()]);
  if (code !== 0) throw new Error(`${title} failed: ${said.join("")}`);
  const used: NodeJS.ResourceUsage = JSON.parse(said.join("").trim().split("\n").at(-1) ?? "");
  const row = [
    title,
    ((performance.now() - begunMs) / 1000).toFixed(1),
    ((used.userCPUTime + used.systemCPUTime) / 1e6).toFixed(1),
    (used.maxRSS / 1024).toFixed(0),
  ];
  console.error(`measured: ${title}`);
  rows.push(row);
}

const revision = async (): Promise<number> => (await client.kv.get("a")).header?.revision ?? 0;
const deleteAll = () => client.kv.delete("/registry/", { prefix: true, timeoutMs: 600_000 });

await fill(member, Number(values.keys), Number(values.bytes));
const good = await revision();
const file = join(folder.path, "snapshot.db");
execFileSync(launcher, ["ctl", "snapshot", "save", file, endpoints], { stdio: "ignore" });
await measure("du of the cluster", "du");
await measure("du of a snapshot", "du", `--from=${file}`);
await measure("diff of a snapshot and now", "diff", `--from=${file}`);

const storage = [`--directory=${folder.path}/store`, "--cluster=bench/one"];
if (!values.etcd) {
  mkdirSync(`${folder.path}/store`);
  const save = ["backup", "save", ...storage, endpoints, "--lineage=one", "--backup=bench/one"];
  execFileSync(launcher, save, { stdio: "ignore" });
  const args = ["backup", "archive", ...storage, endpoints, "--lineage=one", "--interval=1s"];
  const archiver = spawn(launcher, args, { stdio: ["ignore", "pipe", "pipe"] });
  let log = "";
  for (const stream of [archiver.stdout, archiver.stderr])
    stream.on("data", (text) => (log += text));
  try {
    await until("a base", () => log.includes('"firstRestorableTime"'), 600);
  } finally {
    archiver.kill();
    await once(archiver, "exit");
  }
  await measure("du of a backup", "du", "--from=backup:newest", ...storage);
  await measure("diff of a backup and now", "diff", "--from=backup:newest", ...storage);
}

await deleteAll();
await measure("history", "history");
await measure("undo from the cluster", "undo", `--to=${good}`, "--apply");
await deleteAll();
await client.kv.compact(await revision(), { physical: true, timeoutMs: 600_000 });
await measure("dry run from a snapshot", "undo", `--to=${file}`);
if (!values.etcd) {
  await measure("undo from the archive", "undo", `--to=${good}`, "--apply", ...storage);
}
process.stdout.write(
  table([`${values.keys} KEYS ON ${program.name}`, "SECONDS", "CPU SECONDS", "PEAK MiB"], rows),
);
