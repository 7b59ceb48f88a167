/** The storage of a pair, and the look-up that reads it. The product's own code decides whose turn it is. */

import type { HandoverNote } from "../../../src/backup/archive/index.ts";
import {
  holdersAmong,
  lastClusterOf,
  newestAmong,
  type StoredByCluster,
  type StoredSide,
} from "../../../src/backup/graph/turns.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import type { HandoverRecord } from "../../../src/operator/etcd/index.ts";
import { failure, success } from "../backup-records.ts";

export const sides = ["ns/a", "ns/b"] as const;
export type Side = (typeof sides)[number];
export const otherThan = (side: Side): Side => (side === "ns/a" ? "ns/b" : "ns/a");
export const done = { outcome: "Succeeded", message: "Done.", seconds: {} } as const;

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

export class Bucket {
  isDown = false;
  /** By cluster ID, the oldest first. */
  readonly histories = new Map<string, Archived>();
  /** The volume that has answered, by source and handover. */
  readonly answers = { "ns/a": new Map<string, string>(), "ns/b": new Map<string, string>() };
  readonly outcomes = {
    "ns/a": new Map<string, HandoverNote>(),
    "ns/b": new Map<string, HandoverNote>(),
  };
  #names = 0;

  /** Eight characters that neither side has had. */
  uniqueName(): string {
    return String(10_000_000 + ++this.#names);
  }

  get restorable(): Archived[] {
    return [...this.histories.values()].filter((it) => it.isRestorable);
  }

  get nextTurn(): number {
    return sides.reduce((sum, side) => sum + this.outcomes[side].size, 1);
  }

  /** A conditional write. Returns the outcome that has won. */
  claim(side: Side, id: string, note: HandoverNote): HandoverNote {
    const first = this.outcomes[side].get(id) ?? note;
    this.outcomes[side].set(id, first);
    return first;
  }

  /** One run of `newest --other-side`. A backup's key is its cluster's ID. */
  lookUp(own: Side, flags: readonly string[]): JobReport {
    if (this.isDown) return failure("DestinationUnreachable");
    const other = otherThan(own);
    for (const id of this.answers[own].keys()) this.claim(own, id, { says: "Voided" });
    const keepsOwn = flags.includes("--keep=own");
    if (keepsOwn && this.#holders.includes(other) && !this.#canFollow(other)) this.#abandon(other);
    if (flags.includes("--keep=other") && this.#holders.length > 1) this.#abandon(own);
    const [holder, rival] = this.#holders;
    if (rival !== undefined) return failure("SidesDiverged");
    if (this.#canFollow(other)) return { ...done, follows: true };
    if (holder === undefined && (keepsOwn || flags.includes("--may-begin")))
      return { ...done, empty: true };
    if (holder !== own) return failure("OtherSideSilent");
    const newest = newestAmong(this.#sides, own);
    if (newest === undefined) return failure("NoVerifiedBackup");
    const last = lastClusterOf(this.#read(own));
    const lacksBase = newest.end && last && !last.end && last.revision > newest.revision;
    if (lacksBase && !keepsOwn) return failure("ArtifactMissing");
    return success({ key: newest.clusterID, revision: newest.revision });
  }

  #read(name: Side): StoredSide {
    return {
      name,
      stored: [...this.histories.values()].filter((it) => it.side === name),
      takeovers: [...this.outcomes[name].values()].filter((it) => it.says === "Taken"),
    };
  }

  get #sides(): StoredSide[] {
    return sides.map((it) => this.#read(it));
  }

  get #holders(): string[] {
    return holdersAmong(this.#sides);
  }

  #canFollow(other: Side): boolean {
    const newest = newestAmong(this.#sides, other);
    return String(this.#holders) === other && newest?.side === other && newest.end === undefined;
  }

  #abandon(loser: Side): void {
    const last = lastClusterOf(this.#read(loser));
    const { clusterID: abandons = "none", revision = 0 } = (last?.end ? undefined : last) ?? {};
    const [standby, turn] = [otherThan(loser), this.nextTurn];
    this.claim(loser, `chosen-${turn}`, { says: "Taken", standby, abandons, revision, turn });
  }
}
