/** The causes for which a member refuses a request before the log, with their errors and counts. */
import { EtcdError, type EtcdErrorCode } from "../proto/index.ts";

/** Many causes share an error, because clients know only etcd's. docs/noisy-clients.md explains each. */
const errors = {
  Starting: "RequestTooManyRequests",
  SteppedAside: "SteppedAside",
  Closed: "Closed",
  OverCap: "RequestTooManyRequests",
  RequestQueueFull: "RequestTooManyRequests",
  Learner: "NotSupportedForLearner",
  NoLeader: "NoLeader",
  Stopped: "Stopped",
  NoRoomForTenant: "RequestTooManyRequests",
  NoSpace: "NoSpace",
  ApplyBehind: "RequestTooManyRequests",
  WriteQueueFull: "RequestTooManyRequests",
  TooLarge: "RequestTooLarge",
} as const satisfies Record<string, EtcdErrorCode>;

export type RefusalCause = keyof typeof errors;

export class Refusals {
  /** Since the start. */
  readonly counts = new Map<string, number>(Object.keys(errors).map((cause) => [cause, 0]));

  refuse(cause: RefusalCause): EtcdError {
    this.counts.set(cause, (this.counts.get(cause) ?? 0) + 1);
    return new EtcdError(errors[cause]);
  }
}
