/** Holds the cluster's active alarms. Source: etcd server/etcdserver/api/v3alarm. */
import type { MemberId } from "../../core/types.ts";
import type { Logger } from "../../ports/index.ts";
import { rpcpb } from "../../proto/index.ts";

/** Limits the alarms kept for metrics, because root can raise alarms for arbitrary member IDs. */
const seenMax = 1000;

export class Alarms {
  readonly #active = new Map<string, rpcpb.AlarmMember>();
  /** Every alarm raised since the start. */
  readonly #seen = new Map<string, rpcpb.AlarmMember>();

  /** All alarms of a type; NONE means every type. In order of type, then member. */
  list(type: rpcpb.AlarmType = rpcpb.AlarmType.NONE): rpcpb.AlarmMember[] {
    return [...this.#active.values()]
      .filter((a) => type === rpcpb.AlarmType.NONE || a.alarm === type)
      .sort((a, b) => a.alarm - b.alarm || (a.memberId < b.memberId ? -1 : 1));
  }

  /** Yields every alarm raised since the start, and whether it is still active. */
  *seen(): Generator<readonly [alarm: rpcpb.AlarmMember, isRaised: boolean]> {
    for (const [key, alarm] of this.#seen) yield [alarm, this.#active.has(key)];
  }

  get none(): boolean {
    return this.#active.size === 0;
  }

  has(type: rpcpb.AlarmType): boolean {
    return this.list(type).length > 0;
  }

  /** Does nothing if the alarm is already active. */
  activate(alarm: rpcpb.AlarmMember): void {
    const key = keyOf(alarm.memberId, alarm.alarm);
    this.#active.set(key, alarm);
    if (this.#seen.size < seenMax) this.#seen.set(key, alarm);
  }

  /** False when it was not raised. */
  deactivate(alarm: rpcpb.AlarmMember): boolean {
    return this.#active.delete(keyOf(alarm.memberId, alarm.alarm));
  }

  reset(): void {
    this.#active.clear();
  }
}

/** The texts are etcd 3.5's. Each member's alarm gets a line, also when a start replays it. */
export function logAlarm(logger: Logger, { action, alarm, memberId }: rpcpb.AlarmRequest): void {
  if (action === rpcpb.AlarmAction.GET) return;
  logger.warn(action === rpcpb.AlarmAction.ACTIVATE ? "alarm raised" : "alarm disarmed", {
    alarm: Object.entries(rpcpb.AlarmType).find(([, it]) => it === alarm)?.[0] ?? alarm,
    from: memberId.toString(16),
  });
}

const keyOf = (id: MemberId, type: rpcpb.AlarmType): string => `${type}/${id}`;
