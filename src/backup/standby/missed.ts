/** Finds the writes that a promotion would leave behind, so that the status can name them beforehand. */

import { type ArchiveContents, endOf, takeoverOf, takerOf } from "../archive/index.ts";
import type { ReachedPoint, StandbyStatus } from "../archive-types.ts";
import { isOf } from "../errors.ts";
import {
  type ChildCluster,
  childrenOf,
  findRelatives,
  type Relatives,
} from "../look-up/relatives.ts";
import type { Course } from "./course.ts";
import type { HeldState } from "./replica.ts";
import type { ArchiveView } from "./view.ts";

/** The clusters of other names that have taken over from this history. `taker` has taken its handover. */
export function successorsOf(
  { store, catalog }: ArchiveView,
  history: string,
  { found }: Relatives,
  taker?: string,
): ChildCluster[] {
  const own = catalog.histories.find(({ id }) => id === history);
  return (own ? childrenOf({ ...store, contents: catalog }, own, found) : []).filter(
    ({ isSuccessor, cluster }) => isSuccessor || cluster === taker,
  );
}

export const successorText = ({ cluster, text }: ChildCluster): string =>
  `${cluster} has already taken over from the source (${text}), and this standby lacks its writes. They are stored under --cluster=${cluster}.`;

export type Missed = Pick<StandbyStatus, "lacks" | "successor">;

interface RoundEnd {
  readonly held: HeldState;
  readonly reached: ReachedPoint;
  readonly course: Course;
  /** Whether the round had no failure, and the source archives as promised. */
  readonly isCalm: boolean;
}

export class MissedWrites {
  readonly #view: ArchiveView;
  /** The other names are read only as often as the catalog, whose pauses grow. */
  #read: { readonly catalog: ArchiveContents; readonly relatives: Relatives } | undefined;

  constructor(view: ArchiveView) {
    this.#view = view;
  }

  /** It makes no request for a calm source that is open. Rejects with BackupError. */
  async find({ held, reached, course, isCalm }: RoundEnd): Promise<Missed> {
    const { store, catalog } = this.#view;
    const outcome = await takeoverOf(store, held.replay.state.handover);
    const taken = outcome?.folder === held.note.folder ? undefined : outcome;
    if (isCalm && taken === undefined && course.rivals.length === 0) return {};
    if (this.#read?.catalog !== catalog)
      this.#read = { catalog, relatives: await findRelatives(store, catalog) };
    const successors = successorsOf(
      this.#view,
      reached.history,
      this.#read.relatives,
      taken?.standby,
    );
    const sentences = [...successors.map(successorText), ...this.#unreached(reached, course)];
    if (taken !== undefined && successors.length === 0)
      sentences.push(`This standby lacks all writes to ${takerOf(taken)} since the handover.`);
    const successor = successors[0]?.cluster;
    return {
      ...(sentences.length > 0 && { lacks: sentences.join(" ") }),
      ...(successor && { successor }),
    };
  }

  /** Sentences about what is stored under the source's own name. */
  #unreached(reached: ReachedPoint, { next, rivals, strangers }: Course): string[] {
    const ahead = this.#view.histories.filter(
      (it) => it.id === reached.history && endOf(it).revision > reached.revision,
    );
    const logs = [...ahead, ...rivals, ...(next ? [next] : [])].map(
      (it) => `History ${it.id} is stored up to revision ${endOf(it).revision}.`,
    );
    try {
      this.#view.beyondReach(reached, strangers);
      return logs;
    } catch (error) {
      if (!isOf(error, ["TargetUnavailable"])) throw error;
      return [...logs, error.message];
    }
  }
}
