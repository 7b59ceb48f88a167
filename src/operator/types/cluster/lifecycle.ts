/** Requested restarts and leader changes of an EtcdCluster, and the days of its maintenance windows. */
import type { MemberRequest } from "../generated/spec.ts";
import type { RestartStatus } from "../generated/status.ts";

/** The last request that the operator has taken, and its outcome. */
export type RequestStatus = Omit<RestartStatus, "podUIDs">;

export const weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"] as const;

export const isSameRequest = (a?: MemberRequest, b?: MemberRequest): boolean =>
  a?.requestedAt === b?.requestedAt && a?.member === b?.member;
