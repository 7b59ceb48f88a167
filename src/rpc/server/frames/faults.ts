/**
 * Handles a client's protocol errors and unproductive frames. Each method returns whether the
 * connection stays open.
 */

import { ErrorCode } from "../../http2/wire.ts";
import { Budget } from "../limits/budget.ts";
import type { FrameTarget } from "./frame-target.ts";

/**
 * The rate limit in src/rpc/DESIGN.md#unproductive-frames. Our own resets count too, because a
 * client can provoke them.
 */
const nuisanceBurst = 5000;
const nuisancePerSecond = 500;
/** A busy client can have thousands of calls under way when the last GOAWAY reaches it. */
const crossedFrameWeight = 1 / 16;

export class Faults {
  readonly #connection: FrameTarget;
  readonly #nuisances = new Budget(nuisanceBurst, nuisancePerSecond);

  constructor(connection: FrameTarget) {
    this.#connection = connection;
  }

  /** Ends the connection with GOAWAY. */
  fatal(code: ErrorCode, message: string): false {
    this.#connection.fatal(code, message);
    return false;
  }

  protocol(message: string): false {
    return this.fatal(ErrorCode.protocolError, message);
  }

  size(frame: string): false {
    return this.fatal(ErrorCode.frameSizeError, `${frame} of a wrong size`);
  }

  /**
   * A frame on a stream that is not known yet. After the last GOAWAY it is ignored, as was the
   * stream's HEADERS, which the client may have sent before it saw that GOAWAY (RFC 9113 section 6.8).
   */
  idleStream(frame: string): boolean {
    if (this.#connection.refusing) return this.nuisance(crossedFrameWeight);
    return this.protocol(`${frame} on an idle stream`);
  }

  /** Ends a stream with RST_STREAM. */
  reset(id: number, code: ErrorCode): boolean {
    this.#connection.resetStream(id, code);
    return this.nuisance();
  }

  /** Counts `weight` unproductive frames. */
  nuisance(weight = 1): boolean {
    if (this.#nuisances.take(this.#connection.nowMs, weight)) return true;
    return this.fatal(ErrorCode.enhanceYourCalm, "too many frames that do nothing");
  }
}
