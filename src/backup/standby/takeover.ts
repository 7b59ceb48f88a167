/**
 * A standby's part in a handover (src/backup/archive/DESIGN.md#handovers).
 *
 * The source announces the handover in its log. The standby answers with a `ready` object in the
 * storage, and the source then closes. The `outcome` object decides whether the handover is taken
 * or voided.
 */

import { randomBytes } from "node:crypto";
import { quoinpb } from "../../client/archive/index.ts";
import {
  claimHandover,
  type HandoverNote,
  type HandoverStep,
  isClosed,
  nextOutcomeNumber,
  readHandover,
  takerOf,
} from "../archive/index.ts";
import { anyHandover, type ClaimedEpoch, type HandoverResult } from "../archive-types.ts";
import { type ReplayedSource, StandbyClaims } from "../epochs/standby.ts";
import { BackupError, isOf } from "../errors.ts";
import { nameOf } from "../graph/index.ts";
import type { StandbyOptions } from "../options.ts";
import type { LoadedState, Replica } from "./replica.ts";
import type { TakeoverChecks } from "./takeover-checks.ts";
import type { ArchiveView } from "./view.ts";

/**
 * The handover that the promotion file (--promote-file) names, and the name by which the source
 * knows this standby.
 */
export interface AwaitedHandover {
  readonly id: string;
  readonly standby: string;
}

/** While it waits for a handover, a standby polls this often: before the announcement, and after it. */
const pollMs = { before: 1000, after: 200 };
/** An announcement that was withdrawn stays in the log, so the quick polls end after this long. */
const announcementMs = 60_000;

const refusal = (message: string): BackupError => new BackupError("HandoverUsed", message);

export class Takeover {
  readonly #view: ArchiveView;
  readonly #replica: Replica;
  readonly #takeoverChecks: TakeoverChecks;
  /**
   * What a forced promotion would add to the revision. It is stored in the answers, so that a
   * source that reopens can jump beyond it.
   */
  readonly #forcedBump: number;
  /** Its own name, if it is one side of a pair. */
  readonly #side: string | undefined;
  readonly #claims: StandbyClaims | undefined;
  /** The last handover of the pair that was seen to be void. */
  #voided = "";
  /** The ID and the entry for which the storage has shown no obstacle. */
  #checked = "";
  /**
   * The ID of this data directory, once a checkpoint has it. Stored objects and the checkpoint call
   * that ID `folder`.
   */
  #durableDataDirId: string | undefined;
  /** When the source's handover was last seen to change, by performance.now(). */
  #changed = { index: 0, at: 0 };
  /** Set once this standby, and no other, may serve. */
  won: HandoverResult | undefined;
  /** The epoch that it has claimed for a takeover or a promotion. */
  claimed: ClaimedEpoch | undefined;
  /** The ID of the handover that this standby was ready to take at the last poll. */
  readyFor: string | undefined;
  /** Why this standby must not be promoted without force. Set only if its source has closed for a handover. */
  obstacle: string | undefined;

  constructor(
    view: ArchiveView,
    replica: Replica,
    takeoverChecks: TakeoverChecks,
    options: StandbyOptions,
    nowMs: () => number,
  ) {
    this.#view = view;
    this.#replica = replica;
    this.#takeoverChecks = takeoverChecks;
    this.#forcedBump = options.revisionBump;
    this.#side = options.side;
    if (options.side === undefined || options.claimant === undefined) return;
    const pair = {
      destination: view.store.destination,
      side: options.side,
      otherSide: nameOf(view.store),
    };
    this.#claims = new StandbyClaims(pair, options.claimant, nowMs);
  }

