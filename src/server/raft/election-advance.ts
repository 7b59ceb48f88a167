/**
 * Shortens the first election timeout after a start (--initial-election-tick-advance). Source: etcd
 * server/etcdserver/server.go adjustTicks.
 */
import type { RawNode } from "../../core/raft/index.ts";
import { type MemberId, noMember } from "../../core/types.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";

interface AdvanceOptions {
  readonly node: RawNode;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly electionTicks: number;
  /** The other members. */
  readonly others: () => readonly MemberId[];
  readonly isActive: (id: MemberId) => boolean;
}

const pollMs = 50;
/** etcd's ConnReadTimeout: by then the ordinary timeout has run out as well. */
const giveUpMs = 5000;
/** Ticks left for an existing leader's heartbeat to arrive, as in etcd. */
const ticksLeft = 2;

/** Advances the election timer once two peers are connected. Returns a function that cancels. */
export function advanceElection(options: AdvanceOptions): Cancel {
  const { node, clock, logger, electionTicks } = options;
  const untilMs = clock.nowMs() + giveUpMs;
  logger.info("starting initial election tick advance", { "election-ticks": electionTicks });
  let cancel: Cancel = () => undefined;
  const look = (): void => {
    if (node.status().leader !== noMember || clock.nowMs() > untilMs) return;
    const active = options.others().filter(options.isActive).length;
    if (active < 2) {
      cancel = clock.after(pollMs, look);
      return;
    }
    const ticks = Math.max(0, electionTicks - ticksLeft);
    logger.info("initialized peer connections; fast-forwarding election ticks", {
      "forward-ticks": ticks,
      "election-ticks": electionTicks,
      "active-remote-members": active,
    });
    for (let i = 0; i < ticks; i++) node.tick();
  };
  cancel = clock.after(pollMs, look);
  return () => cancel();
}
