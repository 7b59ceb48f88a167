/** Keeps the rows that one operation fetches in memory, until the operation has used them. */
import type { Backend } from "../../storage/backend/index.ts";

type Holder = Pick<Backend, "hold">;

export class RowHold {
  #backend: Holder | undefined;
  #release: (() => void) | undefined;

  /** Call it before each fetch. If a snapshot has replaced the backend, the hold moves to the new one. */
  take(backend: Holder): void {
    if (backend === this.#backend) return;
    this.#release?.();
    this.#backend = backend;
    this.#release = backend.hold();
  }

  release(): void {
    this.#release?.();
    this.#backend = undefined;
    this.#release = undefined;
  }
}
