// Measures everything that could grow.

import { readdirSync, statSync } from "node:fs";
import type { Sample } from "../../rigs/levels.ts";
import { procFile } from "../../rigs/proc.ts";
import { urlHost } from "../../rigs/url-host.ts";
import { type Pod, resources } from "../../src/operator/types/index.ts";
import { api, execute, leadingOperator, processOf, type TestS3 } from "../rig/index.ts";
import { backups, bucket, cluster, schedule, standby } from "./site.ts";

export interface Subject {
  readonly name: string;
  readonly pod: Pod;
  readonly pid: number;
  readonly metricsPort: number | undefined;
}

/** The processes that must last through the run. `measure` rejects once one has ended. */
export async function findSubjects(): Promise<Subject[]> {
  const subject = (name: string, pod: Pod, command: string, metricsPort?: number): Subject => ({
    name,
    pod,
    pid: processOf(pod, ["quoin", command]),
    metricsPort,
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

async function ofProcess({ name, pod, pid, metricsPort }: Subject): Promise<Sample> {
  const status = procFile(pid, "status");
  if (status === "") throw new Error(`the process of ${name} has ended`);
  const field = (key: string): number =>
    Number(new RegExp(`^${key}:\\s+(\\d+)`, "m").exec(status)?.[1]);
  const sample: Sample = {};
  sample[`${name}: memory, MiB`] = field("RssAnon") / 1024;
  sample[`${name}: threads`] = field("Threads");
  sample[`${name}: descriptors`] = readdirSync(`/proc/${pid}/fd`).length;
  const mounts = pod.spec?.containers[0]?.volumeMounts ?? [];
  const folders = mounts.map((it) => `/proc/${pid}/root${it.mountPath}`);
  // du fails if a file goes meanwhile, and still prints the total.
  const total = await execute(["sh", "-c", 'du -skc "$@" | tail -1', "du", ...folders]);
  sample[`${name}: disk, MiB`] = Number.parseInt(total, 10) / 1024;
  if (metricsPort !== undefined) {
    const page = await fetch(`http://${urlHost(pod.status?.podIP)}:${metricsPort}/metrics`);
    sample[`${name}: metric series`] = (await page.text()).split(/^\w/m).length - 1;
  }
  return sample;
}

async function ofStorage({ server }: TestS3): Promise<Sample> {
  const keys = await server.keys(bucket);
  const sizeOf = (key: string): number =>
    statSync(server.fileOf(bucket, key), { throwIfNoEntry: false })?.size ?? 0;
  return {
    "storage: objects": keys.length,
    "storage: unfinished objects": (await server.uploads(bucket)).length,
    "storage: size, MiB": keys.reduce((sum, key) => sum + sizeOf(key), 0) / 2 ** 20,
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