  /**
   * Takes the next step for the replayed state. `isReady` means that the standby could take over at
   * once. Rejects with BackupError.
   */
  async follow(
    loaded: LoadedState,
    asked: AwaitedHandover | undefined,
    isReady: boolean,
  ): Promise<void> {
    this.obstacle = undefined;
    const isNamed = asked !== undefined && asked.id !== anyHandover;
    const awaited = isNamed ? asked : await this.#announced(loaded, asked);
    if (asked === undefined) this.readyFor = undefined;
    if ((awaited ?? asked) !== undefined) await this.#takeoverChecks.assertCanServe(loaded);
    const { revision } = loaded.replay.state.handover;
    if (awaited === undefined) this.obstacle = await this.#findObstacle(loaded);
    else if (await this.#advance(loaded, awaited, isReady))
      this.won = { id: awaited.id, outcome: "Taken", revision };
    this.readyFor = isReady ? asked?.id : undefined;
  }

  /**
   * The open handover that names this side of a pair. A source closes because of this standby's
   * answer, and would otherwise stay closed. So a closed handover counts even if the promotion file
   * no longer asks for one.
   */
  async #announced(
    { replay, metadata }: LoadedState,
    asked: AwaitedHandover | undefined,
  ): Promise<AwaitedHandover | undefined> {
    const state = replay.state.handover;
    const { id, standby, phase, index } = state;
    const isOpen = isClosed(state) || (asked && phase === quoinpb.HandoverPhase.PREPARED);
    if (!isOpen || standby !== (this.#side ?? asked?.standby) || id === this.#voided)
      return undefined;
    if (this.#checked === `${id} ${index}`) return { id, standby };
    const { store } = this.#view;
    const ready = await readHandover(store, id, "ready");
    // `folder` is the random ID of a data directory. An answer with another ID is from a volume
    // that was lost, so nobody can take this handover. Voiding it lets the source reopen, and begin
    // again.
    const isOfLostVolume = ready !== undefined && ready.folder !== metadata.folder;
    const outcome = isOfLostVolume
      ? await claimHandover(store, id, "outcome", { says: "Voided" })
      : await readHandover(store, id, "outcome");
    if (outcome?.says !== "Voided") return { id, standby };
    this.#voided = id;
    return undefined;
  }

  /** How long the standby may sleep between two polls. */
  pollMs(awaited: AwaitedHandover): number {
    const { id, index = 0 } = this.#replica.loaded?.replay.state.handover ?? {};
    if (index !== this.#changed.index) this.#changed = { index, at: performance.now() };
    const isSoon =
      [id, anyHandover].includes(awaited.id) &&
      performance.now() < this.#changed.at + announcementMs;
    return isSoon ? pollMs.after : pollMs.before;
  }

  /** Resolves to whether this standby has won. */
  async #advance(
    loaded: LoadedState,
    awaited: AwaitedHandover,
    isReady: boolean,
  ): Promise<boolean> {
    const { id } = awaited;
    const state = loaded.replay.state.handover;
    if (state.id === id && isClosed(state)) return await this.#take(loaded, awaited);
    if (isClosed(state))
      throw refusal(`The source is closed for the handover ${state.id}, and not for ${id}.`);
    if (this.#checked === `${id} ${state.index}`) return false;
    const outcome = await readHandover(this.#view.store, id, "outcome");
    if (outcome !== undefined) throw alreadyEnded(id, outcome);
    if (state.id === id && state.phase === quoinpb.HandoverPhase.PREPARED) {
      this.#assertMeant(state, awaited);
      if (!isReady) return false;
      // The source closes on this answer. A full listing after that would keep its clients waiting,
      // so it is postponed.
      this.#view.known.postpone(announcementMs);
      await this.#claims?.prepare();
      const ready = await this.#claim(loaded, "ready", { says: "Ready", standby: awaited.standby });
      if (ready.folder !== loaded.metadata.folder) throw reserved(id);
    }
    this.#checked = `${id} ${state.index}`;
    return false;
  }

  /**
   * Takes over from the closed source. The first writer of the outcome wins, and the stored ID of
   * the data directory shows who that was.
   */
  async #take(loaded: LoadedState, awaited: AwaitedHandover): Promise<true> {
    const { id, standby } = awaited;
    this.#assertMeant(loaded.replay.state.handover, awaited);
    const ready = await readHandover(this.#view.store, id, "ready");
    if (ready?.folder === undefined || ready.folder !== loaded.metadata.folder) {
      // After a takeover, the advice to reopen the source would give two writers.
      const outcome = await readHandover(this.#view.store, id, "outcome");
      throw outcome === undefined ? reserved(id) : alreadyEnded(id, outcome);
    }
    const [claimed, numbering] = await Promise.all([
      this.#claimTakeover(loaded, id),
      this.#outcomeNumbering(),
    ]);
    const outcome = await this.#claim(loaded, "outcome", {
      says: "Taken",
      standby,
      ...numbering,
      ...(claimed && { claim: claimed.number }),
    });
    if (outcome.folder !== loaded.metadata.folder) throw alreadyEnded(id, outcome);
    this.claimed = claimed;
    return true;
  }

  async #claimTakeover(loaded: LoadedState, id: string): Promise<ClaimedEpoch | undefined> {
    if (this.#claims === undefined) return undefined;
    const claimed = await this.#claims.takeOver(id, sourceOf(loaded));
    if (claimed !== undefined) return claimed;
    throw alreadyEnded(
      id,
      await claimHandover(this.#view.store, id, "outcome", { says: "Voided" }),
    );
  }

  /** `revision` includes the bump. Rejects with BackupError. */
  async claimPromotion(
    loaded: LoadedState,
    revision: number,
    isForced: boolean,
    chosenAt: string | undefined,
  ): Promise<void> {
    const start = { revision, bump: this.#forcedBump, chosenAt };
    this.claimed = await this.#claims?.promote(sourceOf(loaded), start, isForced);
  }

  /**
   * Throws unless the handover is for this standby and this storage. Two storages could hold two
   * outcomes, so only the one with the named history counts.
   */
  #assertMeant({ standby, history }: quoinpb.Handover, awaited: AwaitedHandover): void {
    if (standby !== awaited.standby)
      throw refusal(
        `The handover ${awaited.id} is for ${standby}, and this is ${awaited.standby}.`,
      );
    if (this.#view.archiveContents.histories.some(({ id }) => id === history)) return;
    throw refusal(
      `The handover ${awaited.id} goes through the storage of history ${history}, which this standby does not read.`,
    );
  }

  async #findObstacle({ replay }: LoadedState): Promise<string | undefined> {
    const state = replay.state.handover;
    if (!isClosed(state) || state.history === "") return undefined;
    const outcome = await readHandover(this.#view.store, state.id, "outcome");
    if (outcome?.says === "Voided") return undefined;
    return outcome?.says === "Taken"
      ? `The source has handed over to ${takerOf(outcome)}. Follow that cluster instead.`
      : `The source has closed for the handover ${state.id} to ${state.standby}, which may take over.`;
  }

  /**
   * Takes the outcome of an open handover before a forced promotion, so that the named standby
   * cannot take over too. Resolves to notes for the report.
   */
  async preemptHandover(loaded: LoadedState): Promise<string[]> {
    const state = loaded.replay.state.handover;
    if (!isClosed(state) || state.history === "") return [];
    try {
      const outcome = await this.#claim(loaded, "outcome", { says: "Taken" });
      if (outcome.folder === loaded.metadata.folder) return [];
      return [`${alreadyEnded(state.id, outcome).message} Another cluster may be serving.`];
    } catch (error) {
      if (!(error instanceof BackupError) || error.code === "Interrupted") throw error;
      return [
        `The handover ${state.id} is still open, so ${state.standby} may take over too.`,
        error.message,
      ];
    }
  }

  /**
   * Stores a pair's promotion as an outcome, so that a recreated source follows this side and does
   * not serve beside it. Resolves to notes for the report.
   */
  async recordPromotion({ replay, metadata: { history } }: LoadedState): Promise<string[]> {
    if (this.#side === undefined) return [];
    const { index, revision } = replay.position;
    try {
      const note = {
        standby: this.#side,
        history,
        index,
        revision,
        ...(await this.#outcomeNumbering()),
      };
      await claimHandover(this.#view.store, `promoted-${note.turn}`, "outcome", {
        says: "Taken",
        ...note,
        ...(this.claimed && { claim: this.claimed.number }),
      });
      return [];
    } catch (error) {
      if (!(error instanceof BackupError) || error.code === "Interrupted") throw error;
      return [
        `The storage does not show this promotion, so do not create the other side again before this one archives.`,
        error.message,
      ];
    }
  }

  /** In a pair, the number of the next outcome, which is stored as `turn`. */
  async #outcomeNumbering(): Promise<Pick<HandoverNote, "turn">> {
    const { store } = this.#view;
    if (this.#side === undefined) return {};
    return { turn: await nextOutcomeNumber([store, { ...store, prefix: `${this.#side}/` }]) };
  }

  /**
   * Writes the answer or the outcome unless one is stored, and resolves to the stored one. Its
   * `folder`, the ID of a data directory, shows which standby wrote it.
   */
  async #claim(loaded: LoadedState, step: HandoverStep, note: HandoverNote): Promise<HandoverNote> {
    const { id, history, index, revision } = loaded.replay.state.handover;
    loaded.metadata.folder ??= randomBytes(8).toString("hex");
    const { folder } = loaded.metadata;
    // The ID is made durable before it is used. After a crash, the next run must recognise its own
    // answer.
    if (this.#durableDataDirId !== folder) await this.#replica.checkpoint(Number.POSITIVE_INFINITY);
    this.#durableDataDirId = folder;
    const whole = { ...note, history, index, revision, folder, forcedBump: this.#forcedBump };
    return await claimHandover(this.#view.store, id, step, whole).catch((error: unknown) => {
      if (!isOf(error, ["AccessDenied"])) throw error;
      const need = "A standby that takes over must be allowed to write to its source's storage.";
      throw new BackupError("AccessDenied", `${need} ${error.message}`);
    });
  }
}

const sourceOf = ({ metadata, replay }: LoadedState): ReplayedSource => ({
  sourceHistory: metadata.history,
  sourceRevision: replay.position.revision,
});

function alreadyEnded(id: string, outcome: HandoverNote): BackupError {
  const how = {
    Taken: `was taken by ${takerOf(outcome)}`,
    Voided: "was voided by its source",
  }[outcome.says as string];
  return refusal(`The handover ${id} ${how ?? "has a damaged outcome"}. An ID is used once.`);
}

const reserved = (id: string): BackupError =>
  refusal(
    `The handover ${id} is reserved for another standby of this name, or for data that this one has lost. ` +
      "If that standby is gone, reopen the source and hand over with a new ID.",
  );
