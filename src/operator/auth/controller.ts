/**
 * The controller of a cluster's users, roles and authentication. Its queue key is the cluster, so
 * they have one writer. See DESIGN.md.
 *
 * Each run begins with `check`, which plans from caches and takes no step. `reconcile` follows only
 * if that plan has work, and reads live.
 */
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../lib/caught.ts";
import type { Logger } from "../../ports/index.ts";
import { labelBackupOf, labelOf } from "../backup/objects/names.ts";
import type { AuthAdmin } from "../etcd/index.ts";
import type { ControllerOptions } from "../reconcile.ts";
import {
  actSignal,
  isConflict,
  type KindController,
  type KubeReader,
  mayAct,
  type ReconcileResult,
  type Wait,
} from "../runtime/index.ts";
import {
  type AuthStatus,
  conditionOf,
  type EtcdBackup,
  type EtcdCluster,
  type EtcdRole,
  type EtcdUser,
  explainStop,
  isControlledBy,
  type KubeObject,
  render,
  resources,
  type UserSummary,
  withCause,
} from "../types/index.ts";
import { describeStep, reportSummary, takeStep } from "./act.ts";
import { AuthMemory } from "./memory.ts";
import { userSecretName } from "./objects.ts";
import { type AuthObservation, listResources, observeAuth } from "./observe.ts";
import { planAuth } from "./plan/plan.ts";
import { type AuthTask, hasWorkLeft, type ObservedAuth, reconciling } from "./plan/types.ts";

/** A reconcile starts no further step after this time. */
const stepsBudgetMs = 5_000;
/**
 * The longest time for which a check reuses the Secrets that it has read. A changed password thus
 * reaches the members within a minute, even while another user is waiting.
 */
const secretsCacheMsMax = 50_000;

export class AuthController implements KindController<EtcdCluster> {
  readonly resource = resources.etcdClusters;
  readonly queueName = "auth";
  readonly children = [resources.etcdUsers, resources.etcdRoles];
  readonly #options: ControllerOptions;
  readonly #auth: AuthAdmin;
  /** What is cached of each cluster's users, roles and passwords, by namespace and name. */
  readonly #memories = new Map<string, AuthMemory>();

  constructor(options: ControllerOptions, auth: AuthAdmin) {
    this.#options = options;
    this.#auth = auth;
  }

  concerns(object: KubeObject, before?: KubeObject): readonly string[] {
    // A backup's Job logs in with the password in the Secret. Secrets are not watched, so that
    // password may have changed, and a new EtcdBackup is a reason to read it again.
    if (object.kind === resources.etcdBackups.kind)
      return before ? [] : [(object as EtcdBackup).spec.clusterRef.name];
    // An archiver logs in with it too. Its Deployment changes whenever the Secret does.
    if (object.kind === resources.deployments.kind) {
      const cluster = labelOf(object, labelBackupOf);
      return cluster && object.metadata.generation !== before?.metadata.generation ? [cluster] : [];
    }
    const isOurs = this.children.some(({ kind }) => kind === object.kind);
    return isOurs ? [(object as EtcdUser | EtcdRole).spec.clusterRef.name] : [];
  }

  /**
   * A cluster gets a reconcile at once when it forms, becomes available again, is restored, or
   * starts to refuse the operator.
   */
  wakes(now: EtcdCluster, before: EtcdCluster): boolean {
    const watchedFields = (cluster: EtcdCluster) => {
      const { clusterToken, clusterID, bootstrapped, tls, readyReplicas } = cluster.status ?? {};
      const isDenied = conditionOf(cluster, "Degraded")?.reason === "AccessDenied";
      const available = conditionOf(cluster, "Available")?.status;
      return [clusterToken, clusterID, bootstrapped, tls, readyReplicas, available, isDenied];
    };
    return !isDeepStrictEqual(watchedFields(now), watchedFields(before));
  }

  forget(namespace: string, name: string): void {
    this.#memories.delete(`${namespace}/${name}`);
  }

