/** The pod of a pair's standby. It claims with the product's own code. */

import {
  claimHandover,
  type HandoverNote,
  nextOutcomeNumber,
  readHandover,
} from "../../../src/backup/archive/index.ts";
import { StandbyClaims } from "../../../src/backup/epochs/standby.ts";
import { isOf } from "../../../src/backup/errors.ts";
import { anyHandover, type ClaimedEpoch } from "../../../src/backup/index.ts";
import type { StandbyOptions } from "../../../src/backup/options.ts";
import { bumpFor } from "../../../src/backup/restore/bump.ts";
import { type Archived, type Bucket, otherThan, type Side, sides } from "./bucket.ts";

/** What a standby has on its volume. */
export interface Replica {
  readonly folder: string;
  held?: Archived | undefined;
  end?: "Taken" | "Promoted";
  /** With the bump. */
  revision?: number;
}

interface Circumstances {
  /** The storage does not answer. */
  readonly isBlind: boolean;
  readonly isSourceStopped: boolean;
  /** The file with the consent's time. */
  readonly chosenAt: string | undefined;
}

/** The revision with which a restore or a promotion of this state begins. */
export function bumped(
  bucket: Bucket,
  { revision }: Archived,
  options: Parameters<typeof bumpFor>[0],
): number {
  const highest = Math.max(...[...bucket.histories.values()].map((it) => it.revision));
  return revision + bumpFor(options, revision, highest).revisionBump;
}

export class StandbyPod {
  readonly #side: Side;
  readonly #bucket: Bucket;
  readonly #options: StandbyOptions;
  readonly #claims: StandbyClaims | undefined;
  claimed: ClaimedEpoch | undefined;

  constructor(side: Side, bucket: Bucket, options: StandbyOptions, nowMs: () => number) {
    this.#side = side;
    this.#bucket = bucket;
    this.#options = options;
    this.#claims =
      options.claimant && new StandbyClaims(bucket.pairOf(side), options.claimant, nowMs, nowMs);
  }

  /** One round. `asked` is the promotion file. */
  async round(
    replica: Replica,
    asked: string,
    { isBlind, isSourceStopped, chosenAt }: Circumstances,
  ): Promise<void> {
    if (replica.end !== undefined) return;
    if (!isBlind)
      replica.held = this.#bucket.restorable.findLast((it) => it.side === otherThan(this.#side));
    const { held, folder } = replica;
    if (held === undefined) return;
    if (!isBlind && (await this.#takeOver(held, folder, asked.split(" ")[1] ?? ""))) {
      Object.assign(replica, { end: "Taken", revision: held.revision });
      return;
    }
    const isForced = asked === "Force";
    if (!isForced && !(asked === "IfSourceStopped" && isSourceStopped && !isBlind)) return;
    const revision = isBlind
      ? held.revision + this.#options.revisionBump
      : bumped(this.#bucket, held, this.#options);
    if (isBlind || (await this.#promote(held, { revision, chosenAt }, isForced)))
      Object.assign(replica, { end: "Promoted", revision });
  }

  async #takeOver(held: Archived, folder: string, asked: string): Promise<boolean> {
    const { id, phase, standby } = held.record;
    const answers = this.#bucket.answers[held.side];
    const place = this.#bucket.placeOf(held.side);
    const giveUp = async (): Promise<false> => {
      await claimHandover(place, id, "outcome", { says: "Voided" });
      return false;
    };
    const isPromised = phase === "Closed" && this.#options.side === standby;
    if (standby !== this.#side || !(isPromised || [id, anyHandover].includes(asked))) return false;
    if (await readHandover(place, id, "outcome")) return false;
    if (phase === "Prepared" && !answers.has(id)) answers.set(id, folder);
    if (answers.get(id) !== folder) return asked !== id && (await giveUp());
    if (phase !== "Closed") return false;
    this.claimed = await this.#claims?.takeOver(id, sourceOf(held));
    if (this.#claims && this.claimed === undefined) return await giveUp();
    const outcome = await claimHandover(place, id, "outcome", {
      ...(await this.#taken(held)),
      folder,
    });
    if (outcome.folder !== folder) this.claimed = undefined;
    return outcome.folder === folder;
  }

  async #promote(
    held: Archived,
    { revision, chosenAt }: { revision: number; chosenAt: string | undefined },
    isForced: boolean,
  ): Promise<boolean> {
    try {
      const start = { revision, bump: this.#options.revisionBump, chosenAt };
      this.claimed = await this.#claims?.promote(sourceOf(held), start, isForced);
    } catch (error) {
      if (!isOf(error, ["TurnTaken"])) throw error;
      return false;
    }
    const note = await this.#taken(held);
    if (note.turn)
      await claimHandover(
        this.#bucket.placeOf(held.side),
        `promoted-${note.turn}`,
        "outcome",
        note,
      );
    return true;
  }

  async #taken({ clusterID: history, revision }: Archived): Promise<HandoverNote> {
    const turn = await nextOutcomeNumber(sides.map((side) => this.#bucket.placeOf(side)));
    return {
      says: "Taken",
      standby: this.#side,
      history,
      revision,
      ...(this.#options.side && { turn }),
      ...(this.claimed && { claim: this.claimed.number }),
    };
  }
}

const sourceOf = ({ clusterID, revision }: Archived) => ({
  sourceHistory: clusterID,
  sourceRevision: revision,
});
