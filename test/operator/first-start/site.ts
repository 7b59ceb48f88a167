/** A new cluster beside storages that a test fills, and a user who pastes the status's commands. */

import assert from "node:assert/strict";
import type { JobReport, Manifest, StoredHead } from "../../../src/backup/index.ts";
import { markOf } from "../../../src/backup/index.ts";
import { annotationTemplate } from "../../../src/operator/cluster/objects/index.ts";
import type {
  Observed,
  ObservedStandaloneJob,
} from "../../../src/operator/cluster/observe/index.ts";
import { resolveSource } from "../../../src/operator/cluster/observe/recovery/source.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import {
  annotationStartConsent,
  type BootstrapRestore,
  conditionOf,
  type EtcdBackupSchedule,
  type EtcdBackupScheduleSpec,
  type EtcdClusterSpec,
  type Job,
} from "../../../src/operator/types/index.ts";
import { merged } from "../advice/merge-patch.ts";
import { manifest, schedule } from "../backup/records.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";
import type { SurveyAnswer } from "./surveys.ts";

export const at = (prefix: string) => ({ s3: { bucket: "b", prefix } });

/** A backup of the cluster `id`. Its time follows its revision. `site` is null if it records none. */
export const stored = (id: string, revision: number, site: string | null = "here"): Manifest =>
  manifest({
    key: `ns/a/${id}-${revision}.db`,
    lineage: id,
    revision,
    startTime: new Date(Date.UTC(2025, 0, 1, 0, revision)).toISOString(),
    origin: { sequence: revision, identity: { id }, ...(site && { site }) },
  });

export const headOf = (backup: Manifest, more: Partial<StoredHead> = {}): StoredHead => ({
  ...markOf(backup),
  key: backup.key,
  ...(backup.origin?.site && { site: backup.origin.site }),
  ...more,
});

export const containerOf = (job: Job | undefined) => job?.spec?.template.spec?.containers[0];
export const argsOf = (job: Job | undefined): string => containerOf(job)?.args?.join(" ") ?? "";
const prefixOf = (args: string): string => /--s3-prefix=(\S+)/.exec(args)?.[1] ?? "volume";

export class Site extends World {
  schedules: EtcdBackupSchedule[] = [];
  /** By prefix, the newest first. */
  readonly backups: Record<string, Manifest[]>;
  /** By prefix, in place of the newest backup. */
  readonly answers = new Map<string, SurveyAnswer>();
  /** By prefix, in place of a lookup's usual result. */
  readonly lookUpReports = new Map<string, JobReport>();
  readonly lookUps: Job[] = [];
  readonly seedJobs: Job[] = [];
  #lookUp: ObservedStandaloneJob | undefined;

  constructor(
    restore: Partial<BootstrapRestore> | undefined,
    backups: Record<string, Manifest[]> = {},
    site = "here",
  ) {
    const bootstrap = restore && { bootstrap: { restore: { source: {}, ...restore } } };
    super("a", { replicas: 1, storage: { size: "1Gi" }, ...bootstrap });
    this.backups = backups;
    this.restoreResult = 2_000_000_000;
    this.setStatus({ site });
    this.surveys.answer = (args) => {
      const prefix = prefixOf(args);
      if (this.answers.has(prefix)) return this.answers.get(prefix);
      return (this.backups[prefix] ?? []).slice(0, 1).map((it) => headOf(it));
    };
  }

  scheduled(prefix: string, spec: Partial<EtcdBackupScheduleSpec> = {}): this {
    const made = schedule({ clusterRef: { name: "a" }, destination: at(prefix), ...spec });
    this.schedules.push({ ...made, metadata: { ...made.metadata, name: prefix } });
    return this;
  }

  override observe(): Observed {
    return { ...super.observe(), schedules: this.schedules, lookUpJob: this.#lookUp };
  }

  override act(step: Step, version?: string): void {
    const isJob = step.kind === "create" && step.object.kind === "Job";
    const job = isJob ? (step.object as Job) : undefined;
    const args = job ? argsOf(job) : "";
    const backups = this.backups[prefixOf(args)] ?? [];
    if (job?.metadata.name.startsWith("look-up-")) {
      const { name, annotations = {} } = job.metadata;
      const result = backups[0] ? { manifest: backups[0] } : { empty: true as const };
      const usual: JobReport = { outcome: "Succeeded", message: "Done.", seconds: {}, ...result };
      const report = this.lookUpReports.get(prefixOf(args)) ?? usual;
      const known = { name, uid: `look-up-${this.lookUps.push(job)}`, idleMs: 0, report };
      const digest = annotations[annotationTemplate] ?? "";
      this.#lookUp = { ...known, digest, state: "complete", controlled: true, deleting: false };
      return;
    }
    if (job && args.startsWith("backup restore")) {
      this.seedJobs.push(job);
      this.restoredManifest = backups.find((it) => args.includes(`--key=${it.key}`));
    }
    if (step.kind === "delete" && step.uid === this.#lookUp?.uid) this.#lookUp = undefined;
    else super.act(step, version);
  }

  /** Runs the operator. Returns the revision that the cluster serves, or why it does not. */
  async outcome(steps?: number): Promise<string> {
    const { metadata, spec } = this.cluster;
    const api = { get: () => assert.fail("the source names an object") };
    const restore = spec.bootstrap?.restore;
    const { signal } = new AbortController();
    this.bootstrapSource = restore && (await resolveSource(api, metadata, restore, signal));
    run(this, [], steps);
    const ready = conditionOf(this.cluster, "Ready");
    if (this.sets.size === 0) return `${ready?.reason}`;
    const { data } = this.cluster.status?.firstStart ?? {};
    const started = data ? `${data.mark?.id ?? "file"} ${data.revision ?? ""}`.trim() : "empty";
    return ready?.status === "True" ? started : `${started}, ${ready?.reason}`;
  }

  get message(): string {
    return conditionOf(this.cluster, "Ready")?.message ?? "";
  }

  get consent(): string {
    return this.cluster.metadata.annotations?.[annotationStartConsent] ?? "";
  }

  set consent(value: string) {
    const annotations = { [annotationStartConsent]: value };
    this.cluster = { ...this.cluster, metadata: { ...this.cluster.metadata, annotations } };
  }

  /** Runs the first command in the message that `pattern` matches. */
  paste(pattern: RegExp): Promise<string> {
    const line = this.message.split("\n").find((it) => it.includes("kubectl") && pattern.test(it));
    assert.ok(line, this.message);
    const consent = /annotate etcdcluster a \S+start-consent=(\S+) --overwrite$/.exec(line)?.[1];
    const patch = /patch etcdcluster a --type=merge -p '(.*)'$/.exec(line)?.[1];
    if (consent) this.consent = consent;
    else this.edit(merged(this.cluster.spec, JSON.parse(patch ?? "").spec) as EtcdClusterSpec);
    return this.outcome();
  }
}
