/**
 * Decodes the rows other than revisions. A start loads its state with these readers. An import runs
 * them too, so that no data directory is made that cannot start.
 */
import type { Role, User } from "../../core/auth/index.ts";
import { clusterFromRows } from "../../core/membership/index.ts";
import type { ClusterId } from "../../core/types.ts";
import { textOfBytes } from "../../lib/bytes/byte-text.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Row } from "../../ports/index.ts";
import { authpb, decodeStoredUser, leasepb, quotapb, rpcpb } from "../../proto/index.ts";
import type { RowKind } from "../backend/index.ts";
import { damaged } from "./bolt/leaf.ts";

export const leaseOfRow = ([, value]: Row): leasepb.Lease => leasepb.decodeLease(value);

export const alarmOfRow = ([key]: Row): rpcpb.AlarmMember => rpcpb.decodeAlarmMember(key);

export function roleOfRow([, value]: Row): Role {
  const role = authpb.decodeRole(value);
  return { name: textOfBytes(role.name), permissions: role.keyPermission };
}

export function userOfRow([, value]: Row): User {
  const user = decodeStoredUser(value);
  return { ...user, name: textOfBytes(user.name) };
}

/** What a row of the bucket `auth` sets. */
export function authSettingOfRow([key, value]: Row): { enabled?: boolean; revision?: number } {
  const name = toLatin1(key);
  if (name === "authEnabled") return { enabled: value.length === 1 && value[0] === 1 };
  return name === "authRevision" ? { revision: Number(Buffer.from(value).readBigUInt64BE()) } : {};
}

const membershipReader =
  (bucket: "members" | "members_removed" | "cluster") =>
  ([key, value]: Row): void => {
    const state = clusterFromRows(0n as ClusterId, [{ bucket, key, value }]);
    if (!state.ok) throw new Error(state.error);
  };

/** The buckets that a start reads whole. Each has the name of its kind of row. */
export type StateBucket = Exclude<RowKind, "rev" | "meta" | "index">;

const readers: Readonly<Record<StateBucket, (row: Row) => unknown>> = {
  alarm: alarmOfRow,
  auth: authSettingOfRow,
  authRoles: roleOfRow,
  authUsers: userOfRow,
  cluster: membershipReader("cluster"),
  lease: leaseOfRow,
  members: membershipReader("members"),
  members_removed: membershipReader("members_removed"),
};

export const stateBuckets = Object.keys(readers) as readonly StateBucket[];

/** Throws SnapshotError if a start could not read one of the rows. It keeps none of them. */
export function checkRows(file: string, bucket: StateBucket, rows: readonly Row[]): void {
  for (const row of rows) {
    try {
      readers[bucket](row);
    } catch (error) {
      const key = Buffer.from(row[0].subarray(0, 64)).toString("hex");
      throw damaged(file, `row ${key} of the bucket ${bucket} is unreadable (${messageOf(error)})`);
    }
  }
}

/** Like `checkRows`, for the meta row that has the quotas by prefix. */
export function checkQuotas(file: string, row: Uint8Array | undefined): void {
  try {
    if (row !== undefined) quotapb.decodeStored(row);
  } catch (error) {
    throw damaged(file, `its quotas by prefix are unreadable (${messageOf(error)})`);
  }
}
