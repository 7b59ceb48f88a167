// Backup and restore of a large keyspace, real etcd and ours in turn on the same file: status,
// restore, boot, hash, join, save while writes go on; time, CPU and peak memory of the tool and of the member.
//
//   bench/run.sh backup [--gb 0.5] [--value-bytes 1900,200] [--rounds 1] [--only quoin] [--docs]
//
// Needs five times that space in --folder (default: the temporary folder), and gives it back.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import {
  createReadStream,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../rigs/checkout.ts";
import { etcd, Member, type Program, toolFolder } from "../rigs/members/member.ts";
import { packageQuoin } from "../rigs/members/package-quoin.ts";
import { freePorts } from "../rigs/network/free-ports.ts";
import { makeSnapshot } from "../rigs/storage/made-snapshot.ts";
import { until } from "../rigs/until.ts";
import { Client } from "../src/client/index.ts";
import { withSha256 } from "../src/storage/snapshot/export.ts";
import {
  type BackupRun,
  type BackupSample,
  backupReport,
  type Measured,
  restoreReport,
} from "./backup-report.ts";
import { etcdVersion, machine, parseFlags, quoinVersion } from "./processes.ts";
import { record } from "./summary.ts";

const { values } = parseFlags({
  options: {
    gb: { type: "string", default: "0.5" },
    "value-bytes": { type: "string", default: "1900,200" },
    rounds: { type: "string", default: "1" },
    folder: { type: "string", default: tmpdir() },
    only: { type: "string" },
    quick: { type: "boolean", default: false },
    docs: { type: "boolean", default: false },
  },
});
const gb = values.quick ? 0.1 : Number(values.gb);
const writers = 4;
const patienceSeconds = 600;
/** As the operator restores. */
const bumpFlags = (name: string): string[] => [`${name}=1000000000`, "--mark-compacted"];
const sampleMs = 50;
const clockTicksPerSecond = 100;

const oracle = etcd();
const realTools = toolFolder("etcd");
if (oracle === undefined || realTools === undefined) {
  console.error("bench: building etcd needs Go");
  process.exit(2);
}

interface Subject {
  readonly program: Program;
  readonly etcdctl: string;
  readonly etcdutl: string;
}
const etcdTools = { etcdctl: join(realTools, "etcdctl"), etcdutl: join(realTools, "etcdutl") };
const folder = mkdtempSync(join(values.folder, "quoin-bench-file-"));
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));

const launchers = await packageQuoin(folder);
const quoin: Program = { name: "quoin", command: [join(launchers, "quoin"), "server"] };
const subjects: readonly Subject[] = [
  { program: oracle, ...etcdTools },
  { program: quoin, etcdctl: join(launchers, "etcdctl"), etcdutl: join(launchers, "etcdutl") },
];

interface Memory {
  /** Highest resident set since the start or the last reset. */
  readonly peak: number;
  /** The current resident set without mapped files. */
  readonly anonymous: number;
}