  async reconcileMissing(namespace: string, name: string, signal: AbortSignal): Promise<void> {
    const { users, roles } = await listResources(this.#options.cache, namespace, name, signal);
    const message = explainStop(
      `there is no EtcdCluster ${name} in namespace ${namespace}`,
      `create EtcdCluster ${name}`,
    );
    for (const subject of [...users, ...roles]) {
      const secretName = (subject as EtcdUser).status?.secretName;
      const summary = reconciling("ClusterNotFound", message);
      await reportSummary(subject, summary, secretName, this.#options, signal);
    }
  }

  /** Plans from the caches and from the remembered state of the members. It only writes status. */
  async check(
    cluster: EtcdCluster,
    signal: AbortSignal,
    wait: Wait,
  ): Promise<ReconcileResult | undefined> {
    if (cluster.metadata.deletionTimestamp !== undefined) return {};
    using stack = new DisposableStack();
    const observation = await this.#observe(cluster, this.#options.cache, stack, signal, wait.api);
    if (observation === undefined) return {};
    const { observed } = observation;
    const plan = planAuth(observed);
    const hasSteps = plan.tasks.some(({ steps }) => steps.length > 0);
    if (hasSteps || !isDeepStrictEqual(plan.status, cluster.status?.auth)) return undefined;
    for (const task of plan.tasks) await this.#report(task, task.summary, observed, signal);
    const requeueMs = plan.tasks.some(hasWorkLeft) ? 0 : plan.requeueMs;
    const isReachable = (observed.stored ?? observed.denied) !== undefined;
    return { requeueMs, ...(isReachable ? { staleMsMax: secretsCacheMsMax } : {}) };
  }

  async reconcile(
    cluster: EtcdCluster,
    logger: Logger,
    signal: AbortSignal,
  ): Promise<ReconcileResult> {
    if (cluster.metadata.deletionTimestamp !== undefined) return {};
    using stack = new DisposableStack();
    this.#memory(cluster).forgetStored();
    const observation = await this.#observe(cluster, this.#options.api, stack, signal);
    if (observation === undefined) return {};
    const { observed } = observation;
    const plan = planAuth(observed);
    if (!mayAct(this.#options.leaseRemainingMs())) return { requeueMs: 1_000 };
    await this.#writeStatus(cluster, plan.status, signal);
    const untilMs = this.#options.clock.nowMs() + stepsBudgetMs;
    let failed = false;
    for (const task of plan.tasks) {
      const failure = await this.#work(task, observation, untilMs, logger, signal);
      failed ||= failure !== undefined;
      // A task that had steps gets no summary now. The next reconcile reports their result.
      const summary = failure ?? (task.steps.length === 0 ? task.summary : undefined);
      await this.#report(task, summary, observed, signal);
    }
    if (failed) return { failed, requeueMs: 5_000 };
    return { requeueMs: plan.tasks.some(hasWorkLeft) ? 0 : plan.requeueMs };
  }

  #memory({ metadata: { namespace, name } }: EtcdCluster): AuthMemory {
    const memory = this.#memories.getOrInsert(`${namespace}/${name}`, new AuthMemory());
    return memory;
  }

  #observe(
    cluster: EtcdCluster,
    reader: KubeReader,
    stack: DisposableStack,
    signal: AbortSignal,
    api = this.#options.api,
  ) {
    const own = { auth: this.#auth, memory: this.#memory(cluster) };
    const { etcd, clock, confinement, endpointOf } = this.#options;
    const shared = { api, etcd, clock, confinement, ...(endpointOf ? { endpointOf } : {}) };
    return observeAuth(cluster, { ...shared, ...own, reader, stack, signal });
  }

  async #writeStatus(
    cluster: EtcdCluster,
    auth: AuthStatus | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    if (auth === undefined || isDeepStrictEqual(auth, cluster.status?.auth)) return;
    const next: EtcdCluster = { ...cluster, status: { ...cluster.status, auth } };
    await this.#options.api.replaceStatus(this.resource, next, signal);
  }

  /** Takes a task's steps. Returns its failure, so that the other tasks still run. */
  async #work(
    { subject, steps }: AuthTask,
    { observed, session }: AuthObservation,
    untilMs: number,
    logger: Logger,
    signal: AbortSignal,
  ): Promise<UserSummary | undefined> {
    const { api, clock, events, metrics, leaseRemainingMs } = this.#options;
    const memory = this.#memory(observed.cluster);
    for (const step of steps) {
      if (clock.nowMs() >= untilMs || !mayAct(leaseRemainingMs())) return undefined;
      const note = describeStep(step);
      logger.info("acting", { step: step.kind, reason: "Auth", detail: note });
      try {
        const bounded = actSignal(leaseRemainingMs(), signal);
        await takeStep(step, { api, clock, session, memory, signal: bounded });
        metrics.steps.inc({ kind: step.kind, result: "done" });
        events.record(subject, { type: "Normal", reason: "Auth", action: step.kind, note });
      } catch (error) {
        metrics.steps.inc({ kind: step.kind, result: "error" });
        if (isConflict(error) || signal.aborted) throw error;
        const text = render(withCause(`${note} has failed`, messageOf(error).slice(0, 800)));
        logger.warn("step failed", { step: step.kind, detail: text });
        const reason = "StepFailed";
        events.record(subject, { type: "Warning", reason, action: step.kind, note: text });
        return reconciling(reason, text);
      }
    }
    return undefined;
  }

  async #report(
    { subject }: AuthTask,
    summary: UserSummary | undefined,
    { secrets, users, roles }: ObservedAuth,
    signal: AbortSignal,
  ): Promise<void> {
    const user = users.find((it) => it === subject);
    const resource = user ?? roles.find((it) => it === subject);
    if (summary === undefined || resource === undefined) return;
    const secret = user && secrets.get(userSecretName(user));
    const isOwn = secret !== undefined && isControlledBy(secret, subject.metadata.uid ?? "");
    const secretName = isOwn ? secret.metadata.name : undefined;
    await reportSummary(resource, summary, secretName, this.#options, signal);
  }
}
