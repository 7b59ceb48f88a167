/** Ends the alarms of the members that a recovery leaves behind. */
import { type Entry, EntryType } from "../../core/raft/index.ts";
import { hexId, index, type MemberId, type Term } from "../../core/types.ts";
import type { Logger } from "../../ports/index.ts";
import { rpcpb } from "../../proto/index.ts";
import { decodeLogged } from "../requests.ts";

interface RecoveredLog {
  /** The alarms in the engine, and the entries that it has not applied. */
  readonly alarms: readonly rpcpb.AlarmMember[];
  readonly tail: readonly Entry[];
  readonly lastIndex: number;
  /** The term of the new entries. */
  readonly term: Term;
  /** The member that stays. */
  readonly self: MemberId;
}

/**
 * Returns entries to append. Deleting the alarms from the engine would let the tail apply writes
 * that their clients saw refused.
 */
export function disarmingEntries(log: RecoveredLog, logger: Logger): Entry[] {
  const { ACTIVATE, DEACTIVATE } = rpcpb.AlarmAction;
  const keyOf = (it: rpcpb.AlarmMember): string => `${it.memberId}/${it.alarm}`;
  const raised = new Map(log.alarms.map((it) => [keyOf(it), it]));
  for (const { type, data } of log.tail) {
    if (type !== EntryType.Normal || data.byteLength === 0) continue;
    const { alarm } = decodeLogged(data);
    if (alarm?.action === ACTIVATE) raised.set(keyOf(alarm), alarm);
    if (alarm?.action === DEACTIVATE) raised.delete(keyOf(alarm));
  }
  const left = [...raised.values()].filter((it) => it.memberId !== log.self);
  return left.map(({ memberId, alarm }, i) => {
    logger.warn("disarming the alarm of a former member", {
      "member-id": hexId(memberId),
      alarm: alarm === rpcpb.AlarmType.CORRUPT ? "CORRUPT" : "NOSPACE",
    });
    const request = rpcpb.newInternalRaftRequest({
      // etcd panics at a request without a header, and a member of etcd may join later.
      header: rpcpb.newRequestHeader(),
      alarm: { action: DEACTIVATE, memberId, alarm },
    });
    const data = rpcpb.encodeInternalRaftRequest(request);
    return { term: log.term, index: index(log.lastIndex + 1 + i), type: EntryType.Normal, data };
  });
}
