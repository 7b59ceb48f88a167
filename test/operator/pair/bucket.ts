/** The storage of a pair. Claims and outcomes are real objects, and the product's own code decides which side has the epoch. */

import { encodeJson } from "../../../src/backup/archive/history-record.ts";
import { claimHandover, pairTakeovers } from "../../../src/backup/archive/index.ts";
import { historyKey, newSegmentKey } from "../../../src/backup/archive/names.ts";
import { claimEpoch } from "../../../src/backup/epochs/claim.ts";
import { readEpochs } from "../../../src/backup/epochs/read.ts";
import {
  lastClaimant,
  lastClusterOf,
  type PairEpochs,
  type StoredByCluster,
  type StoredSide,
} from "../../../src/backup/graph/index.ts";
import { BackupError, type JobReport } from "../../../src/backup/index.ts";
import type { PairQuestion } from "../../../src/backup/options.ts";
import { recordChoice, verdictOf } from "../../../src/backup/switchover/verdict.ts";
import type { ListingRange, StoredObject, Voting } from "../../../src/backup/types.ts";
import type { HandoverRecord } from "../../../src/operator/etcd/index.ts";
import { Killed, MemoryDestination } from "../../backup/memory-destination.ts";
import { failure, success } from "../backup/records.ts";

export const sides = ["ns/a", "ns/b"] as const;
export type Side = (typeof sides)[number];
export const otherThan = (side: Side): Side => (side === "ns/a" ? "ns/b" : "ns/a");
export const done = { outcome: "Succeeded", message: "Done.", seconds: {} } as const;

export const killedClaimId = "killed";

const sha256 = "0".repeat(64);

export interface Data {
  /** One word for each write, so an earlier state is a prefix. */
  readonly writes: string;
  /** The state from which the cluster began. */
  readonly origin?: Archived;
}

/** The end of a cluster's stored log. A cluster has one history, which has the cluster's ID. */
export interface Archived extends StoredByCluster, Data {
  readonly side: Side;
  readonly record: HandoverRecord;
}

export class Bucket extends MemoryDestination {
  isDown = false;
  /** The credentials may read `_pairs/`, but not write there. */
  refusesClaims = false;
  /** No listing below this prefix is allowed. */
  unlistable: string | undefined;
  /** By cluster ID, the oldest first. */
  readonly histories = new Map<string, Archived>();
  /** The volume that has answered, by source and handover. */
  readonly answers = { "ns/a": new Map<string, string>(), "ns/b": new Map<string, string>() };
  /** Runs between a claimant's read and its write. */
  beforeClaim = async (): Promise<void> => {};
  /** The key of each history's last segment. */
  readonly #segments = new Map<string, string>();
  #stored = 0;
  /** Set once the writers vote, as on S3. */
  voting?: Voting;

  get restorable(): Archived[] {
    return [...this.histories.values()].filter((it) => it.isRestorable);
  }

  get claimKeys(): string[] {
    return this.keys.filter((key) => /\/turn-\d+\.json$/.test(key));
  }

  pairOf(side: Side) {
    return { destination: this, side, otherSide: otherThan(side) };
  }

  placeOf(side: Side) {
    return { destination: this, prefix: `${side}/` };
  }

  epochs(): Promise<PairEpochs> {
    return readEpochs(this.pairOf("ns/a"));
  }

  override async writeSmall(key: string, bytes: Uint8Array): Promise<void> {
    if (this.refusesClaims && key.startsWith("_pairs/"))
      throw new BackupError("DestinationFailed", "AccessDenied");
    if (key.includes("/turn-")) await this.beforeClaim();
    await super.writeSmall(key, bytes);
  }

  override list(prefix: string, range?: ListingRange): AsyncIterable<StoredObject> {
    if (this.unlistable !== undefined && prefix.startsWith(this.unlistable))
      throw new BackupError("DestinationFailed", "AccessDenied");
    return super.list(prefix, range);
  }

  /** Leaves the first vote of a claim whose Job is then gone for good. */
  async killClaim(side: Side): Promise<void> {
    const pause = async (): Promise<void> => {};
    const store = async (key: string, bytes: Uint8Array): Promise<void> => this.plant(key, bytes);
    this.voting = {
      pause,
      store: (...vote) => store(...vote).then(() => Promise.reject(new Killed())),
    };
    const request = { id: killedClaimId, bump: 0, mayFollow: () => true };
    await claimEpoch(this.pairOf(side), request, () => this.nowMs).catch((error: unknown) => {
      if (!(error instanceof Killed)) throw error;
    });
    this.voting = { pause, store };
  }

