/**
 * Tracks leases and their expiry (etcd's server/lease/lessor.go). The leases and their keys are
 * replicated. Expiry times exist only on the primary, which is the leader's lessor.
 */

import { assert } from "../../lib/assert.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { TextMap, TextSet } from "../../lib/collections/text-map.ts";
import { type LeaseId, leaseId, noLease } from "../types.ts";
import { DeadlineQueue } from "./deadline-queue.ts";
import {
  type Checkpoint,
  type Expiring,
  type Granted,
  type LeaseError,
  type LeaseRecord,
  type LessorOptions,
  maxTtlSeconds,
  type Renewed,
  type Revoked,
  type TimeToLive,
} from "./types.ts";

/** `expired` reports a lease again after this long if it has not been revoked. */
const retryMs = 3000;
/** The revocation rate limit. A promotion spreads expiries to three quarters of this rate. */
const revokesPerSecond = 1000;
const secondMs = 1000;
const maxInt63 = (1n << 63n) - 1n;

interface LeaseState {
  readonly id: LeaseId;
  /** Seconds, as granted. */
  readonly ttl: number;
  /** Seconds left at the last checkpoint; 0 when there was none since the last renewal. */
  remainingTtl: number;
  /** Checkpoints that `dueCheckpoints` returned and that are not applied yet. */
  pendingCheckpoints: number;
  /** Infinity unless this lessor is primary. */
  expiresAtMs: number;
  /** Attached keys, latin1. */
  readonly keys: TextSet;
  /** After `beginRevoke`. `keys` then also has the keys that are deleted already. */
  isRevoking: boolean;
}

/**
 * Starts empty and not primary. The caller passes the time in. Satisfies core/mvcc's LeaseTable.
 */
export class Lessor {
  /** A later grant with a shorter TTL gets this one. */
  minTtlSeconds: number;
  readonly #options: LessorOptions;
  readonly #leases = new Map<LeaseId, LeaseState>();
  readonly #leaseOfKey = new TextMap<LeaseState>();
  readonly #expiries = new DeadlineQueue<LeaseState>();
  readonly #checkpoints = new DeadlineQueue<LeaseState>();
  #primary = false;
  #attachedKeyBytes = 0;

  constructor(options: LessorOptions) {
    this.#options = options;
    this.minTtlSeconds = options.minTtlSeconds;
  }

  get primary(): boolean {
    return this.#primary;
  }

  get count(): number {
    return this.#leases.size;
  }

