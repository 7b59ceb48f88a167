/** Runs one reconcile of any controller, with a time limit, a namespace claim and error handling. */

import type { Clock, Logger, Random } from "../ports/index.ts";
import type { ObserveContext } from "./cluster/observe/index.ts";
import type { EtcdAdmin } from "./etcd/index.ts";
import type { OperatorMetrics } from "./metrics.ts";
import type { Platform } from "./platform.ts";
import {
  claimName,
  type EventRecorder,
  type EventText,
  isConflict,
  type KindController,
  type KubeApi,
  type KubeReader,
  type NamespaceClaims,
  orUndefined,
  type ReconcileResult,
  type Wait,
} from "./runtime/index.ts";
import { apiVersion, type Confinement, type Reason, type TlsMode } from "./types/index.ts";

/** The dependencies of every controller. */
export interface ControllerOptions {
  readonly api: KubeApi;
  /** May be stale, so no step may be decided from it. */
  readonly cache: KubeReader;
  readonly etcd: EtcdAdmin;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly events: EventRecorder<Reason>;
  readonly metrics: OperatorMetrics;
  readonly defaultImage: string;
  readonly defaultTls: TlsMode;
  /** What the authors of EtcdClusters may use. Undefined if everything is allowed. */
  readonly confinement?: Confinement | undefined;
  readonly platform: Platform;
  /** Milliseconds for which this process is certain to hold the leader lease. */
  readonly leaseRemainingMs: () => number;
  /** Tests set this to reach members at another address than the pod's. */
  readonly endpointOf?: ObserveContext["endpointOf"];
}

/** Time limit of a whole reconcile. */
const reconcileMs = 30_000;

export interface ReconcileContext
  extends Pick<ControllerOptions, "api" | "cache" | "events" | "metrics" | "logger"> {
  /**
   * The Leases that keep two installations from serving one namespace. Undefined without leader
   * election.
   */
  readonly claims: NamespaceClaims | undefined;
}

/**
 * Runs the controller's `check` from cached reads, and then a reconcile from live reads if the
 * check found work. `wait` has the API answers that checks reuse. Never rejects. `signal` ends it
 * early.
 */
export async function reconcile(
  controller: KindController,
  namespace: string,
  name: string,
  wait: Wait,
  { api, cache, claims, events, metrics, logger: parent }: ReconcileContext,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(reconcileMs)]);
  const end = metrics.reconcileSeconds.startTimer();
  const { kind } = controller.resource;
  const field = kind === "EtcdCluster" ? "cluster" : kind;
  const logger = parent.child({ [field]: `${namespace}/${name}` });
  try {
    const cached = await orUndefined(cache.get(controller.resource, namespace, name, bounded));
    const holder = await claims?.otherHolder(namespace, signal);
    if (holder !== undefined) {
      controller.forget(namespace, name);
      if (cached?.apiVersion === apiVersion) events.record(cached, servedBy(holder));
      return cached === undefined ? {} : { requeueMs: 10_000 };
    }
    const idle = cached && (await controller.check?.(cached, bounded, wait));
    if (idle !== undefined) return idle;
    // This reconcile reads live. If the next check used older remembered answers, it would disagree
    // with the result, and start a reconcile again and again.
    wait.forget();
    const object = await orUndefined(api.get(controller.resource, namespace, name, bounded));
    if (object !== undefined) return await controller.reconcile(object, logger, bounded);
    controller.forget(namespace, name);
    await controller.reconcileMissing?.(namespace, name, bounded);
    return {};
  } catch (error) {
    if (signal.aborted) return {};
    metrics.reconciles.inc({ result: "error" });
    if (isConflict(error)) {
      logger.debug("write conflict, retrying", { error });
      return { requeueMs: 200 };
    }
    logger.warn("pass failed", { error });
    return { failed: true };
  } finally {
    end();
  }
}

const servedBy = (holder: string): EventText<Reason> => ({
  type: "Warning",
  reason: "ServedByAnotherOperator",
  action: "Wait",
  note: `take this namespace out of one operator's watchNamespaces: operator ${holder} serves it (Lease ${claimName}), and a second one waits`,
});
