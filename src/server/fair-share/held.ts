/** What clients hold of a queue that all share, and whom a full queue refuses (DESIGN.md#bounds). */
import { assert } from "../../lib/assert.ts";

export interface Holding {
  readonly count: number;
  readonly bytes: number;
}

/** The part of its limit by which a full queue may grow, for the clients that hold little of it. */
const reserve = 1 / 4;

/** The requests of a user or a connection in one queue. A connection's count for its `user` too. */
export class Held implements Holding {
  count = 0;
  bytes = 0;
  readonly user: Held | undefined;

  constructor(user?: Held) {
    this.user = user;
  }

  add(bytes: number): void {
    this.count++;
    this.bytes += bytes;
    this.user?.add(bytes);
  }

  remove(bytes: number): void {
    this.count--;
    this.bytes -= bytes;
    const isSound = this.count > 0 ? this.bytes >= 0 : this.count === 0 && this.bytes === 0;
    assert(isSound, "a queue has released what it did not hold");
    this.user?.remove(bytes);
  }
}

const fillOf = (held: Holding | undefined, limit: Holding): number =>
  held === undefined ? 0 : Math.max(held.count / limit.count, held.bytes / limit.bytes);

/**
 * A full queue takes a request only if its user holds less than is left of the reserve. So the largest
 * holder is refused first, and some room always remains. Half of the reserve is open to a
 * `connection` on the same terms, whatever its user holds. The member's own requests have none.
 */
export function isFullFor(connection: Held | undefined, all: Holding, limit: Holding): boolean {
  const excess = fillOf(all, limit) - 1;
  return (
    excess >= 0 &&
    fillOf(connection?.user, limit) >= reserve - excess &&
    fillOf(connection, limit) >= reserve / 2 - excess
  );
}
