/**
 * Compacts the history automatically, by age or by number of revisions. Only the leader proposes
 * compactions. Source: etcd server/etcdserver/api/v3compactor/{periodic,revision}.go.
 */
import type { Revision } from "../../core/types.ts";
import { formatMs } from "../../lib/text/duration.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import type { EtcdError } from "../../proto/index.ts";

export type CompactionPolicy =
  | { readonly mode: "off" }
  | { readonly mode: "periodic"; readonly retentionMs: number }
  | { readonly mode: "revision"; readonly revisions: number };

/** What the compactor needs of a member. */
interface Compactable {
  readonly isLeader: boolean;
  readonly isClosed?: boolean;
  readonly kv: { readonly revision: Revision };
  readonly proposals: {
    compact(at: number, physical: boolean, reply: (error: EtcdError | undefined) => void): void;
  };
}

const hourMs = 3_600_000;
/** In revision mode, etcd checks every five minutes. */
const revisionIntervalMs = 300_000;
/** Samples of a periodic compactor between two compactions. */
const samplesPerPeriod = 10;

export class Compactor {
  readonly #member: Compactable;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #policy: CompactionPolicy;
  /** Revisions sampled during the retention period, oldest first. */
  #samples: number[] = [];
  /** Revision of the last successful compaction. */
  #compacted = 0;
  #compactedMs: number;
  #compacting = false;
  #cancel: Cancel = () => undefined;

  constructor(member: Compactable, clock: Clock, logger: Logger, policy: CompactionPolicy) {
    this.#member = member;
    this.#clock = clock;
    this.#logger = logger;
    this.#policy = policy;
    this.#compactedMs = clock.nowMs();
  }

  start(): void {
    const policy = this.#policy;
    if (policy.mode === "periodic") {
      this.#sample(policy.retentionMs);
      this.#every(sampleMs(policy.retentionMs), () => {
        this.#maybeCompactAge(policy.retentionMs);
        this.#sample(policy.retentionMs);
      });
    } else if (policy.mode === "revision") {
      this.#every(revisionIntervalMs, () => this.#maybeCompactRevisions(policy.revisions));
    }
  }

  stop(): void {
    this.#cancel();
  }

  #every(ms: number, f: () => void): void {
    this.#cancel = this.#clock.after(ms, () => {
      f();
      this.#every(ms, f);
    });
  }

  /** Followers sample too, so that a new leader knows what to compact. */
  #sample(retentionMs: number): void {
    this.#samples.push(this.#member.kv.revision);
    const keep = Math.floor(retentionMs / sampleMs(retentionMs)) + 1;
    if (this.#samples.length > keep) this.#samples.shift();
  }

  /** Compacts to the oldest sample: first after one retention period, then at least hourly. */
  #maybeCompactAge(retentionMs: number): void {
    const at = this.#samples[0] ?? 0;
    const waitMs = this.#compacted === 0 ? retentionMs : Math.min(retentionMs, hourMs);
    const since = this.#clock.nowMs() - this.#compactedMs;
    if (!this.#member.isLeader || since < waitMs || at === this.#compacted) return;
    const fields = { "compact-period": formatMs(retentionMs) };
    this.#compact("periodic", at, fields, sampleMs(retentionMs));
  }

  #maybeCompactRevisions(revisions: number): void {
    const at = this.#member.kv.revision - revisions;
    if (!this.#member.isLeader || at <= 0 || at === this.#compacted) return;
    const fields = { "revision-compaction-retention": revisions };
    this.#compact("revision", at, fields, revisionIntervalMs);
  }

  /** An already compacted revision counts as success. A failure is retried at the next check. */
  #compact(mode: string, at: number, policy: object, retryMs: number): void {
    if (this.#compacting || this.#member.isClosed) return;
    this.#compacting = true;
    const fields = { revision: at, ...policy };
    this.#logger.info(`starting auto ${mode} compaction`, fields);
    const startedMs = this.#clock.nowMs();
    this.#member.proposals.compact(at, false, (error) => {
      this.#compacting = false;
      const nowMs = this.#clock.nowMs();
      if (error === undefined || error.code === "Compacted") {
        const took = formatMs(nowMs - startedMs);
        this.#logger.info(`completed auto ${mode} compaction`, { ...fields, took });
        this.#compacted = at;
        this.#compactedMs = nowMs;
        return;
      }
      this.#logger.warn(`failed auto ${mode} compaction`, {
        ...fields,
        "retry-interval": formatMs(retryMs),
        error: error.message,
      });
    });
  }
}

/** A tenth of a compaction interval, which is the retention but at most an hour. */
const sampleMs = (retentionMs: number): number => Math.min(retentionMs, hourMs) / samplesPerPeriod;