  /** A free positive id for a grant that asks the server to choose; call before proposing. */
  chooseId(): LeaseId {
    for (;;) {
      const id = leaseId(this.#options.random() & maxInt63);
      if (id !== noLease && !this.#leases.has(id)) return id;
    }
  }

  /** Errors: ErrLeaseNotFound (id 0), ErrLeaseTTLTooLarge, ErrLeaseExist. */
  grant(id: LeaseId, ttlSeconds: number, nowMs: number): Granted | LeaseError {
    if (id === noLease) return { kind: "error", code: "ErrLeaseNotFound" };
    if (ttlSeconds > maxTtlSeconds) return { kind: "error", code: "ErrLeaseTTLTooLarge" };
    if (this.#leases.has(id)) return { kind: "error", code: "ErrLeaseExist" };
    const lease = this.#add({ id, ttl: ttlSeconds, remainingTtl: 0 });
    if (this.#primary) {
      this.#refresh(lease, 0, nowMs);
      this.#scheduleCheckpoint(lease, nowMs);
    }
    return { kind: "granted", lease: recordOf(lease) };
  }

  /**
   * Forgets the lease and returns its keys, still attached in the table until they are deleted.
   * Errors: ErrLeaseNotFound.
   */
  revoke(id: LeaseId): Revoked | LeaseError {
    const lease = this.#leases.get(id);
    if (lease === undefined) return { kind: "error", code: "ErrLeaseNotFound" };
    this.#leases.delete(id);
    this.#expiries.delete(lease);
    this.#checkpoints.delete(lease);
    return { kind: "revoked", keys: lease.isRevoking ? [] : [...lease.keys].sort() };
  }

  /**
   * Begins the revocation of a lease with many keys. Delete them all, and then call `revoke`. Until
   * then the lease lists all of them, so that readers and permission checks see the state before.
   */
  beginRevoke(id: LeaseId): Iterable<string> {
    const lease = this.#leases.get(id);
    if (lease === undefined) return [];
    lease.isRevoking = true;
    return lease.keys;
  }

  /** Errors: ErrNotPrimary, ErrLeaseNotFound. */
  renew(id: LeaseId, nowMs: number): Renewed | Expiring | LeaseError {
    if (!this.#primary) return { kind: "error", code: "ErrNotPrimary" };
    const lease = this.#leases.get(id);
    if (lease === undefined) return { kind: "error", code: "ErrLeaseNotFound" };
    if (lease.expiresAtMs <= nowMs) return { kind: "expiring" };
    this.#expireAt(lease, nowMs + lease.ttl * secondMs);
    return { kind: "renewed", ttl: lease.ttl, clearCheckpoint: hasCheckpoint(lease) };
  }

  timeToLive(id: LeaseId, withKeys: boolean, nowMs: number): TimeToLive {
    const lease = this.#leases.get(id);
    if (lease === undefined) return { ttl: -1, grantedTtl: 0, keys: [] };
    const left = Math.trunc((lease.expiresAtMs - nowMs) / secondMs);
    return {
      ttl: Number.isFinite(left) ? left : remaining(lease),
      grantedTtl: lease.ttl,
      keys: withKeys ? [...lease.keys].sort().map(fromLatin1) : [],
    };
  }

  /** All ids, soonest to expire first. */
  leases(): LeaseId[] {
    return this.#byExpiry().map((lease) => lease.id);
  }

  /** Every lease as persisted, for a snapshot. */
  records(): LeaseRecord[] {
    return [...this.#leases.values()].map(recordOf);
  }

  /** Applies a LeaseCheckpointRequest's entry; returns the record to persist, if the lease exists. */
  checkpoint(id: LeaseId, remainingTtl: number, nowMs: number): LeaseRecord | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    lease.remainingTtl = remainingTtl;
    if (remainingTtl > 0 && lease.pendingCheckpoints > 0) lease.pendingCheckpoints--;
    if (this.#primary) this.#scheduleCheckpoint(lease, nowMs);
    return recordOf(lease);
  }

  /** Checkpoints that are due, at most `limit`, for the primary to propose. */
  dueCheckpoints(nowMs: number, limit: number): Checkpoint[] {
    const due: Checkpoint[] = [];
    while (due.length < limit) {
      const lease = this.#checkpoints.due(nowMs);
      if (lease === undefined) break;
      this.#checkpoints.delete(lease);
      if (lease.expiresAtMs <= nowMs) continue;
      const remainingTtl = Math.ceil((lease.expiresAtMs - nowMs) / secondMs);
      if (remainingTtl >= lease.ttl) continue;
      lease.pendingCheckpoints++;
      due.push({ id: lease.id, remainingTtl });
    }
    return due;
  }

  /**
   * Becomes primary. Every lease gets its granted or checkpointed TTL plus `extendMs`, from now.
   */
  promote(extendMs: number, nowMs: number): void {
    this.#primary = true;
    for (const lease of this.#leases.values()) {
      this.#refresh(lease, extendMs, nowMs);
      this.#scheduleCheckpoint(lease, nowMs);
    }
    if (this.#leases.size >= revokesPerSecond) this.#spread(extendMs, nowMs);
  }

  /** Stops being primary. Leases no longer expire here. */
  demote(): void {
    this.#primary = false;
    for (const lease of this.#leases.values()) {
      lease.expiresAtMs = Number.POSITIVE_INFINITY;
      lease.pendingCheckpoints = 0;
    }
    this.#expiries.clear();
    this.#checkpoints.clear();
  }

  /** Up to `limit` expired leases. Each is reported again later until it is revoked. */
  expired(nowMs: number, limit: number): LeaseId[] {
    const ids: LeaseId[] = [];
    while (ids.length < limit) {
      const lease = this.#expiries.due(nowMs);
      if (lease === undefined) break;
      this.#expiries.set(lease, nowMs + retryMs);
      if (lease.expiresAtMs <= nowMs) ids.push(lease.id);
    }
    return ids;
  }

  /** When `expired` may next have something; undefined if never. */
  nextExpiryMs(): number | undefined {
    return this.#expiries.nextMs;
  }

  /** Forgets everything, before a restore. */
  reset(): void {
    this.demote();
    this.#leases.clear();
    this.#leaseOfKey.clear();
    this.#attachedKeyBytes = 0;
  }

  /** Adds a persisted lease. Restore leases before keys, which attach only to existing leases. */
  restoreLease(record: LeaseRecord): void {
    this.#add(record);
  }

  /** Attached keys as latin1 strings; none when there is no such lease. */
  attached(id: LeaseId): Iterable<string> {
    return this.#leases.get(id)?.keys ?? [];
  }

  /** The number of keys that have a lease. */
  get attachedCount(): number {
    return this.#leaseOfKey.size;
  }

  /** The length of those keys together. */
  get attachedKeyBytes(): number {
    return this.#attachedKeyBytes;
  }

  /** The number of attached keys. */
  keyCount(id: LeaseId): number {
    return this.#leases.get(id)?.keys.size ?? 0;
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id);
  }

  leaseOf(key: string): LeaseId {
    return this.#leaseOfKey.size === 0 ? noLease : (this.#leaseOfKey.get(key)?.id ?? noLease);
  }

  attach(id: LeaseId, key: string): void {
    const old = this.#leaseOfKey.get(key);
    if (old !== undefined) {
      if (!old.isRevoking) old.keys.delete(key);
      this.#leaseOfKey.delete(key);
      this.#attachedKeyBytes -= key.length;
    }
    if (id === noLease) return;
    const lease = this.#leases.get(id);
    assert(lease !== undefined, "attach to a lease that does not exist");
    lease.keys.add(key);
    this.#leaseOfKey.set(key, lease);
    this.#attachedKeyBytes += key.length;
  }

  #add(record: LeaseRecord): LeaseState {
    const lease: LeaseState = {
      id: record.id,
      ttl: Math.max(record.ttl, this.minTtlSeconds),
      remainingTtl: record.remainingTtl,
      pendingCheckpoints: 0,
      expiresAtMs: Number.POSITIVE_INFINITY,
      keys: new TextSet(),
      isRevoking: false,
    };
    this.#leases.set(lease.id, lease);
    return lease;
  }

  #refresh(lease: LeaseState, extendMs: number, nowMs: number): void {
    this.#expireAt(lease, nowMs + extendMs + remaining(lease) * secondMs);
  }

  #expireAt(lease: LeaseState, atMs: number): void {
    lease.expiresAtMs = atMs;
    this.#expiries.set(lease, atMs);
  }

  #scheduleCheckpoint(lease: LeaseState, nowMs: number): void {
    const interval = this.#options.checkpointIntervalSeconds ?? 0;
    if (interval === 0 || remaining(lease) <= interval) return;
    this.#checkpoints.set(lease, nowMs + interval * secondMs);
  }

  #byExpiry(): LeaseState[] {
    return [...this.#leases.values()].sort((a, b) => {
      if (a.expiresAtMs !== b.expiresAtMs) return a.expiresAtMs - b.expiresAtMs;
      return a.id < b.id ? -1 : 1;
    });
  }

  /**
   * After a promotion many leases may expire in the same second. Delays those that exceed the
   * revocation rate.
   */
  #spread(extendMs: number, nowMs: number): void {
    const perSecond = (3 * revokesPerSecond) / 4;
    let secondStart = Number.NEGATIVE_INFINITY;
    let secondEnd = Number.NEGATIVE_INFINITY;
    let expires = 0;
    for (const lease of this.#byExpiry()) {
      const left = lease.expiresAtMs - nowMs;
      if (left > secondEnd) {
        secondStart = left;
        secondEnd = left + secondMs;
        expires = 1;
        continue;
      }
      expires++;
      if (expires <= perSecond) continue;
      const delay = secondMs * (expires / perSecond) - (left - secondStart);
      secondEnd = secondStart + delay;
      this.#refresh(lease, delay + extendMs, nowMs);
      this.#scheduleCheckpoint(lease, nowMs);
    }
  }
}

/** The checkpointed TTL if there is one, otherwise the granted TTL. */
const remaining = (lease: LeaseState): number =>
  lease.remainingTtl > 0 ? lease.remainingTtl : lease.ttl;

const hasCheckpoint = (lease: LeaseState): boolean =>
  lease.remainingTtl > 0 || lease.pendingCheckpoints > 0;

const recordOf = (lease: LeaseState): LeaseRecord => ({
  id: lease.id,
  ttl: lease.ttl,
  remainingTtl: lease.remainingTtl,
});
