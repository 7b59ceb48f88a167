// Whole Jobs with encryption, beside the real age, zstd and etcd, and with backups of earlier releases.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after, before, test } from "node:test";
import {
  createMembers,
  etcd,
  type Member,
  quoin,
  releasedEntry,
  toolFolder,
} from "../../../rigs/members/member.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { type JobReport, parseJobReport } from "../../../src/backup/index.ts";
import { peerUrl, TrialMember } from "../../../src/backup/verify/trial-member.ts";
import { Archiver } from "../archive/archiver-rig.ts";
import { contents, type EndedJob, filesBelow, runJob, tempDir } from "./backup-rig.ts";

const secret = "a value that nobody may read";
let dir: Awaited<ReturnType<typeof tempDir>>;
let member: Member;

before(async () => {
  dir = await tempDir();
  [member] = (await createMembers(quoin, at("member"), 1)) as [Member];
  member.start();
  await member.ready();
  using client = member.client();
  for (let i = 0; i < 100; i++) await client.kv.put(`k${i}`, secret.repeat(200));
});

after(async () => {
  await member?.[Symbol.asyncDispose]();
  await dir?.[Symbol.asyncDispose]();
});

const at = (...path: string[]): string => join(dir.path, ...path);

/** Writes the private key to a file of this name, and returns the public key. */
function newKey(name: string): string {
  execFileSync("age-keygen", ["-o", at(name)], { stdio: "pipe" });
  return execFileSync("age-keygen", ["-y", at(name)], { encoding: "utf8" }).trim();
}

const saveFlags = (storage: string, from = member): string[] => [
  ...["save", `--directory=${at(storage)}`, `--endpoints=${from.endpoint}`, "--cluster=ns/c"],
  ...["--lineage=l", "--backup=ns/b", "--schedule=ns/s", `--scratch-dir=${at("scratch")}`],
];

const restore = (storage: string, volume: string, ...more: string[]): Promise<EndedJob> =>
  runJob(
    ...["restore", `--directory=${at(storage)}`, `--data-dir=${at(volume, "data")}`, "--name=m"],
    ...[
      "--initial-cluster=m=http://127.0.0.1:1",
      "--initial-advertise-peer-urls=http://127.0.0.1:1",
    ],
    ...["--initial-cluster-token=t", "--bump-revision=0", ...more],
  );

async function succeeded(job: Promise<EndedJob>): Promise<Required<JobReport>> {
  const { report, log } = await job;
  assert.equal(report?.outcome, "Succeeded", `${report?.message}\n${log}`);
  return report as Required<JobReport>;
}

