/** Reports that this member was removed, which its log, a snapshot and every peer may each tell. */
export class Removal {
  #onRemoved: (() => void) | undefined;

  constructor(onRemoved: () => void) {
    this.#onRemoved = onRemoved;
  }

  /** Only the first report counts, and none after `stop`. */
  report(): void {
    const onRemoved = this.#onRemoved;
    this.stop();
    onRemoved?.();
  }

  stop(): void {
    this.#onRemoved = undefined;
  }
}
