/** Slows the intake of requests while their handlers are behind: connections pause, and then calls are refused. */
import type { RpcServerOptions } from "../../types.ts";
import type { Ledger } from "./account.ts";
import type { RpcLimits } from "./limits.ts";

/** How much paused connections may read in one turn. Their refusals pile up until its end. */
const resumedBytesPerTurn = 256 * 1024;
/** What Node reads ahead for a paused socket, with the chunk that was put back. */
const pausedSocketBytes = 192 * 1024;
/** The calls of a smaller read are refused later, so that a modest client is served during a flood. */
const largeReadBytes = 16 * 1024;

interface PausableReader {
  /** Receives the bytes that were held back, and returns their number. */
  resume(): number;
}

type IntakeOptions = Pick<RpcServerOptions, "clock" | "isBehind" | "backlogBytes">;

export class Intake {
  readonly #options: IntakeOptions;
  readonly #limits: RpcLimits;
  readonly #ledger: Ledger;
  /** The connections that wait for `readOn`, oldest first. */
  readonly #paused = new Set<PausableReader>();
  #willReadOn = false;

  constructor(options: IntakeOptions, limits: RpcLimits, ledger: Ledger) {
    this.#options = options;
    this.#limits = limits;
    this.#ledger = ledger;
  }

  /**
   * Returns true if the connection must wait for `readOn`. Its chunk waits unparsed, because one chunk
   * can open thousands of calls, which take many times its size.
   */
  holdsBack(connection: PausableReader): boolean {
    if ((this.#paused.size === 0 && !this.#options.isBehind?.()) || this.#isPauseFull) return false;
    this.#paused.add(connection);
    return true;
  }

  /** Lets the paused connections go on in turn, for as long as `isBehind` allows. */
  readOn(): void {
    if (this.#willReadOn || this.#paused.size === 0 || !this.#mayReadOn) return;
    this.#willReadOn = true;
    this.#options.clock.soon(() => {
      let bytes = 0;
      for (const connection of this.#paused) {
        if (bytes >= resumedBytesPerTurn || !this.#mayReadOn) break;
        this.#paused.delete(connection);
        bytes += connection.resume();
      }
      this.#willReadOn = false;
      this.readOn();
    });
  }

  /** Whether to refuse the calls that begin in a read of `readBytes`, because too many requests wait. */
  isOverrun(readBytes: number): boolean {
    const { backlogBytes } = this.#options;
    if (backlogBytes === undefined) return false;
    const { serverHeldBytes, calls } = this.#limits;
    if (readBytes < largeReadBytes) return backlogBytes() > 2 * serverHeldBytes;
    // Ending other calls for these would only add to what waits.
    if (this.#isPauseFull && this.#ledger.calls >= calls) return true;
    return backlogBytes() > serverHeldBytes;
  }

  closed(connection: PausableReader): void {
    this.#paused.delete(connection);
  }

  /** Whether no further connection may pause, because of what each paused socket keeps. */
  get #isPauseFull(): boolean {
    return this.#paused.size * pausedSocketBytes >= this.#limits.serverHeldBytes;
  }

  /** While other connections cannot pause, the paused ones would otherwise never get a turn. */
  get #mayReadOn(): boolean {
    return this.#isPauseFull || this.#options.isBehind?.() !== true;
  }
}
