// Measures everything that could grow.

import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import type { Quantity, Sample } from "../../rigs/levels.ts";
import { procFile } from "../../rigs/machine/proc.ts";
import { urlHost } from "../../rigs/network/url-host.ts";
import { parseSegment } from "../../src/backup/archive/names.ts";
import { type Pod, resources } from "../../src/operator/types/index.ts";
import { api, execute, leadingOperator, processOf, type TestS3 } from "../rig/index.ts";
import { backups, bucket, cluster, schedule, standby } from "./site.ts";

export interface Subject {
  readonly name: string;
  readonly pod: Pod;
  readonly pid: number;
  readonly metricsPort: number | undefined;
  readonly hasRocksDb: boolean;
}

/** The processes that must last through the run. `measure` rejects once one has ended. */
export async function findSubjects(): Promise<Subject[]> {
  const subject = (name: string, pod: Pod, command: string, metricsPort?: number): Subject => ({
    name,
    pod,
    pid: processOf(pod, ["quoin", command]),
    metricsPort,
    hasRocksDb: command === "server" || command === "standby",
  });
  const following = (await standby.owned<Pod>(resources.pods)).find(
    (it) => it.status?.phase === "Running",
  );
  if (following === undefined) throw new Error("the standby has no running pod");
  return [
    subject("operator", await leadingOperator(), "operator", 8080),
    subject("archiver", await backups.archiver(schedule), "archive"),
    subject("standby", following, "standby"),
    ...(await cluster.pods()).map((pod, i) => subject(`member ${i + 1}`, pod, "server", 2381)),
  ];
}

export async function measure(subjects: readonly Subject[], s3: TestS3): Promise<Sample> {
  const parts = await Promise.all([...subjects.map(ofProcess), ofStorage(s3), ofKubernetes()]);
  return Object.assign({}, ...parts);
}

async function ofProcess(subject: Subject): Promise<Sample> {
  const { name, pid, hasRocksDb } = subject;
  const status = procFile(pid, "status");
  if (status === "") throw new Error(`the process of ${name} has ended`);
  const field = (key: string): number =>
    Number(new RegExp(`^${key}:\\s+(\\d+)`, "m").exec(status)?.[1]);
  const sample: Sample = { ...(await ofVolumes(subject)), ...(await ofMetrics(subject)) };
  const memory = hasRocksDb ? "memory with RocksDB, MiB" : "memory, MiB";
  sample[`${name}: ${memory}`] = field("RssAnon") / 1024;
  sample[`${name}: threads`] = field("Threads");
  sample[`${name}: descriptors`] = readdirSync(`/proc/${pid}/fd`).length;
  return sample;
}

async function ofVolumes({ name, pod, pid, hasRocksDb }: Subject): Promise<Sample> {
  const mounts = pod.spec?.containers[0]?.volumeMounts ?? [];
  const folders = mounts.map((it) => `/proc/${pid}/root${it.mountPath}`);
  // find fails if a file goes meanwhile, and still prints the others.
  const script = `find "$@" -type f -printf '%k %p\\n' || true`;
  const listing = await execute(["sh", "-c", script, "find", ...folders]);
  const sample: Sample = {};
  for (const [, kib, path = ""] of listing.matchAll(/^(\d+) (.+)$/gm)) {
    const key = `${name}: ${kindOfFile(path)}` as const;
    sample[key] = (sample[key] ?? 0) + Number(kib) / 1024;
  }
  if (hasRocksDb) assert.ok(sample[`${name}: RocksDB's files, MiB`], `found no data of ${name}`);
  return sample;
}

function kindOfFile(path: string): Quantity {
  if (path.includes("/member/wal/")) return "WAL, MiB";
  return /\/(\d+\.(sst|log)|LOG)$/.test(path) ? "RocksDB's files, MiB" : "other files, MiB";
}

async function ofMetrics({ name, pod, metricsPort }: Subject): Promise<Sample> {
  if (metricsPort === undefined) return {};
  const page = await fetch(`http://${urlHost(pod.status?.podIP)}:${metricsPort}/metrics`);
  const metrics = (await page.text()).match(/^\w+/gm) ?? [];
  const sample: Sample = {};
  // A histogram counts once, by its `_count`.
  sample[`${name}: metric series`] = metrics.filter((it) => !/_(bucket|sum)$/.test(it)).length;
  return sample;
}

async function ofStorage({ server }: TestS3): Promise<Sample> {
  const keys = await server.keys(bucket);
  const segments = keys.flatMap((key) => parseSegment({ key, sizeBytes: 0, modifiedMs: 0 }) ?? []);
  const nowMs = Date.now();
  const oldestMs = Math.min(nowMs, ...segments.map((it) => it.endMs));
  const sizeOf = (key: string): number =>
    statSync(server.fileOf(bucket, key), { throwIfNoEntry: false })?.size ?? 0;
  return {
    "storage: segments": segments.length,
    "storage: age of the oldest segment, minutes": (nowMs - oldestMs) / 60_000,
    "storage: objects in the bucket": keys.length - segments.length,
    "storage: bucket, MiB": keys.reduce((sum, key) => sum + sizeOf(key), 0) / 2 ** 20,
    "unfinished uploads: objects": (await server.uploads(bucket)).length,
  };
}

async function ofKubernetes(): Promise<Sample> {
  // Kubernetes expires Events itself, and cert-manager is not installed.
  const { events: _events, certificates: _certificates, ...kinds } = resources;
  const sample: Sample = {};
  for (const resource of Object.values(kinds)) {
    const { items } = await api.list(resource);
    const sizes = items.map((it) => JSON.stringify(it).length / 1024);
    sample[`${resource.kind}: objects`] = items.length;
    if (resource.group === "quoin.dev")
      sample[`${resource.kind}: largest with status, KiB`] = Math.max(0, ...sizes);
  }
  return sample;
}
