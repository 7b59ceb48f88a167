/**
 * The controllers of EtcdBackup and EtcdBackupSchedule: observe, plan, write status, act one step.
 *
 * Each run begins with `check`, which plans from cached reads and takes no step. `reconcile`
 * follows only if that plan has work. An EtcdBackup's record is an annotation with its outcome
 * (src/operator/DESIGN.md#copies).
 */
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../lib/caught.ts";
import type { Logger } from "../../ports/index.ts";
import { labelComponent } from "../cluster/objects/index.ts";
import type { ControllerOptions } from "../reconcile.ts";
import { lacksRecord, writeRecord } from "../record.ts";
import {
  actSignal,
  isConflict,
  isNamespaceEnding,
  type KindController,
  type KubeReader,
  mayAct,
  orUndefined,
  type ReconcileResult,
  type Wait,
} from "../runtime/index.ts";
import {
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdBackupStatus,
  type EtcdCluster,
  isSameButArchive,
  type KubeObject,
  readyOrReconcilingCondition,
  render,
  resourceOf,
  resources,
} from "../types/index.ts";
import { act } from "./act.ts";
import { forgetBackups, showEndedBackup, showSchedule } from "./metrics.ts";
import {
  componentArchiver,
  componentDelete,
  componentSave,
  labelBackup,
  labelJobName,
  labelOf,
  labelSchedule,
} from "./objects/names.ts";
import type { ArchiverMemory } from "./observe/archiver.ts";
import { type ObservedSchedule, observeBackup, observeSchedule } from "./observe/observe.ts";
import { backupRecord, isEnded, planBackup } from "./plan/backup.ts";
import { planSchedule } from "./plan/schedule.ts";
import type { BackupNotice, StatusPlan, Step } from "./plan/types.ts";

export class BackupController implements KindController<EtcdBackup> {
  readonly resource = resources.etcdBackups;
  readonly children = [resources.jobs, resources.pods];
  readonly #options: ControllerOptions;

  constructor(options: ControllerOptions) {
    this.#options = options;
  }

  /** A save Job has the name of its EtcdBackup. */
  concerns(object: KubeObject): readonly (string | undefined)[] {
    const component = labelOf(object, labelComponent);
    if (component === componentDelete) return [labelOf(object, labelBackup)];
    if (component !== componentSave) return [];
    return [object.kind === "Job" ? object.metadata.name : labelOf(object, labelJobName)];
  }

  async check(
    backup: EtcdBackup,
    signal: AbortSignal,
    wait: Wait,
  ): Promise<ReconcileResult | undefined> {
    if (backup.metadata.deletionTimestamp !== undefined) return undefined;
    const { defaultImage, clock } = this.#options;
    const known = { defaultImage, nowMs: clock.wallMs() };
    // The reconcile reports real errors.
    const observed = isEnded(backup.status)
      ? { ...known, backup }
      : await observeBackup(backup, { ...known, api: wait.api, signal }).catch(() => undefined);
    if (observed === undefined) return undefined;
    const plan = planBackup(observed);
    if (!changesNothing(backup, plan)) return undefined;
    if (lacksRecord(backup, backupRecord(backup, plan.status))) return undefined;
    await this.#measure(backup, plan.status, signal);
    return plan.requeueMs === undefined ? {} : { requeueMs: plan.requeueMs };
  }

  async reconcile(
    backup: EtcdBackup,
    logger: Logger,
    signal: AbortSignal,
  ): Promise<ReconcileResult> {
    const { api, defaultImage, clock } = this.#options;
    const nowMs = clock.wallMs();
    const isOver = isEnded(backup.status) && backup.metadata.deletionTimestamp === undefined;
    const observed = isOver
      ? { backup, defaultImage, nowMs }
      : await observeBackup(backup, { api, defaultImage, nowMs, signal });
    const podIds = await this.#options.platform.podIds(backup.metadata.namespace, signal);
    const plan = planBackup({ ...observed, podIds });
    const result = await carryOut(backup, plan, this.#options, logger, signal);
    await this.#measure(backup, plan.status, signal);
    await writeRecord(api, backup, backupRecord(backup, plan.status), signal);
    return result;
  }

  forget(): void {}

  /**
   * Updates the metrics for a backup that has ended. Its series belong to its schedule, or to its
   * cluster if it has none. Nothing is set once that owner is gone, because nothing would remove
   * the series again.
   */
  async #measure(backup: EtcdBackup, status: EtcdBackupStatus, signal: AbortSignal): Promise<void> {
    const { cache, metrics } = this.#options;
    const isNewFailure =
      (status.phase === "Failed" || status.phase === "Unknown") && !isEnded(backup.status);
    if (status.phase !== "Succeeded" && !isNewFailure) return;
    const { namespace = "" } = backup.metadata;
    const cluster = backup.spec.clusterRef.name;
    const schedule = labelOf(backup, labelSchedule) ?? "";
    const kind = schedule === "" ? resources.etcdClusters : resources.etcdBackupSchedules;
    const owner = await orUndefined(cache.get(kind, namespace, schedule || cluster, signal));
    if (owner !== undefined)
      showEndedBackup(metrics.backup, { namespace, cluster, schedule }, status);
  }
}

