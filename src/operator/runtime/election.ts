/**
 * Leader election on a Lease, as in client-go. It does not stop a former leader from writing, so
 * callers check `remainingMs` before they act. See src/operator/runtime/DESIGN.md#leader-election.
 */
import { type Clock, type Logger, pause } from "../../ports/index.ts";
import type { KubeApi } from "./kube-api.ts";
import { isConflict, isNotFound } from "./kube-error.ts";
import { heldSpec, type Lease, LeaseExpiry } from "./lease.ts";
import { builtIn } from "./resource.ts";

interface ElectionOptions {
  readonly api: KubeApi;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly namespace: string;
  readonly name: string;
  /** Unique per process. */
  readonly identity: string;
  /** A lease expires if it is not renewed for this long. Default 15 s. */
  readonly leaseMs?: number;
  /** A leader that cannot renew for this long gives up; default 10 s. */
  readonly renewDeadlineMs?: number;
  readonly retryMs?: number;
}

export class Election {
  readonly #options: ElectionOptions;
  readonly #leaseMs: number;
  readonly #renewDeadlineMs: number;
  readonly #retryMs: number;
  readonly #expiry: LeaseExpiry;
  /** When the request of our last successful renewal was sent. */
  #renewedMs = Number.NEGATIVE_INFINITY;
  #leading = false;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#leaseMs = options.leaseMs ?? 15_000;
    this.#expiry = new LeaseExpiry(this.#leaseMs);
    this.#renewDeadlineMs = options.renewDeadlineMs ?? 10_000;
    this.#retryMs = options.retryMs ?? 2_000;
  }

  /** How long this process is certain to hold the lease. Negative if it may have lost it. */
  remainingMs(): number {
    if (!this.#leading) return -1;
    return this.#renewedMs + this.#renewDeadlineMs - this.#options.clock.nowMs();
  }

  /** Resolves when this process leads, or when the signal is aborted. */
  async acquire(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (await this.#attempt(signal)) {
        this.#leading = true;
        this.#options.logger.info("became leader", { identity: this.#options.identity });
        return;
      }
      await pause(this.#options.clock, this.#retryMs, signal);
    }
  }

  /** Renews until the lease is lost ("lost") or the signal is aborted ("stopped"). */
  async hold(signal: AbortSignal): Promise<"lost" | "stopped"> {
    while (!signal.aborted) {
      await pause(this.#options.clock, this.#retryMs, signal);
      if (signal.aborted) break;
      await this.#attempt(signal);
      if (this.remainingMs() < 0) {
        this.#leading = false;
        this.#options.logger.error("lost the leader lease", { identity: this.#options.identity });
        return "lost";
      }
    }
    return "stopped";
  }

  /** Releases the lease, so that the next leader need not wait. Best effort. */
  async release(): Promise<void> {
    if (!this.#leading) return;
    this.#leading = false;
    const { api, namespace, name, identity } = this.#options;
    try {
      const lease = await api.get<Lease>(builtIn.leases, namespace, name);
      if (lease.spec?.holderIdentity !== identity) return;
      await api.replace(builtIn.leases, {
        ...lease,
        spec: { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1 },
      });
    } catch (error) {
      this.#options.logger.warn("could not release the leader lease", { error });
    }
  }

  /** Tries once to take or renew the lease. Returns true on success. */
  async #attempt(signal: AbortSignal): Promise<boolean> {
    const sentMs = this.#options.clock.nowMs();
    try {
      // A renewal that hangs must not outlive the deadline.
      const bounded = AbortSignal.any([signal, AbortSignal.timeout(this.#renewDeadlineMs / 2)]);
      const taken = await this.#takeOrRenew(bounded);
      if (taken) this.#renewedMs = sentMs;
      return taken;
    } catch (error) {
      if (signal.aborted || isConflict(error)) return false;
      this.#options.logger.warn("leader lease request failed", { error });
      return false;
    }
  }

  async #takeOrRenew(signal: AbortSignal): Promise<boolean> {
    const { api, clock, namespace, name, identity } = this.#options;
    const lease = await this.#read(signal);
    const spec = heldSpec(lease?.spec, identity, this.#leaseMs, clock.wallMs());
    if (lease === undefined) {
      const { apiVersion, kind } = builtIn.leases;
      const metadata = { name, namespace };
      await api.create(builtIn.leases, { apiVersion, kind, metadata, spec }, signal);
      return true;
    }
    const holder = lease.spec?.holderIdentity ?? "";
    if (holder !== identity && this.#leading) {
      // Another process holds the lease. Stop acting now, without waiting for the deadline.
      this.#renewedMs = Number.NEGATIVE_INFINITY;
      return false;
    }
    if (holder !== identity && holder !== "" && !this.#expiry.isExpired(lease, clock.nowMs()))
      return false;
    await api.replace(builtIn.leases, { ...lease, spec }, signal);
    return true;
  }

  async #read(signal: AbortSignal): Promise<Lease | undefined> {
    try {
      const { api, namespace, name } = this.#options;
      return await api.get<Lease>(builtIn.leases, namespace, name, signal);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }
}
