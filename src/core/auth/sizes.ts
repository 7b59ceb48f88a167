/** Estimates the space that users and roles take, for the quota. */
import type { Permission, Role, User } from "./types.ts";

/** Added for each user, role, granted role and permission, so that short ones count too. */
const overheadBytes = 64;

export const sumOf = <T>(items: readonly T[], bytesOf: (item: T) => number): number =>
  items.reduce((sum, item) => sum + bytesOf(item), 0);

export const nameBytes = (name: string): number => overheadBytes + name.length;

export const permissionBytes = ({ key, rangeEnd }: Permission): number =>
  overheadBytes + key.byteLength + rangeEnd.byteLength;

export const userBytes = (user: User | undefined): number =>
  user === undefined
    ? 0
    : nameBytes(user.name) + user.password.byteLength + sumOf(user.roles, nameBytes);

export const roleBytes = (role: Role | undefined): number =>
  role === undefined ? 0 : nameBytes(role.name) + sumOf(role.permissions, permissionBytes);
