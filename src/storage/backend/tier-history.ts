// Decides how long the memory tier keeps a replaced row (src/storage/backend/DESIGN.md#memory-tier).

/** Twice what a watcher from 500 revisions back needs, if each revision changed one key. */
const rowsMax = 1024;

/** The rows that were replaced last, oldest first. */
export class RecentHistory {
  readonly #bytesMax: number;
  readonly #onExpired: (main: number, sub: number) => void;
  readonly #mains = new Float64Array(rowsMax);
  readonly #subs = new Uint32Array(rowsMax);
  readonly #sizes = new Uint32Array(rowsMax);
  #oldest = 0;
  #count = 0;
  #bytes = 0;

  /** `onExpired` gets each row that later ones push out. */
  constructor(bytesMax: number, onExpired: (main: number, sub: number) => void) {
    this.#bytesMax = bytesMax;
    this.#onExpired = onExpired;
  }

  add(main: number, sub: number, bytes: number): void {
    if (this.#count === rowsMax) this.#expireOldest();
    const at = (this.#oldest + this.#count++) % rowsMax;
    this.#mains[at] = main;
    this.#subs[at] = sub;
    this.#sizes[at] = bytes;
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax) this.#expireOldest();
  }

  #expireOldest(): void {
    const at = this.#oldest;
    this.#oldest = (at + 1) % rowsMax;
    this.#count--;
    this.#bytes -= this.#sizes[at]!;
    this.#onExpired(this.#mains[at]!, this.#subs[at]!);
  }
}
