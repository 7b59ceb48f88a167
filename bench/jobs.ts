// Peak memory of an encrypted backup Job and of its verification, for each kind of storage.
//
//   bench/run.sh jobs [--gb 0.3] [--kinds directory,s3,gcs,azure]
//
// Needs four times that space in the temporary folder.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { Member } from "../rigs/members/member.ts";
import { packageQuoin } from "../rigs/members/package-quoin.ts";
import { freePorts } from "../rigs/network/free-ports.ts";
import { type Emulator, startAzurite } from "../rigs/storage/cloud-emulators.ts";
import { makeSnapshot } from "../rigs/storage/made-snapshot.ts";
import { S3Server } from "../rigs/storage/s3-server.ts";
import { writeText } from "../rigs/tls/certificates.ts";
import type { JobReport } from "../src/backup/index.ts";
import { startGcsSink } from "./gcs-sink.ts";
import { parseFlags } from "./processes.ts";

const { values } = parseFlags({
  options: {
    gb: { type: "string", default: "0.3" },
    kinds: { type: "string", default: "directory,s3,gcs,azure" },
  },
});
using made = mkdtempDisposableSync(join(tmpdir(), "quoin-bench-jobs-"));
const folder = made.path;
const quoin = join(await packageQuoin(folder), "quoin");

const storages: Record<string, () => Promise<Omit<Emulator, "endpoint">>> = {
  async directory() {
    const directory = join(folder, "shelf");
    mkdirSync(directory);
    const remove = async (): Promise<void> => rmSync(directory, { recursive: true });
    return { flags: { directory }, env: {}, [Symbol.asyncDispose]: remove };
  },
  async s3() {
    const server = await S3Server.start();
    await server.createBucket("backups");
    return {
      flags: { "s3-bucket": "backups", "s3-endpoint": server.endpoint },
      env: { ...server.env, AWS_EC2_METADATA_DISABLED: "true" },
      [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
    };
  },
  gcs: startGcsSink,
  azure: startAzurite,
};

async function job(args: string[], variables: object): Promise<JobReport & { peakMiB: number }> {
  const log = writeText(folder, "report.json", "");
  const env = { PATH: process.env["PATH"], TERMINATION_LOG: log, ...variables };
  const child = spawn(quoin, ["backup", ...args], { stdio: "ignore", env });
  let peakMiB = 0;
  using _ = setInterval(() => {
    const [, kiB] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8")) ?? [];
    peakMiB = Math.max(peakMiB, Math.round(Number(kiB ?? 0) / 1024));
  }, 20);
  const [code] = await once(child, "exit");
  if (code !== 0) throw new Error(`${args[0]} failed: ${readFileSync(log, "utf8")}`);
  return { ...JSON.parse(readFileSync(log, "utf8")), peakMiB };
}

const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
const initialCluster = `m=http://127.0.0.1:${peerPort}`;
await using member = new Member({
  name: "m",
  folder,
  clientPort,
  peerPort,
  initialCluster,
  program: { name: "quoin", command: [quoin, "server"] },
  flags: ["--quota-backend-bytes=8589934592"],
});
const snapshot = join(folder, "made.db");
await makeSnapshot(snapshot, {
  keys: Math.round((Number(values.gb) * 1e9) / 2028),
  valueBytes: 1900,
});
execFileSync(quoin, [
  ...["util", "snapshot", "restore", snapshot, `--data-dir=${member.dataDir}`, "--name=m"],
  ...[`--initial-cluster=${initialCluster}`, `--initial-advertise-peer-urls=${member.peerUrl}`],
]);
rmSync(snapshot);
member.start();
await member.ready(600_000);

const identity = await generateX25519Identity();
// Without compression, every byte passes through the cipher and the upload.
const save = [
  ...["save", `--endpoints=${member.endpoint}`, "--cluster=bench/c", "--lineage=l"],
  ...[
    "--backup=bench/b",
    "--compression=none",
    `--encrypt-to=${await identityToRecipient(identity)}`,
  ],
];
const verify = ["verify", `--identity-file=${writeText(folder, "identity", identity)}`];
console.log("| Storage | Stored MB | Save, peak MiB | Verify, peak MiB |\n|---|---|---|---|");
for (const kind of values.kinds.split(",")) {
  const start = storages[kind];
  if (start === undefined) throw new Error(`${kind} is none of ${Object.keys(storages)}`);
  await using storage = await start();
  const flags = Object.entries(storage.flags).map(([name, value]) => `--${name}=${value}`);
  const { manifest, peakMiB } = await job([...save, ...flags], storage.env);
  const read = await job([...verify, ...flags, `--key=${manifest?.key}`], storage.env);
  console.log(
    `| ${kind} | ${Math.round((manifest?.sizeBytes ?? 0) / 1e6)} | ${peakMiB} | ${read.peakMiB} |`,
  );
}
