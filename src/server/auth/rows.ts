/** Reads and writes the auth rows in etcd's exact format (server/storage/schema/auth*.go). */
import type { AuthRows, AuthStore, Permission, Role, User } from "../../core/auth/index.ts";
import { bytesOfText } from "../../lib/bytes/byte-text.ts";
import { authpb } from "../../proto/index.ts";
import type { Backend } from "../../storage/backend/index.ts";
import { authSettingOfRow, roleOfRow, userOfRow } from "../../storage/snapshot/index.ts";

const enabledKey = Buffer.from("authEnabled");
const revisionKey = Buffer.from("authRevision");

export const permissionToProto = (p: Permission): authpb.Permission =>
  authpb.newPermission({
    permType: p.permType as authpb.PermissionType,
    key: p.key,
    rangeEnd: p.rangeEnd,
  });

/** `backend` is a function, because installing a snapshot replaces the backend. */
export function authRows(backend: () => Backend): AuthRows {
  return {
    putUser: ({ name, password, roles, options }) => {
      const key = bytesOfText(name);
      const user = authpb.newUser({ name: key, password, roles: [...roles], options });
      backend().putRow("authUsers", key, authpb.encodeUser(user));
    },
    deleteUser: (name) => backend().deleteRow("authUsers", bytesOfText(name)),
    putRole: ({ name, permissions }) => {
      const key = bytesOfText(name);
      const role = { name: key, keyPermission: permissions.map(permissionToProto) };
      backend().putRow("authRoles", key, authpb.encodeRole(role));
    },
    deleteRole: (name) => backend().deleteRow("authRoles", bytesOfText(name)),
    putEnabled: (enabled) => backend().putRow("auth", enabledKey, Uint8Array.of(enabled ? 1 : 0)),
    putRevision: (revision) => {
      const value = Buffer.alloc(8);
      value.writeBigUInt64BE(BigInt(revision));
      backend().putRow("auth", revisionKey, value);
    },
  };
}

/** Reads all auth rows, and then replaces the store's contents in one step. */
export async function restoreAuth(backend: Backend, store: AuthStore): Promise<void> {
  const roles: Role[] = [];
  const users: User[] = [];
  const settings = { enabled: false, revision: 0 };
  for await (const rows of backend.scan("authRoles")) {
    for (const row of rows) roles.push(roleOfRow(row));
  }
  for await (const rows of backend.scan("authUsers")) {
    for (const row of rows) users.push(userOfRow(row));
  }
  for await (const rows of backend.scan("auth")) {
    for (const row of rows) Object.assign(settings, authSettingOfRow(row));
  }
  store.restore({ users, roles, ...settings });
}
