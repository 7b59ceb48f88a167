/** What every gRPC service is built from. */
import type { Clock, Logger, Random } from "../../ports/index.ts";
import type { Member, Passwords } from "../../server/index.ts";

export interface ApiContext {
  readonly member: Member;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The interval between progress notifications, for watchers that request them. */
  readonly watchProgressMs: number;
  /** --warning-unary-request-duration. Undefined disables the warning. */
  readonly slowRequestMs?: number;
  /** Hashes with --bcrypt-cost. If undefined, etcd's default cost is used. */
  readonly passwords?: Passwords;
}
