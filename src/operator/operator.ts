/**
 * Assembles the operator: informers fill a queue, workers run reconciles, health checks watch both.
 *
 * A namespace claim is a Lease that keeps two installations from serving one namespace. See
 * src/operator/runtime/DESIGN.md#namespace-claims.
 */

import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { assert } from "../lib/assert.ts";
import { stackOf } from "../lib/caught.ts";
import { type Clock, type Logger, pause, type Random } from "../ports/index.ts";
import { AuthController } from "./auth/controller.ts";
import { BackupController, BackupScheduleController } from "./backup/controller.ts";
import { ClusterController } from "./cluster/controller.ts";
import type { ObserveContext } from "./cluster/observe/index.ts";
import { VolumeController } from "./cluster/volume-controller.ts";
import { checkNamespaces, ownResources } from "./definitions/check.ts";
import { DefinitionGate } from "./definitions/gate.ts";
import { WaitingStatus } from "./definitions/status.ts";
import type { AuthAdmin, EtcdAdmin } from "./etcd/index.ts";
import { createMetrics } from "./metrics.ts";
import type { OperatorOptions } from "./options.ts";
import { Platform } from "./platform.ts";
import { type ReconcileContext, reconcile } from "./reconcile.ts";
import { RestoreController } from "./restore/controller.ts";
import {
  Election,
  EventRecorder,
  Informer,
  type KindController,
  type KubeApi,
  KubeCache,
  NamespaceClaims,
  type ReconcileResult,
  type Resource,
  serveHealth,
  serveMetrics,
  Wait,
  WorkQueue,
} from "./runtime/index.ts";
import {
  apiGroup,
  fieldManager,
  type KubeObject,
  labelManagedBy,
  resources,
} from "./types/index.ts";

interface OperatorDeps {
  readonly api: KubeApi;
  readonly etcd: EtcdAdmin;
  /** Without it the operator manages no users, roles or authentication. */
  readonly auth?: AuthAdmin;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Tests set this to reach members at another address than the pod's. */
  readonly endpointOf?: ObserveContext["endpointOf"];
}

/** A watch without an answer for this long is dead. The server ends each one within a minute. */
const silentMsMax = 300_000;
/** A reconcile that lasts this long hangs, since its time limit is 30 s. */
const reconcileMsMax = 120_000;

interface Watch {
  readonly resource: Resource;
  readonly namespace: string | undefined;
  readonly informer: Informer<KubeObject>;
}

export class Operator {
  readonly #options: OperatorOptions;
  readonly #deps: OperatorDeps;
  readonly #queue: WorkQueue;
  readonly #informers: readonly Watch[];
  readonly #context: ReconcileContext & { readonly cache: KubeCache; readonly random: Random };
  readonly #gate: DefinitionGate;
  readonly #waitingStatus: WaitingStatus;
  readonly #election: Election | undefined;
  /** Keyed by the first part of a queue key. */
  readonly #controllers: ReadonlyMap<string, KindController>;
  readonly #metrics;
  /** Start times of the running reconciles, by queue key. */
  readonly #reconciling = new Map<string, number>();
  /**
   * For each queue key, the API answers that its checks reuse until the object changes
   * (src/operator/runtime/DESIGN.md#waits). A key has an entry only while a further reconcile is
   * planned.
   */
  readonly #waits = new Map<string, Wait>();
  #isLeading = false;

