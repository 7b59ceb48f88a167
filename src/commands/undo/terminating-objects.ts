// Warns if an undo would write Kubernetes objects whose deletion had begun.

import type { CommandRun } from "../look-back/command.ts";
import type { KeyVersion, StateOrigin } from "../look-back/past/types.ts";
import { plural, shownKey } from "../print/text.ts";
import { revisionBeforeMark } from "./terminating.ts";

export class TerminatingObjects {
  readonly #origin: StateOrigin;
  readonly #run: CommandRun;
  #count = 0;
  #example = "";
  /** The last revision at which none of them was marked. Undefined once the cluster could not tell. */
  #before: number | undefined;

  constructor(origin: StateOrigin, run: CommandRun) {
    this.#origin = origin;
    this.#run = run;
  }

  async add(marked: KeyVersion): Promise<void> {
    const { client, past, signal } = this.#run;
    if (this.#count++ === 0) {
      this.#example = shownKey(marked.key);
      const isOwn = (await past.foreignness(this.#origin)) === undefined;
      if (isOwn) this.#before = this.#origin.revision;
    }
    if (this.#before === undefined) return;
    const revision = await revisionBeforeMark(client(), marked, signal);
    this.#before = revision && Math.min(revision, this.#before);
  }

  warn(): void {
    if (this.#count === 0) return;
    const advice =
      this.#before === undefined
        ? "Set --to to a state from before the deletion began. The command history shows the earlier versions"
        : `--to=${this.#before} is from before the deletion began`;
    this.#run.screen.note(
      `Terminating in that state: ${plural(this.#count, "Kubernetes object")}, such as ${this.#example}. ` +
        `Such an object comes back with its deletionTimestamp, and is deleted again. ${advice}.`,
    );
  }
}
