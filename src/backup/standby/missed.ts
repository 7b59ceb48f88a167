/**
 * Finds the writes that a promotion would leave behind, so that the status can name them
 * beforehand.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { endOf, takeoverOf, takerOf } from "../archive/index.ts";
import type { ReachedPoint, StandbyStatus } from "../archive-types.ts";
import { type Graph, graphOf } from "../graph/index.ts";
import { findRelatives } from "../look-up/relatives.ts";
import { type JobText, joined } from "../wording.ts";
import type { HistoryChoice } from "./history-choice.ts";
import { beyondReach, successorsOf, successorText } from "./reach.ts";
import type { LoadedState } from "./replica.ts";
import type { ArchiveView } from "./view.ts";

export type Missed = Pick<StandbyStatus, "successor"> & { readonly lacks?: JobText };

interface RoundEnd {
  readonly loaded: LoadedState;
  readonly reached: ReachedPoint;
  readonly historyChoice: HistoryChoice;
  /** Whether the round had no failure, and the source meets the deadlines of its segments. */
  readonly isHealthy: boolean;
}

export class MissedWrites {
  readonly #view: ArchiveView;
  /**
   * The graph with the relatives. They are read again only after the view has read the archive
   * again, which it does with growing pauses.
   */
  #withRelatives: Graph | undefined;

  constructor(view: ArchiveView) {
    this.#view = view;
  }

  /** It makes no request while the source is healthy and open. Rejects with BackupError. */
  async find({ loaded, reached, historyChoice, isHealthy }: RoundEnd): Promise<Missed> {
    const { store, graph, archiveContents } = this.#view;
    const outcome = await takeoverOf(store, loaded.replay.state.handover);
    // `folder` is the random ID of a standby's data directory. So this is a takeover by another
    // standby.
    const taken = outcome?.folder === loaded.metadata.folder ? undefined : outcome;
    if (isHealthy && taken === undefined && historyChoice.diverged.length === 0) return {};
    if (this.#withRelatives?.own !== graph.own)
      this.#withRelatives = graphOf(graph.own, (await findRelatives(store, archiveContents)).found);
    const successors = successorsOf(this.#withRelatives, reached.history, taken);
    const sentences = [
      ...successors.map(successorText),
      ...this.#unreached(reached, historyChoice),
    ];
    if (taken !== undefined && successors.length === 0)
      sentences.push(`This standby lacks all writes to ${takerOf(taken)} since the handover.`);
    const successor = successors[0]?.name;
    return {
      ...(sentences.length > 0 && { lacks: joined(sentences) }),
      ...(successor && { successor }),
    };
  }

  /** Sentences about what is stored under the source's own name. */
  #unreached(reached: ReachedPoint, { next, diverged, unrelated }: HistoryChoice): JobText[] {
    const ahead = this.#view.histories.filter(
      (it) => it.id === reached.history && endOf(it).revision > reached.revision,
    );
    const logs = [...ahead, ...diverged, ...(next ? [next] : [])].map(
      (it) => `History ${it.id} is stored up to revision ${endOf(it).revision}.`,
    );
    const { problem } = beyondReach(this.#view.graph, this.#view.positionAt(reached), unrelated);
    return problem === undefined ? logs : [...logs, problem.text];
  }
}