test("a Job with public keys drills its backup, and age, zstd and etcd restore it", async () => {
  const recipients = [newKey("a"), newKey("b")];
  const flags = recipients.map((key) => `--encrypt-to=${key}`);
  const { manifest } = await succeeded(runJob(...saveFlags("open"), ...flags, "--verify=Restore"));
  const { key, encryption, verified } = manifest;
  assert.match(key, /\.db\.zst\.age$/);
  assert.deepEqual(
    [encryption, verified?.kind, verified?.decryption],
    [{ recipients }, "Restore", "FileKey"],
  );
  assert.deepEqual(filesBelow(at("scratch")), []);

  const packed = execFileSync("age", ["-d", "-i", at("b"), at("open", key)]);
  writeFileSync(
    at("plain.db"),
    execFileSync("zstd", ["-d"], { input: packed, maxBuffer: 2 ** 26 }),
  );
  await using real = (await createMembers(etcd()!, at("real"), 1))[0] as Member;
  const { name, dataDir, peerUrl } = real;
  const identity = [
    `--name=${name}`,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const args = ["snapshot", "restore", at("plain.db"), `--data-dir=${dataDir}`, ...identity];
  execFileSync(join(toolFolder("etcd")!, "etcdutl"), args, { stdio: "pipe" });
  real.start();
  await real.ready();
  assert.deepEqual(await contents(real.endpoint), await contents(member.endpoint));

  // etcd sends no revision with its snapshot, so the Job has to read its own encrypted object.
  const ofEtcd = await succeeded(
    runJob(...saveFlags("of-etcd", real), ...flags, "--compression=none"),
  );
  assert.equal(ofEtcd.manifest.revision, manifest.revision);
  assert(readFileSync(at("plain.db")).includes(secret));
  assert(!readFileSync(at("of-etcd", ofEtcd.manifest.key)).includes(secret));

  execFileSync("age", ["-r", recipients[0]!, "-o", at("open", "by-hand.db.age"), at("plain.db")]);
  const byHand = await succeeded(
    restore("open", "by-hand", "--key=by-hand.db.age", `--identity-file=${at("a")}`),
  );
  assert.equal(byHand.restored.revision, manifest.revision);
});

test("after a change of keys each backup needs its own, and a wrong key changes nothing", async () => {
  const older = newKey("older");
  const newer = newKey("newer");
  const first = await succeeded(runJob(...saveFlags("changed"), `--encrypt-to=${older}`));
  const second = await succeeded(
    runJob(...saveFlags("changed"), `--encrypt-to-file=${at("newer")}`),
  );
  for (const flags of [[], [`--identity-file=${at("older")}`]]) {
    const { code, report } = await restore("changed", "never", "--cluster=ns/c", ...flags);
    assert.deepEqual([code, report?.reason], [3, "KeyMissing"]);
    assert.match(report?.message ?? "", new RegExp(`encrypted for ${newer}`));
  }
  assert.deepEqual(filesBelow(at("never")), []);
  const both = ["older", "newer"].map((name) => `--identity-file=${at(name)}`);
  assert.equal(
    (await succeeded(restore("changed", "v2", "--cluster=ns/c", ...both))).uri,
    second.uri,
  );
  await succeeded(restore("changed", "v1", `--key=${first.manifest.key}`, ...both));
  const verify = ["verify", `--directory=${at("changed")}`, `--key=${first.manifest.key}`];
  assert.equal((await succeeded(runJob(...verify))).manifest.verified?.decryption, "None");
  assert.equal(
    (await succeeded(runJob(...verify, ...both))).manifest.verified?.decryption,
    "PrivateKey",
  );
});

test("neither a backup nor an archiver stores plain text after an encrypted backup", async () => {
  const [, ...flags] = saveFlags("sealed");
  await using running = new Archiver(flags);
  await running.complete();
  const encrypted = [...saveFlags("sealed"), `--encrypt-to=${newKey("sealing")}`];
  const { uri } = await succeeded(runJob(...encrypted));
  using client = member.client();
  await client.kv.put("later", secret);
  const stopped = await running.job.ended;
  const stored = filesBelow(at("sealed"));
  const later = [await runJob("save", ...flags), await runJob("archive", ...flags)];
  for (const { code, report } of [stopped, ...later]) {
    assert.deepEqual([code, report?.reason], [3, "InvalidConfig"]);
    assert.ok(report?.message.includes(uri), report?.message);
  }
  assert.deepEqual(filesBelow(at("sealed")), stored);
  await succeeded(runJob(...encrypted));
  await succeeded(runJob(...saveFlags("sealed/plain")));
});

test("a trial member listens only on Unix sockets, however long the path of their folder is", async () => {
  const dir = at(`a, b#${"x".repeat(150)}`);
  const trial = await succeeded(
    runJob(...saveFlags("trial"), "--verify=Restore", `--scratch-dir=${dir}`),
  );
  assert.equal(trial.manifest.verified?.kind, "Restore");

  const dataDir = join(dir, "data");
  const named = ["--name=m", `--initial-cluster=m=${peerUrl}`, "--initial-cluster-token=t"];
  await succeeded(runJob("restore", at("trial"), `--data-dir=${dataDir}`, ...named));
  const command = [process.execPath, resolve("src/bin/quoin.ts"), "server"] as const;
  const { signal } = new AbortController();
  await using started = new TrialMember({ command, name: "m", dir, dataDir, token: "t", signal });
  await started.ready(Date.now);
  const files = `/proc/${started.pid}/fd`;
  const open = readdirSync(files).map((it) => readlinkSync(join(files, it)));
  const tcp = ["tcp", "tcp6"].flatMap((it) => readFileSync(`/proc/net/${it}`, "utf8").split("\n"));
  const inodes = tcp.map((line) => `socket:[${line.trim().split(/\s+/)[9]}]`);
  assert.deepEqual(new Set(open).intersection(new Set(inodes)), new Set());
});

/** Runs a Job of a release, and returns its report. */
function jobsOf(commit: string): (...args: string[]) => JobReport | undefined {
  const program = releasedEntry(mkdtempSync(at("release-")), commit);
  const options = { encoding: "utf8", stdio: "pipe" } as const;
  return (...args) =>
    parseJobReport(execFileSync(process.execPath, [program, "backup", ...args], options));
}

for (const commit of [commitOf["0.1"], commitOf["0.2"]]) {
  test(`a backup of ${commit} is found, verified, restored and pruned`, async () => {
    const storage = `--directory=${at(commit)}`;
    const key = jobsOf(commit)(...saveFlags(commit))?.manifest?.key;
    assert.equal((await succeeded(runJob("verify", storage, "--cluster=ns/c"))).checked.passed, 1);
    assert.equal(
      (await succeeded(restore(commit, `from-${commit}`, "--cluster=ns/c"))).manifest.key,
      key,
    );
    const { manifest, pruned } = await succeeded(runJob(...saveFlags(commit), "--keep-last=1"));
    assert.deepEqual(pruned, { deleted: 1, kept: 1 });
    assert.deepEqual(filesBelow(at(commit)), [manifest.key, `${manifest.key}.manifest.json`]);
  });
}