  /** A history gets its base with its second segment, unless it is the pair's first. */
  store(state: Omit<Archived, "sequence" | "isRestorable">): void {
    const { side, clusterID: id, revision } = state;
    const known = this.histories.get(id);
    const sequence = known?.sequence ?? this.histories.size + 1;
    this.histories.set(id, {
      ...state,
      sequence,
      isRestorable: known !== undefined || sequence === 1,
    });
    if (known === undefined) this.plant(historyKey(`${side}/`, id), historyRecord(id, sequence));
    const last = ++this.#stored;
    const name = { after: 0, last, endMs: last, dueMs: last, level: 0, revision };
    const key = newSegmentKey(`${side}/`, id, name);
    this.objects.delete(this.#segments.get(id) ?? "");
    this.#segments.set(id, key);
    this.plant(key, new Uint8Array());
  }

  /** One run of `newest --other-side`. A backup's key is its cluster's ID. Rejects with BackupError. */
  async lookUp(own: Side, question: PairQuestion, knowsEpochs: boolean): Promise<JobReport> {
    for (const id of this.answers[own].keys())
      await claimHandover(this.placeOf(own), id, "outcome", { says: "Voided" });
    const read = async () => {
      const epochs = knowsEpochs ? await this.epochs() : undefined;
      return {
        epochs,
        sides: [await this.#read(own, epochs), await this.#read(otherThan(own), epochs)] as const,
      };
    };
    if (question.keep) await recordChoice(this.pairOf(own), await read(), question.keep);
    const { sides: found, epochs } = await read();
    const verdict = verdictOf(found, question, this.uri);
    const seen = epochs && { lastTurn: epochs.lastNumber };
    if (verdict.kind === "Wait") return failure("OtherSideSilent");
    if (verdict.kind === "Follow") return { ...done, follows: true };
    if (verdict.kind === "Begin") return { ...done, empty: true, ...seen };
    if (verdict.newest === undefined) return failure("NoVerifiedBackup");
    const { clusterID: key, revision } = verdict.newest;
    return { ...success({ key, revision, sha256 }), ...seen };
  }

  /** One run of `newest`. */
  newest(name: Side): JobReport {
    const found = this.restorable.findLast(({ side }) => side === name);
    if (found === undefined) return { ...done, empty: true };
    return success({ key: found.clusterID, revision: found.revision, sha256 });
  }

  /** Whether a restore of the name's newest state is refused, because the other side went on from that state. */
  async hasSuccessor(name: Side): Promise<boolean> {
    const { clusterID, revision } = this.restorable.findLast(({ side }) => side === name) ?? {};
    const other = await this.#read(otherThan(name), undefined);
    if (lastClusterOf(other)?.end?.abandons !== undefined) return false;
    return this.restorable.some(
      ({ side, origin }) =>
        side !== name && origin?.clusterID === clusterID && origin?.revision === revision,
    );
  }

  async #read(name: Side, epochs: PairEpochs | undefined): Promise<StoredSide> {
    return {
      name,
      stored: [...this.histories.values()].filter((it) => it.side === name),
      takeovers: await pairTakeovers(this.placeOf(name), otherThan(name)),
      isLastClaimant: epochs !== undefined && lastClaimant(epochs) === name,
    };
  }
}

const historyRecord = (id: string, sequence: number): Uint8Array =>
  encodeJson({
    format: "quoin-archive-history/v1",
    id,
    clusterID: id,
    lineage: id,
    beginTime: new Date(sequence).toISOString(),
    cause: "First",
    intervalMs: 10_000,
    start: { index: 1, term: 1, checksum: 0 },
  });

/** What the sides share. A mistyped prefix is a bucket of its own. */
export class Surroundings {
  readonly #buckets = new Map<string, Bucket>();
  #names = 0;
  nowMs = Date.parse("2026-01-01T00:00:00Z");

  bucket(prefix = "p"): Bucket {
    const bucket = this.#buckets.get(prefix) ?? new Bucket();
    this.#buckets.set(prefix, bucket);
    bucket.nowMs = this.nowMs;
    return bucket;
  }

  /** A restore that began under a mistyped prefix still reads that bucket. */
  endOutages(): void {
    for (const bucket of this.#buckets.values()) bucket.isDown = false;
  }

  /** Eight characters. Neither side has had the first six, which name an incident. */
  uniqueName(): string {
    return `${100_000 + ++this.#names}00`;
  }
}