export class BackupScheduleController implements KindController<EtcdBackupSchedule> {
  readonly resource = resources.etcdBackupSchedules;
  readonly children = [resources.cronJobs, resources.jobs, resources.deployments];
  readonly #options: ControllerOptions;
  /** Each schedule's cluster, needed to remove its metrics later. */
  readonly #clusters = new Map<string, string>();
  /** The cached versions of the Secrets that each schedule's archiver uses. */
  readonly #memories = new Map<string, ArchiverMemory>();

  constructor(options: ControllerOptions) {
    this.#options = options;
  }

  /**
   * A restore concerns every schedule in its namespace, because it may use any schedule's backup.
   */
  concerns(object: KubeObject, before?: KubeObject): readonly (string | undefined)[] {
    if (object.kind === resources.etcdRestores.kind) {
      const within = `${object.metadata.namespace}/`;
      const all = [...this.#clusters.keys()].filter((key) => key.startsWith(within));
      return all.map((key) => key.slice(within.length));
    }
    if (object.kind === resources.etcdClusters.kind)
      return this.#schedulesToWake(object as EtcdCluster, before as EtcdCluster | undefined);
    if (object.kind === "Pod" && labelOf(object, labelComponent) !== componentArchiver) return [];
    return [labelOf(object, labelSchedule)];
  }

  /**
   * The schedules of a cluster that may need an extra backup now, or whose BackupReady must follow
   * the cluster's prediction. Other changes can wait for the next reconcile.
   */
  #schedulesToWake({ metadata, spec, status }: EtcdCluster, before?: EtcdCluster): string[] {
    const usesHibernation = (spec.hibernation ?? status?.hibernation) !== undefined;
    const hasOtherProblem = status?.afterLoss?.problem !== before?.status?.afterLoss?.problem;
    if (!usesHibernation && !hasOtherProblem && status?.transition?.phase !== "Growing") return [];
    const within = `${metadata.namespace}/`;
    return [...this.#clusters]
      .filter(([key, cluster]) => key.startsWith(within) && cluster === metadata.name)
      .map(([key]) => key.slice(within.length));
  }

  /** Writes nothing except status.archive, which changes with every report of the archiver. */
  async check(
    schedule: EtcdBackupSchedule,
    signal: AbortSignal,
    wait: Wait,
  ): Promise<ReconcileResult | undefined> {
    const { api, cache, metrics } = this.#options;
    // Secrets are read live, so that a changed one reaches the archiver soon. While the cluster is
    // not ready there is no archiver, and the remembered answers are enough.
    const live =
      readyOrReconcilingCondition(schedule)?.reason === "ClusterNotReady" ? wait.api : api;
    // An error here only leads to a reconcile, which reports it if it is real.
    const observed = await this.#observe(schedule, cache, signal, live).catch(() => undefined);
    const plan = observed && planSchedule(observed);
    if (plan?.requeueMs === undefined || plan.step || plan.archiveNotices) return undefined;
    const { status, requeueMs } = plan;
    if (!isSameButArchive(status, schedule.status)) return undefined;
    if (!changesNothing(schedule, plan)) {
      await api.replaceStatus(this.resource, { ...schedule, status }, signal);
    }
    this.#measure(schedule, status);
    metrics.reconciles.inc({ result: "wait" });
    return { requeueMs };
  }

  async reconcile(
    schedule: EtcdBackupSchedule,
    logger: Logger,
    signal: AbortSignal,
  ): Promise<ReconcileResult> {
    this.#memories.delete(keyOf(schedule));
    const plan = planSchedule(await this.#observe(schedule, this.#options.api, signal));
    // Set the metrics first. `carryOut` throws if the step is refused, and the alert for that
    // refusal needs them.
    this.#measure(schedule, plan.status);
    return carryOut(schedule, plan, this.#options, logger, signal);
  }

  /** `api` may be a cache. `live` serves what no cache has: Secrets, Events and logs. */
  async #observe(
    schedule: EtcdBackupSchedule,
    api: KubeReader,
    signal: AbortSignal,
    live = this.#options.api,
  ): Promise<ObservedSchedule> {
    const { defaultImage, clock, platform } = this.#options;
    const memory = this.#memories.getOrInsert(keyOf(schedule), {});
    const context = { api, live, memory, defaultImage, nowMs: clock.wallMs(), signal };
    const observed = await observeSchedule(schedule, context);
    if (observed.cluster !== undefined) return observed;
    return { ...observed, podIds: await platform.podIds(schedule.metadata.namespace, signal) };
  }

  forget(namespace: string, name: string): void {
    const key = `${namespace}/${name}`;
    const labels = { namespace, cluster: this.#clusters.get(key) ?? "", schedule: name };
    forgetBackups(this.#options.metrics.backup, labels);
    this.#clusters.delete(key);
    this.#memories.delete(key);
  }

  #measure(schedule: EtcdBackupSchedule, status: NonNullable<EtcdBackupSchedule["status"]>): void {
    this.#clusters.set(keyOf(schedule), schedule.spec.clusterRef.name);
    showSchedule(this.#options.metrics.backup, { ...schedule, status });
  }
}

const keyOf = ({ metadata }: KubeObject): string => `${metadata.namespace}/${metadata.name}`;

const changesNothing = (object: KubeObject, { step, status }: StatusPlan<unknown>): boolean =>
  step === undefined && isDeepStrictEqual(status, object.status);

/** Writes status before taking the step, so that every started step is on record. */
async function carryOut<T extends KubeObject>(
  object: T,
  plan: StatusPlan<T["status"]>,
  options: ControllerOptions,
  logger: Logger,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { status, step, notice, archiveNotices = [], requeueMs } = plan;
  let written: KubeObject = object;
  if (!isDeepStrictEqual(status, object.status ?? {})) {
    written = await options.api.replaceStatus(
      resourceOf(object.kind),
      { ...object, status },
      signal,
    );
  }
  if (notice !== undefined) notify(object, notice, options, logger);
  for (const archiveNotice of archiveNotices) notify(object, archiveNotice, options, logger);
  const hasLease = mayAct(options.leaseRemainingMs());
  if (!hasLease) logger.warn("not acting: the leader lease is about to run out");
  if (step === undefined || !hasLease) {
    options.metrics.reconciles.inc({ result: "wait" });
    return requeueMs === undefined ? {} : { requeueMs };
  }
  logger.info("acting", { step: step.kind, on: nameOf(step) ?? object.metadata.name });
  try {
    await act(step, written, options.api, actSignal(options.leaseRemainingMs(), signal));
    options.metrics.steps.inc({ kind: step.kind, result: "done" });
  } catch (error) {
    options.metrics.steps.inc({ kind: step.kind, result: "error" });
    if (isConflict(error)) throw error;
    const { ifNamespaceEnds } = plan;
    if (!isNamespaceEnding(error) || ifNamespaceEnds === undefined) {
      await reportRefusal(object, written, plan, error, options, signal);
      throw error;
    }
    notify(object, ifNamespaceEnds.notice, options, logger);
    await act(
      ifNamespaceEnds.step,
      written,
      options.api,
      actSignal(options.leaseRemainingMs(), signal),
    );
  }
  options.metrics.reconciles.inc({ result: "step" });
  return { requeueMs: 0 };
}

function nameOf(step: Step): string | undefined {
  if ("object" in step) return `${step.object.kind} ${step.object.metadata.name}`;
  if (step.kind === "delete") return `${step.target} ${step.name}`;
  if (step.kind === "suspend") return `CronJob ${step.name}`;
  if (step.kind === "scale") return `Deployment ${step.name}`;
  return step.kind === "adopted" ? `Job ${step.job}` : undefined;
}

function notify(
  about: KubeObject,
  notice: BackupNotice,
  options: ControllerOptions,
  logger: Logger,
): void {
  const { type, reason, message } = notice;
  logger.info("backup event", { reason, detail: render(message) });
  options.events.record(about, { type, reason, action: "Backup", note: render(message) });
}

async function reportRefusal<T extends KubeObject>(
  object: T,
  written: KubeObject,
  { step, status, refused }: StatusPlan<T["status"]>,
  error: unknown,
  { api, events }: ControllerOptions,
  signal: AbortSignal,
): Promise<void> {
  const note = messageOf(error);
  events.record(object, { type: "Warning", reason: "StepFailed", action: step?.kind ?? "", note });
  const reported = refused?.(note.slice(0, 1_000));
  if (reported === undefined || isDeepStrictEqual(reported, status)) return;
  await api.replaceStatus(resourceOf(object.kind), { ...written, status: reported }, signal);
}