/** Bytes; undefined when the process has gone. */
function memoryOf(pid: number): Memory | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/status`, "utf8");
    const field = (name: string): number =>
      1024 * Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(text)?.[1] ?? 0);
    return { peak: field("VmHWM"), anonymous: field("RssAnon") };
  } catch {
    return undefined;
  }
}

function cpuSecondsOf(pid: number): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
    return (Number(fields[11]) + Number(fields[12])) / clockTicksPerSecond;
  } catch {
    return 0;
  }
}

/** Watches a process's memory until `done`; peaks in bytes, CPU in seconds. */
async function watched(pid: number, done: Promise<void>): Promise<Omit<Measured, "seconds">> {
  let peak = 0;
  let anonymous = 0;
  let cpu = 0;
  const cpuBefore = cpuSecondsOf(pid);
  const sample = (): void => {
    const memory = memoryOf(pid);
    peak = Math.max(peak, memory?.peak ?? 0);
    anonymous = Math.max(anonymous, memory?.anonymous ?? 0);
    cpu = Math.max(cpu, cpuSecondsOf(pid) - cpuBefore);
  };
  const timer = setInterval(sample, sampleMs);
  try {
    await done;
  } finally {
    clearInterval(timer);
  }
  sample();
  return { peakBytes: peak, anonymousBytes: anonymous, cpuSeconds: cpu };
}

const ended = (child: ChildProcess, what: string): Promise<void> =>
  new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) => {
      if (code === 0) resolve();
      else reject(new Error(`${what} ended with ${code}`));
    });
  });

/** Runs a tool to its end, on a disk that has nothing else to write. */
async function measure(file: string, args: readonly string[]): Promise<Measured> {
  execFileSync("sync");
  const started = performance.now();
  const env = { PATH: process.env["PATH"] ?? "", TERMINATION_LOG: "/dev/null" };
  const child = spawn(file, args, { stdio: "ignore", env });
  const use = await watched(child.pid as number, ended(child, `${file} ${args.join(" ")}`));
  return { seconds: (performance.now() - started) / 1000, ...use };
}

/** Peaks count from here. */
function resetPeak(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
}

/** Puts by a few clients until `done`. */
async function writing(endpoint: string, done: Promise<unknown>): Promise<BackupSample["puts"]> {
  using client = new Client({ endpoints: [endpoint] });
  let isDone = false;
  const tookMs: number[] = [];
  const started = performance.now();
  const stopped = done.finally(() => {
    isDone = true;
  });
  const value = Buffer.alloc(256, "w");
  const one = async (_: unknown, i: number): Promise<void> => {
    while (!isDone) {
      const begunMs = performance.now();
      await client.kv.put(`/busy/${i}/${tookMs.length % 100}`, value);
      tookMs.push(performance.now() - begunMs);
    }
  };
  await Promise.all([stopped, ...Array.from({ length: writers }, one)]);
  return {
    perSecond: (1000 * tookMs.length) / (performance.now() - started),
    p99Ms: Float64Array.from(tookMs).sort()[Math.floor(0.99 * tookMs.length)] ?? Number.NaN,
  };
}

/** etcd's own etcdctl reads from both programs, so that only the member differs. */
async function measureSaves(
  { etcdctl }: Subject,
  member: Member,
  file: string,
): Promise<Pick<BackupSample, "save" | "member" | "puts" | "savedBytes">> {
  const pid = member.pid as number;
  const saveBy = (tool: string): Promise<Measured> => {
    rmSync(file, { force: true });
    return measure(tool, [`--endpoints=${member.endpoint}`, "snapshot", "save", file]);
  };
  const save = await saveBy(etcdctl);
  resetPeak(pid);
  const alone = saveBy(etcdTools.etcdctl);
  const meanwhile = await watched(
    pid,
    alone.then(() => {}),
  );
  const puts = await writing(member.endpoint, saveBy(etcdTools.etcdctl));
  const savedBytes = statSync(file).size;
  rmSync(file);
  return { save, member: { seconds: (await alone).seconds, ...meanwhile }, puts, savedBytes };
}

/** The first member, or one that joins `leader`. */
async function newMember(program: Program, folder: string, leader?: Member): Promise<Member> {
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const name = leader === undefined ? "m1" : "m2";
  const own = `${name}=http://127.0.0.1:${peerPort}`;
  const initialCluster = leader === undefined ? own : `m1=${leader.peerUrl},${own}`;
  const flags = ["--quota-backend-bytes=8589934592", "--log-level=warn"];
  if (leader !== undefined) flags.push("--initial-cluster-state=existing");
  return new Member({ program, name, folder, clientPort, peerPort, initialCluster, flags });
}

