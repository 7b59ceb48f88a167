/** `kubectl quoin report`: a tarball about one cluster for support. It reads no Secret and no key. */
import { writeFile } from "node:fs/promises";
import { gzipSync } from "node:zlib";
import { quoinVersion } from "../../lib/version.ts";
import { KubeError, timeText } from "../../operator/runtime/index.ts";
import {
  type EtcdCluster,
  type KubeObject,
  type Pod,
  resources,
} from "../../operator/types/index.ts";
import { readCluster, readEvents, readReferring, readWithBackups } from "../cluster-objects.ts";
import type { CommandLine } from "../commands/line.ts";
import { type CommandContext, Refusal, timestampedName } from "../context.ts";
import { operatorPods, readLog } from "../logs.ts";
import { describeCluster } from "../status/describe.ts";
import { describePlan } from "../status/plan.ts";
import { readViews } from "../status/status.ts";
import { size } from "../status/table.ts";
import { redact, redactText } from "./redact.ts";
import { tar } from "./tar.ts";

const logQuery = { tailLines: "10000", limitBytes: String(8 * 2 ** 20) };
const podsMax = 32;
const { pods, statefulSets, volumes, services, budgets, jobs, cronJobs, deployments } = resources;

/** Collects files. A part that cannot be read is noted, and the others are still collected. */
class Bundle {
  readonly files = new Map<string, string>();
  readonly omissions: string[] = [];

  async attempt<T>(what: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      this.omissions.push(`${what}: ${error.message}`);
      return undefined;
    }
  }

  addObjects(name: string, objects: readonly KubeObject[] | undefined): void {
    if (objects === undefined || objects.length === 0) return;
    this.files.set(`objects/${name}.json`, `${JSON.stringify(redact(objects), null, 2)}\n`);
  }
}

export async function report(line: CommandLine, context: CommandContext): Promise<number> {
  const { clock, stdout } = context;
  const cluster = await readCluster(line.cluster, context);
  const name = `quoin-report-${timestampedName(line.cluster, clock)}`;
  const bundle = new Bundle();
  const found = await collectObjects(bundle, cluster, context);
  const operators = await bundle.attempt("the operator's pods", () => operatorPods(context));
  bundle.addObjects("operator-pods", operators);
  if (!line.flags["no-logs"]) {
    await collectLogs(bundle, found, "", context);
    const requiredText = JSON.stringify(`${context.namespace}/${line.cluster}`);
    await collectLogs(bundle, operators ?? [], requiredText, context);
  }
  const omissions = bundle.omissions.map((omission) => `not included: ${omission}\n`).join("");
  const about = `EtcdCluster ${context.namespace}/${line.cluster}\nmade at ${timeText(clock.wallMs())} by kubectl quoin ${quoinVersion}\n`;
  bundle.files.set("about.txt", about + omissions);
  const files = new Map([...bundle.files].map(([path, it]) => [`${name}/${path}`, it]));
  const tarball = gzipSync(tar(files, clock.wallMs()));
  const output = line.flags.file ?? `${name}.tar.gz`;
  await writeFile(output, tarball, { flag: "wx", mode: 0o600 }).catch((error: Error) => {
    throw new Refusal(`choose another file with --file: ${error.message}`);
  });
  stdout(`${omissions}wrote ${output}: ${files.size} files, ${size(tarball.length)}\n`);
  stdout("It has no Secrets. Logs can name keys and users, so read it before you share it.\n");
  return 0;
}

/** Returns the cluster's pods. */
async function collectObjects(
  bundle: Bundle,
  cluster: EtcdCluster,
  context: CommandContext,
): Promise<readonly Pod[]> {
  const { name, namespace } = cluster.metadata;
  const all: KubeObject[] = [];
  const add = (plural: string, objects: readonly KubeObject[] = []): void => {
    bundle.addObjects(plural, objects);
    all.push(...objects);
  };
  add(resources.etcdClusters.plural, [cluster]);
  const labelled = [pods, statefulSets, volumes, services, budgets, jobs, cronJobs, deployments];
  for (const kind of labelled) {
    add(kind.plural, await bundle.attempt(kind.plural, () => readWithBackups(kind, name, context)));
  }
  const views = await bundle.attempt("backups", () => readViews(namespace, name, context));
  const view = views?.[0] ?? { cluster, schedules: [], backups: [], restores: [] };
  add(resources.etcdBackupSchedules.plural, view.schedules);
  add(resources.etcdBackups.plural, view.backups);
  add(resources.etcdRestores.plural, view.restores);
  for (const kind of [resources.etcdUsers, resources.etcdRoles]) {
    add(kind.plural, await bundle.attempt(kind.plural, () => readReferring(kind, name, context)));
  }
  const events = (await bundle.attempt("events", () => readEvents(all, context))) ?? [];
  bundle.addObjects("events", events);
  const found = all.filter((it): it is Pod => it.kind === pods.kind);
  const clusterEvents = events.filter(({ regarding }) => regarding?.uid === cluster.metadata.uid);
  const nowMs = context.clock.wallMs();
  bundle.files.set("status.txt", redactText(describeCluster(view, nowMs, { output: "wide" })));
  bundle.files.set("plan.txt", redactText(describePlan(cluster, found, clusterEvents, nowMs)));
  return found;
}

/**
 * Keeps the lines that contain `requiredText`. Running pods come first if there are too many pods.
 */
async function collectLogs(
  bundle: Bundle,
  all: readonly Pod[],
  requiredText: string,
  context: CommandContext,
): Promise<void> {
  const isRunning = (pod: Pod): number => Number(pod.status?.phase === "Running");
  const chosen = all.toSorted((a, b) => isRunning(b) - isRunning(a)).slice(0, podsMax);
  if (all.length > podsMax) bundle.omissions.push(`the logs of ${all.length - podsMax} more pods`);
  for (const pod of chosen) {
    const hasRestarted = pod.status?.containerStatuses?.some((it) => it.restartCount > 0);
    for (const previous of hasRestarted ? [false, true] : [false]) {
      const path = `logs/${pod.metadata.name}${previous ? ".previous" : ""}.log`;
      await bundle.attempt(path, async () => {
        let log = "";
        const query = { ...logQuery, previous: String(previous) };
        for await (const { text } of readLog(pod, query, context)) {
          if (text.includes(requiredText)) log += `${redactText(text)}\n`;
        }
        bundle.files.set(path, log);
      });
    }
  }
}
