// The ground truth: every state that a cluster has had, when it had it, and where its data came from.

import type { Entry } from "../../../../src/core/raft/index.ts";
import { quoinpb } from "../../../../src/proto/index.ts";
import { mix } from "../../random.ts";

/** What a cluster's backups are stored as. */
export interface Owner {
  /** `<namespace>/<name>`. */
  readonly name: string;
  readonly lineage: string;
  readonly ancestors: readonly string[];
}

/** The keys of a store. Two contents are equal only if the same writes made them, in the same order. */
export interface Content {
  readonly hash: number;
  readonly revision: number;
}

export const afterWrite = ({ hash, revision }: Content, write: number): Content => ({
  hash: mix(hash, write),
  revision: revision + 1,
});

/** A write's key. It can be found in stored bytes without knowing their format. */
export const keyOfWrite = (write: number): string => `<write ${write}>`;

export const writesIn = (bytes: Uint8Array): number[] =>
  [
    ...Buffer.from(bytes)
      .toString("latin1")
      .matchAll(/<write (\d+)>/g),
  ].map(([, write]) => Number(write));

/** The content after one write, or at the start of a life. */
export interface State extends Content {
  readonly life: Life;
  readonly write?: number;
  /** The entry that made it, and the true time of its commit. */
  readonly index: number;
  readonly atMs: number;
  /** When a member last sent that entry to an archiver. */
  sentMs?: number;
  /** Whether every member that has sent it, and every archiver, had long been running on a right clock. */
  isLive?: boolean;
  /** Whether a segment or a backup has ever had it. */
  isStored?: true;
}

/** What a snapshot holds. */
export interface Image extends Content {
  readonly life: number;
  readonly index: number;
  readonly term: number;
  /** The hashes of the revisions up to `revision`. */
  readonly hashes: readonly number[];
  readonly takenMs: number;
  /** The revision after the last bump by a reopening. */
  readonly compactRevision: number;
  readonly handover: quoinpb.Handover;
  readonly identity: quoinpb.Identity | undefined;
}

export type Birth = "empty" | "restore" | "recovery" | "rollback";

/** One log, from the moment when a cluster got its data until that was replaced or destroyed. */
export class Life {
  readonly id: number;
  readonly owner: Owner;
  readonly birth: Birth;
  /** The life that its data came from. */
  readonly parent: Life | undefined;
  readonly startMs: number;
  endMs = Number.POSITIVE_INFINITY;
  /** Whether its data was replayed from the archive, and is not just a backup's. */
  isOfArchive = false;
  /** Whether a stored history of its parent had its data. Otherwise nothing shows its descent. */
  hasPast = false;
  /** Whether its data was copied before its parent had agreed on an ID. */
  isFromBeforeId = false;
  /** The entry with index i is at i - 1. */
  log: Entry[] = [];
  /** By revision. Only the bump of a reopening leaves a hole. A rolled-back data directory shares the first ones with its parent. */
  states: State[] = [];
  /** Every record of a handover that it has had. */
  readonly handovers: quoinpb.Handover[] = [];
  /** The record of its ID after each publication. The one at index 0 is what a restore has left. */
  identities: { readonly index: number; readonly record: quoinpb.Identity | undefined }[] = [];
  /** The endpoints of its members. */
  endpoints: readonly string[] = [];
  /** The host that its members advertise. Clusters in two Kubernetes can have the same one. */
  address = "";
  /** The sites that its programs have had. Empty on the command line. */
  readonly sites = new Set<string>();
  /** Whether it was a standby. */
  isPromoted = false;

  constructor(id: number, owner: Owner, birth: Birth, parent: Life | undefined, startMs: number) {
    this.id = id;
    this.owner = owner;
    this.birth = birth;
    this.parent = parent;
    this.startMs = startMs;
  }

  get last(): State {
    return this.states.at(-1) as State;
  }

  /** This life, then those that its data came from. */
  get descent(): Life[] {
    return [this, ...(this.parent?.descent ?? [])];
  }

  /** The life whose data directories it has, through any number of rollbacks. Both have one ID. */
  get firstOfId(): Life {
    return this.birth === "rollback" && this.parent ? this.parent.firstOfId : this;
  }

  /** Whether it began on a copied disk, beside its original. */
  get isCopy(): boolean {
    return this.birth === "rollback" && this.endpoints !== this.parent?.endpoints;
  }

  /** Whether both have only ever run in the same site. */
  sharesSiteWith(other: Life): boolean {
    return this.sites.size > 0 && this.sites.union(other.sites).size === 1;
  }

  at(revision: number): State | undefined {
    if (this.handovers.length > 0) return this.states.find((it) => it.revision === revision);
    return this.states[revision - (this.states[0] as State).revision];
  }

  handoverAt(index: number): quoinpb.Handover {
    return this.handovers.findLast((it) => it.index <= index) ?? quoinpb.newHandover();
  }

  identityAt(index: number): quoinpb.Identity | undefined {
    return this.identities.findLast((it) => it.index <= index)?.record;
  }

  hasServedAt(index: number): boolean {
    return this.identities.some((it) => it.index > 0 && it.index <= index);
  }

  atIndex(index: number): State {
    return this.states.findLast((it) => it.index <= index) ?? (this.states[0] as State);
  }

  had({ hash, revision }: Content): boolean {
    return this.at(revision)?.hash === hash;
  }

  ranBeside(other: Life): boolean {
    return other !== this && other.startMs < this.endMs && this.startMs < other.endMs;
  }

  isRelatedTo(other: Life): boolean {
    return this.descent.at(-1) === other.descent.at(-1);
  }

  toString(): string {
    return `life ${this.id}`;
  }
}
