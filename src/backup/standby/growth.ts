/** Tells how long the source is known to have been alive, without comparing two machines' clocks. */

export class SourceGrowth {
  #last: { readonly polledAt: number; readonly ends: ReadonlyMap<string, number> } | undefined;
  /**
   * The source has stored a segment after this time, by performance.now(). It is the start of the
   * poll before the one that found the segment. After an outage of the storage, a poll may find
   * segments of a source that was lost long ago.
   */
  aliveAt = Number.NEGATIVE_INFINITY;

  /** For each poll that has read the storage. `ends` has the last stored time of each history. */
  note(polledAt: number, ends: ReadonlyMap<string, number>): void {
    const last = this.#last;
    if (last && [...ends].some(([id, endMs]) => endMs > (last.ends.get(id) ?? endMs)))
      this.aliveAt = last.polledAt;
    this.#last = { polledAt, ends };
  }
}