async function measureRestore(
  { etcdutl }: Subject,
  snapshot: string,
  member: Member,
  flags: readonly string[],
): Promise<Pick<BackupSample, "restore" | "boot">> {
  const { dataDir, name, peerUrl } = member;
  const restore = await measure(etcdutl, [
    ...["snapshot", "restore", snapshot, `--data-dir=${dataDir}`, `--name=${name}`, ...flags],
    ...[`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
  ]);
  const started = performance.now();
  member.start();
  const use = await watched(member.pid as number, member.ready(patienceSeconds * 1000));
  return { restore, boot: { seconds: (performance.now() - started) / 1000, ...use } };
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const started = performance.now();
  await work();
  return (performance.now() - started) / 1000;
}

/** etcd promotes a learner before it has built its index, so the first read is timed too. */
async function measureJoin(
  program: Program,
  folder: string,
  leader: Member,
): Promise<BackupSample["join"]> {
  await using learner = await newMember(program, folder, leader);
  using client = leader.client();
  using own = learner.client({ dialTimeoutMs: 500 });
  const add = () => client.cluster.memberAdd([learner.peerUrl], { learner: true });
  const id = (await until("the learner to be added", add)).member!.id;
  await client.kv.put("joined", "yes");
  const read = () => own.kv.getText("joined", { serializable: true, timeoutMs: 1000 });
  execFileSync("sync");
  const when = (what: string, look: () => Promise<unknown>): Promise<number> =>
    secondsOf(() => until(what, look, patienceSeconds));
  learner.start();
  const [promotedSeconds, servesSeconds] = await Promise.all([
    when("the promotion", () => client.cluster.memberPromote(id)),
    when("the learner to have the data", read),
  ]);
  return { promotedSeconds, servesSeconds };
}

async function measureSubject(subject: Subject, snapshot: string): Promise<BackupSample> {
  const { program, etcdutl } = subject;
  using made = mkdtempDisposableSync(join(values.folder, "quoin-bench-"));
  const folder = made.path;
  const status = await measure(etcdutl, ["snapshot", "status", snapshot]);
  await using member = await newMember(program, folder);
  const restored = await measureRestore(subject, snapshot, member, bumpFlags("--bump-revision"));
  // A bump starts a compaction, which would disturb the other measurements.
  await member.stop("SIGKILL");
  rmSync(member.dataDir, { recursive: true });
  await measureRestore(subject, snapshot, member, []);
  using client = member.client();
  const hashSeconds = await secondsOf(() => client.maintenance.hashKv(member.endpoint));
  const saves = await measureSaves(subject, member, join(folder, "saved.db"));
  const jobs = program === quoin ? { jobs: await measureJobs(member, folder) } : {};
  const joined = await measureJoin(program, folder, member);
  await member.stop("SIGKILL");
  return {
    program: program.name,
    status,
    ...restored,
    hashSeconds,
    join: joined,
    ...saves,
    ...jobs,
  };
}

/** What the operator's Jobs run, into a folder and back out of it. */
async function measureJobs(
  member: Member,
  folder: string,
): Promise<NonNullable<BackupSample["jobs"]>> {
  const pid = member.pid as number;
  const program = join(launchers, "quoin");
  const shelf = join(folder, "shelf");
  mkdirSync(shelf);
  resetPeak(pid);
  const run = measure(program, [
    ...["backup", "save", `--endpoints=${member.endpoint}`, "--cluster=bench/c", "--lineage=l"],
    ...["--backup=bench/b", `--directory=${shelf}`, "--compression=zstd", "--verify=Checksum"],
    `--scratch-dir=${join(folder, "scratch")}`,
  ]);
  const [save, meanwhile] = await Promise.all([
    run,
    watched(
      pid,
      run.then(() => {}),
    ),
  ]);
  const [key] = globSync("bench/c/*.db.zst", { cwd: shelf });
  const restore = await measure(program, [
    ...["backup", "restore", `--directory=${shelf}`, `--key=${key}`, "--name=r"],
    ...[`--data-dir=${join(folder, "restored")}`, "--initial-cluster=r=http://127.0.0.1:1"],
    ...["--initial-advertise-peer-urls=http://127.0.0.1:1", "--initial-cluster-token=t"],
    ...bumpFlags("--revision-bump"),
  ]);
  return { save, member: { seconds: save.seconds, ...meanwhile }, restore };
}

/** Quoin writes pages of 50 KiB, and etcd mostly of 4 KiB. A defragmentation gives the file etcd's layout. */
async function rewriteByEtcd(snapshot: string): Promise<void> {
  using made = mkdtempDisposableSync(join(values.folder, "quoin-bench-"));
  const dataDir = `--data-dir=${join(made.path, "data")}`;
  await measure(etcdTools.etcdutl, ["snapshot", "restore", snapshot, dataDir]);
  await measure(etcdTools.etcdutl, ["defrag", dataDir]);
  const database = createReadStream(join(made.path, "data", "member", "snap", "db"));
  await writeFile(snapshot, withSha256(database));
}

/** From the start on a folder that etcd has used, to the first read. */
async function measureConversion(snapshot: string): Promise<number> {
  using made = mkdtempDisposableSync(join(values.folder, "quoin-bench-"));
  await using member = await newMember(oracle as Program, made.path);
  await measureRestore(subjects[0] as Subject, snapshot, member, []);
  await member.stop("SIGKILL");
  execFileSync("sync");
  member.start({ program: quoin, env: { ETCD_QUOIN_CONVERT_DATA_DIR: "true" } });
  return await secondsOf(() => member.ready(patienceSeconds * 1000));
}

const setup = `${machine()}; ${etcdVersion(oracle)}; ${quoinVersion()}`;
const rounds = Number(values.rounds);
const chosen = subjects.filter(({ program }) => (values.only ?? program.name) === program.name);
const runs: BackupRun[] = [];
const conversions: string[] = [];
for (const valueBytes of values["value-bytes"].split(",").map(Number)) {
  const keys = Number(((gb * 1e9) / (valueBytes + 128)).toPrecision(2));
  const snapshot = join(folder, "made.db");
  console.error(`making a snapshot of ${keys} keys of ${valueBytes} bytes`);
  await makeSnapshot(snapshot, { keys, valueBytes });
  await rewriteByEtcd(snapshot);
  const fileBytes = statSync(snapshot).size;
  const samples: BackupSample[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const subject of chosen) {
      console.error(`round ${round} of ${rounds}: ${subject.program.name}`);
      samples.push(await measureSubject(subject, snapshot));
    }
  }
  const seconds = (await measureConversion(snapshot)).toFixed(2);
  conversions.push(`${seconds} s with values of ${valueBytes} bytes`);
  runs.push({ about: { setup, keys, valueBytes, fileBytes, writers, rounds }, samples });
}
const converted = `On a folder that etcd has used, Quoin's first read came after ${conversions.join(", and ")}.`;
const parts = {
  backup: runs.map(backupReport).join("\n\n"),
  restore: `${restoreReport(runs).trimEnd()}\n\n${converted}`,
};
const text = `${parts.backup}\n\n${parts.restore}`;
const out = join(root, ".out", "bench");
mkdirSync(out, { recursive: true });
writeFileSync(join(out, "backup.json"), `${JSON.stringify(runs, null, 2)}\n`);
writeFileSync(join(out, "backup.md"), text);
console.log(text);
if (values.docs) record(parts);