  constructor(options: OperatorOptions, deps: OperatorDeps) {
    this.#options = options;
    this.#deps = deps;
    const { api, etcd, clock, random, logger } = deps;
    this.#queue = new WorkQueue({ clock, priorityOf: (key) => this.#priorityOf(key) });
    this.#metrics = createMetrics(
      () => this.#queue.depth,
      () => this.#silentSeconds(),
      () => clock.wallMs(),
      {
        state: () => this.#gate.state,
        clusters: () => this.#cachedObjects(resources.etcdClusters),
      },
    );
    this.#gate = new DefinitionGate({
      ...deps,
      namespaces: checkNamespaces(options),
      onOpen: () => this.#relistOwnResources(),
    });
    if (options.leaderElect) {
      this.#election = new Election({
        api,
        clock,
        logger,
        namespace: options.leaderElectionNamespace,
        name: options.leaderElectionName,
        identity: options.identity,
      });
    }
    const cache = new KubeCache(this.#gate.api, (resource, namespace) =>
      this.#informerOf(resource, namespace),
    );
    const shared = {
      api: this.#gate.api,
      cache,
      etcd,
      clock,
      random,
      logger,
      events: new EventRecorder(api, clock, logger, options.identity),
      metrics: this.#metrics,
      defaultImage: options.serverImage,
      defaultTls: options.defaultTls,
      confinement: options.confinement,
      platform: new Platform(options, api),
      leaseRemainingMs: () => this.#election?.remainingMs() ?? Number.POSITIVE_INFINITY,
      ...(deps.endpointOf ? { endpointOf: deps.endpointOf } : {}),
    };
    const installation = `${options.leaderElectionNamespace}/${options.leaderElectionName}`;
    const foreign = this.#metrics.foreignNamespaces;
    const claims = this.#election && new NamespaceClaims({ ...deps, installation, foreign });
    this.#context = { ...shared, claims };
    this.#waitingStatus = new WaitingStatus({
      ...shared,
      api,
      claims,
      gate: this.#gate,
      cached: (resource) => this.#cachedObjects(resource),
    });
    const controllers: readonly KindController[] = [
      new ClusterController(shared),
      new RestoreController(shared),
      new BackupController(shared),
      new BackupScheduleController(shared),
      new VolumeController(shared, () => this.#cachedObjects(resources.volumes)),
      ...(deps.auth ? [new AuthController(shared, deps.auth)] : []),
    ];
    this.#controllers = new Map(controllers.map((it) => [it.queueName ?? it.resource.plural, it]));
    const watched = new Set(controllers.flatMap((it) => [it.resource, ...it.children]));
    const namespaces = options.watchNamespaces.length > 0 ? options.watchNamespaces : [undefined];
    this.#informers = namespaces.flatMap((namespace) =>
      [...watched].map((resource) => this.#informer(resource, namespace)),
    );
  }

  /**
   * Runs until `signal` is aborted ("stopped") or the leader lease is lost ("lost"). After "lost"
   * the process must exit, because its requests may still be in flight. Rejects if a listen address
   * is in use.
   */
  async run(signal: AbortSignal): Promise<"stopped" | "lost"> {
    const { healthProbeBindAddress, metricsBindAddress } = this.#options;
    await using _health = await serveHealth(
      healthProbeBindAddress,
      () => this.#healthProblems(),
      () => this.#notReady(),
    );
    await using _metrics = await serveMetrics(metricsBindAddress, this.#metrics.registry);
    const stop = new AbortController();
    const ended = AbortSignal.any([signal, stop.signal]);
    // This comes first, so that the informers need no second list if it passes.
    await this.#gate.check(ended);
    const watches = this.#informers.map(({ informer }) => informer.run(ended));
    const checks = this.#gate.run(ended);
    try {
      await this.#election?.acquire(signal);
      if (signal.aborted) return "stopped";
      this.#metrics.leader.set(1);
      this.#isLeading = true;
      const workers = Array.from({ length: this.#options.workers }, () => this.#work(ended));
      const maintenance = this.#maintain(ended);
      const waitingStatus = this.#waitingStatus.run(ended);
      const outcome = await this.#lead(signal);
      // Running reconciles end at their next request; the lease is released only after them.
      stop.abort();
      this.#queue.close();
      await Promise.all([...workers, maintenance, waitingStatus]);
      if (outcome === "stopped") await this.#election?.release();
      return outcome;
    } finally {
      stop.abort();
      this.#queue.close();
      await Promise.all([...watches, checks]);
      this.#deps.etcd.close();
      this.#deps.api.close();
    }
  }

  async #lead(signal: AbortSignal): Promise<"stopped" | "lost"> {
    if (this.#election !== undefined) return this.#election.hold(signal);
    await new Promise<void>((resolve) => {
      if (signal.aborted) resolve();
      signal.addEventListener("abort", () => resolve(), { once: true });
    });
    return "stopped";
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (;;) {
      // A check may need no I/O at all. Thousands in a row must not hold up the renewal of the Lease.
      await setImmediate();
      const key = await this.#queue.take();
      await this.#gate.untilOpen(signal);
      if (key === undefined || signal.aborted) return;
      const { controller, namespace, name } = this.#parse(key);
      const wait = this.#waits.getOrInsertComputed(key, () => new Wait(this.#context, "earlier"));
      this.#reconciling.set(key, this.#deps.clock.nowMs());
      try {
        const result = await reconcile(controller, namespace, name, wait, this.#context, signal);
        if (result.failed && this.#isOutOfSight(controller.resource, namespace, name))
          controller.forget(namespace, name);
        this.#requeue(key, wait, result);
      } catch (error) {
        // A bug in one object's reconcile must not end the operator for all others.
        this.#deps.logger.error("unexpected error in a reconcile", {
          key,
          error,
          stack: stackOf(error),
        });
        this.#queue.retry(key);
      } finally {
        this.#reconciling.delete(key);
        this.#queue.done(key);
      }
    }
  }

  /**
   * Whether the object is deleted or may no longer be watched. A deleted namespace takes its Role
   * with it, so a reconcile then gets a 403 and never learns that the object is gone.
   */
  #isOutOfSight(resource: Resource, namespace: string, name: string): boolean {
    const informer = this.#informerOf(resource, namespace);
    if (!informer?.synced) return false;
    return informer.forbidden || informer.get(namespace, name) === undefined;
  }

  #parse(key: string): { controller: KindController; namespace: string; name: string } {
    const [kind = "", namespace = "", name = ""] = key.split("/");
    const controller = this.#controllers.get(kind);
    assert(controller !== undefined, "a key of a kind that is served");
    return { controller, namespace, name };
  }

  #requeue(key: string, wait: Wait, { failed, requeueMs, staleMsMax }: ReconcileResult): void {
    const pauseMs = failed ? this.#queue.retry(key) : requeueMs;
    if (!failed) this.#queue.forget(key);
    if (requeueMs !== undefined) this.#queue.addAfter(key, requeueMs);
    // A watch event has ended the wait during the reconcile.
    if (this.#waits.get(key) !== wait) return;
    if (pauseMs === undefined) this.#waits.delete(key);
    else if (pauseMs === 0) this.#waits.set(key, new Wait(this.#context, "now"));
    else wait.pause(pauseMs, staleMsMax);
  }

  /**
   * A recent change counts more than urgency. An incident is urgent, but may wait days for its
   * user, and must not hold up other objects for that long.
   */
  #priorityOf(key: string): number {
    const { controller, namespace, name } = this.#parse(key);
    const object = this.#informerOf(controller.resource, namespace)?.get(namespace, name);
    const isUrgent = object !== undefined && controller.isUrgent?.(object);
    return (this.#waits.get(key)?.isRecent ? 2 : 0) + (isUrgent ? 1 : 0);
  }

  #informerOf(resource: Resource, namespace: string | undefined): Informer<KubeObject> | undefined {
    return this.#informers.find(
      (watch) => watch.resource === resource && (watch.namespace ?? namespace) === namespace,
    )?.informer;
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const { claims, logger } = this.#context;
    while (!signal.aborted) {
      // Claim each listed namespace even while it is empty, so that two operators do not race for
      // its first cluster.
      for (const namespace of this.#options.watchNamespaces) {
        await claims
          ?.otherHolder(namespace, signal)
          .catch((error) => logger.debug("claim failed", { namespace, error }));
      }
      await pause(this.#deps.clock, 30_000, signal);
      claims?.tidy();
      this.#deps.etcd.tidy();
    }
  }

  #informer(resource: Resource, namespace: string | undefined): Watch {
    const { api, clock, random, logger } = this.#deps;
    // Objects that users create do not have the operator's label. Their children do.
    const isCustomResource = resource.group === apiGroup;
    const informer = new Informer<KubeObject>({
      api,
      resource,
      namespace,
      clock,
      random,
      logger,
      ...(isCustomResource ? {} : { labelSelector: `${labelManagedBy}=${fieldManager}` }),
      onChange: (now, before) => this.#changed(resource, now, before),
      onRestart: (reason) => this.#metrics.watchRestarts.inc({ resource: resource.plural, reason }),
      ...(isCustomResource ? { onPermitted: () => this.#reconcileAll(namespace) } : {}),
    });
    return { resource, namespace, informer };
  }

  /**
   * Runs when a watch is permitted again after a 403, to bring back the metrics that were dropped
   * meanwhile. Nothing else would reconcile a backup that has ended.
   */
  #reconcileAll(namespace: string | undefined): void {
    for (const [kind, { resource }] of this.#controllers) {
      for (const { metadata } of this.#informerOf(resource, namespace)?.values() ?? [])
        this.#queue.add(`${kind}/${metadata.namespace}/${metadata.name}`);
    }
  }

  /** What was cached under an older CRD lacks the fields that it hid. */
  #relistOwnResources(): void {
    for (const { resource, informer } of this.#informers)
      if (ownResources.includes(resource)) informer.relist();
  }

  /** The cached objects of a kind. */
  #cachedObjects(resource: Resource): readonly KubeObject[] {
    const informers = this.#informers.filter((it) => it.resource === resource);
    return informers.flatMap(({ informer }) => [...informer.values()]);
  }

  #changed(resource: Resource, now: KubeObject | undefined, before: KubeObject | undefined): void {
    const object = now ?? before;
    if (object === undefined) return;
    const { namespace, name } = object.metadata;
    // A change makes the object's checks drop their reused answers, with two exceptions. An
    // informer's first list is not a change. A change from before this process became leader was
    // handled by the former leader.
    const endsWaits = this.#isLeading && this.#informerOf(resource, namespace)?.synced;
    for (const [kind, controller] of this.#controllers) {
      const own = controller.resource === resource;
      // The operator's own status writes must not trigger another reconcile.
      const isDue =
        own && (isUserChange(now, before) || controller.wakes?.(object, before ?? object));
      const ownNames = isDue ? [name] : [];
      const names = own ? ownNames : controller.concerns(object, now && before);
      for (const target of names.filter(Boolean)) {
        const key = `${kind}/${namespace}/${target}`;
        if (endsWaits) this.#waits.set(key, new Wait(this.#context, "now"));
        this.#queue.add(key);
      }
    }
  }

  /**
   * The watches in namespaces that the operator may read. Only these count for health, since a
   * restart does not fix missing permissions.
   */
  #permitted(): readonly Watch[] {
    const required = this.#required();
    const forbiddenNamespaces = new Set(
      required.filter((it) => it.informer.forbidden).map((it) => it.namespace),
    );
    return required.filter(({ namespace }) => !forbiddenNamespaces.has(namespace));
  }

  /** Without a watch of an optional kind, the cache reads from the API server. */
  #required(): readonly Watch[] {
    return this.#informers.filter(({ resource }) => resource.optional !== true);
  }

  /** By resource: the longest time for which one of its watches has had no answer. */
  #silentSeconds(watches = this.#required()): Map<string, number> {
    const worst = new Map<string, number>();
    for (const { resource, informer } of watches) {
      const seconds = informer.silentMs() / 1000;
      worst.set(resource.plural, Math.max(seconds, worst.get(resource.plural) ?? 0));
    }
    return worst;
  }

  /** Problems that a restart fixes: dead watches and hanging reconciles. */
  #healthProblems(): string[] {
    const problems: string[] = [];
    for (const [resource, seconds] of this.#silentSeconds(this.#permitted())) {
      if (seconds * 1000 > silentMsMax) {
        problems.push(`watch of ${resource} has received nothing for ${Math.round(seconds)} s`);
      }
    }
    const nowMs = this.#deps.clock.nowMs();
    for (const [key, since] of this.#reconciling) {
      if (nowMs - since > reconcileMsMax) problems.push(`the reconcile of ${key} hangs`);
    }
    return problems;
  }

  #notReady(): string[] {
    const permitted = this.#permitted();
    if (permitted.length === 0)
      return ["rights are missing in every watched namespace: see the log"];
    const waiting = permitted.filter(({ informer }) => !informer.synced);
    return [
      ...this.#healthProblems(),
      // A closed gate shows in the metric and in each status. A check without a verdict does not.
      ...(this.#gate.state.kind === "Unchecked" ? ["the CRDs are not checked: see the log"] : []),
      ...waiting.map((it) => `no list of ${it.resource.plural} yet`),
    ];
  }
}

/**
 * Whether the object was created or deleted, or its spec or annotations changed. For a kind without
 * generations, every change counts.
 */
const isUserChange = (now: KubeObject | undefined, before: KubeObject | undefined): boolean =>
  now === undefined ||
  before === undefined ||
  now.metadata.generation === undefined ||
  now.metadata.generation !== before.metadata.generation ||
  !isDeepStrictEqual(now.metadata.annotations, before.metadata.annotations) ||
  now.metadata.deletionTimestamp !== before.metadata.deletionTimestamp;
