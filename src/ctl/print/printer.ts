// The interface that every output format implements.

import { CommandError, exitCode } from "../../cli/index.ts";
import type { rpcpb } from "../../proto/client/index.ts";

export interface EndpointHealth {
  readonly endpoint: string;
  readonly health: boolean;
  /** As Go prints a duration; empty when there was no connection. */
  readonly took: string;
  /** Empty when healthy. */
  readonly error: string;
}

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: rpcpb.StatusResponse;
}

export interface EndpointHashKv {
  readonly endpoint: string;
  readonly hashKv: rpcpb.HashKVResponse;
}

/** If a format does not support a response, the command exits with code 4. */
export interface Printer {
  readonly kind: "fields" | "json" | "protobuf" | "simple" | "table";
  put(r: rpcpb.PutResponse): void;
  /** Only the simple printer supports `valueOnly`. */
  get(r: rpcpb.RangeResponse, valueOnly: boolean): void;
  del(r: rpcpb.DeleteRangeResponse): void;
  txn(r: rpcpb.TxnResponse): void;
  watch(r: rpcpb.WatchResponse): void;
  grant(r: rpcpb.LeaseGrantResponse): void;
  revoke(id: bigint, r: rpcpb.LeaseRevokeResponse): void;
  keepAlive(r: rpcpb.LeaseKeepAliveResponse): void;
  timeToLive(r: rpcpb.LeaseTimeToLiveResponse, keys: boolean): void;
  leases(r: rpcpb.LeaseLeasesResponse): void;
  memberAdd(r: rpcpb.MemberAddResponse): void;
  memberRemove(id: bigint, r: rpcpb.MemberRemoveResponse): void;
  memberUpdate(id: bigint, r: rpcpb.MemberUpdateResponse): void;
  memberPromote(id: bigint, r: rpcpb.MemberPromoteResponse): void;
  memberList(r: rpcpb.MemberListResponse): void;
  endpointHealth(list: readonly EndpointHealth[]): void;
  endpointStatus(list: readonly EndpointStatus[]): void;
  endpointHashKv(list: readonly EndpointHashKv[]): void;
  moveLeader(leader: bigint, target: bigint, r: rpcpb.MoveLeaderResponse): void;
  downgrade(action: string, r: rpcpb.DowngradeResponse): void;
  alarm(r: rpcpb.AlarmResponse): void;
  /**
   * Prints a change of users or roles. The response has only a header, so the simple format prints
   * `text`.
   */
  changed(text: string, r: { readonly header: rpcpb.ResponseHeader | undefined }): void;
  roleGet(role: string, r: rpcpb.AuthRoleGetResponse): void;
  roleList(r: rpcpb.AuthRoleListResponse): void;
  userGet(name: string, r: rpcpb.AuthUserGetResponse): void;
  userList(r: rpcpb.AuthUserListResponse): void;
  authStatus(r: rpcpb.AuthStatusResponse): void;
}

/** Returns the method for responses that `format` does not support. */
export const unsupported = (format: string) => (): never => {
  throw new CommandError(exitCode.badFeature, `${format} not supported as output format`);
};

export const alarmName = (alarm: rpcpb.AlarmType): string =>
  ["NONE", "NOSPACE", "CORRUPT"][alarm] ?? String(alarm);
