// `client.auth`: manages users and roles, and enables or disables authentication.

import type { authpb } from "../proto/client/index.ts";
import * as rpcpb from "../proto/gen/rpcpb.ts";
import { authMethods } from "./auth-methods.ts";
import type { CallOptions, Calls } from "./calls.ts";
import { type Bytes, toBytes } from "./kv.ts";

/** One key, or the range [key, rangeEnd). A `rangeEnd` of one zero byte means no upper bound. */
export interface PermissionRange {
  readonly key: Bytes;
  readonly rangeEnd?: Bytes;
}

/**
 * While authentication is enabled, changes need the root role. Methods throw RpcError, whose `etcd`
 * field names the error, such as UserNotFound.
 */
export class Auth {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /** Throws RootUserNotExist, RootRoleNotExist. */
  enable(options?: CallOptions): Promise<rpcpb.AuthEnableResponse> {
    return this.#client.call(authMethods.enable, {}, options);
  }

  disable(options?: CallOptions): Promise<rpcpb.AuthDisableResponse> {
    return this.#client.call(authMethods.disable, {}, options);
  }

  /** Reports whether authentication is enabled. */
  status(options?: CallOptions): Promise<rpcpb.AuthStatusResponse> {
    return this.#client.call(authMethods.status, {}, options);
  }

  /** With `noPassword`, the user can authenticate only by the CN of a client certificate. */
  userAdd(
    name: string,
    password: string,
    options: CallOptions & { readonly noPassword?: boolean } = {},
  ): Promise<rpcpb.AuthUserAddResponse> {
    const request = rpcpb.newAuthUserAddRequest({
      name,
      password,
      options: { noPassword: options.noPassword ?? false },
    });
    return this.#client.call(authMethods.userAdd, request, options);
  }

  userGet(name: string, options?: CallOptions): Promise<rpcpb.AuthUserGetResponse> {
    return this.#client.call(authMethods.userGet, { name }, options);
  }

  userList(options?: CallOptions): Promise<rpcpb.AuthUserListResponse> {
    return this.#client.call(authMethods.userList, {}, options);
  }

  userDelete(name: string, options?: CallOptions): Promise<rpcpb.AuthUserDeleteResponse> {
    return this.#client.call(authMethods.userDelete, { name }, options);
  }

  userChangePassword(
    name: string,
    password: string,
    options?: CallOptions,
  ): Promise<rpcpb.AuthUserChangePasswordResponse> {
    const request = rpcpb.newAuthUserChangePasswordRequest({ name, password });
    return this.#client.call(authMethods.userChangePassword, request, options);
  }

  userGrantRole(
    user: string,
    role: string,
    options?: CallOptions,
  ): Promise<rpcpb.AuthUserGrantRoleResponse> {
    return this.#client.call(authMethods.userGrantRole, { user, role }, options);
  }

  userRevokeRole(
    name: string,
    role: string,
    options?: CallOptions,
  ): Promise<rpcpb.AuthUserRevokeRoleResponse> {
    return this.#client.call(authMethods.userRevokeRole, { name, role }, options);
  }

  roleAdd(name: string, options?: CallOptions): Promise<rpcpb.AuthRoleAddResponse> {
    return this.#client.call(authMethods.roleAdd, { name }, options);
  }

  roleGet(role: string, options?: CallOptions): Promise<rpcpb.AuthRoleGetResponse> {
    return this.#client.call(authMethods.roleGet, { role }, options);
  }

  roleList(options?: CallOptions): Promise<rpcpb.AuthRoleListResponse> {
    return this.#client.call(authMethods.roleList, {}, options);
  }

  roleDelete(role: string, options?: CallOptions): Promise<rpcpb.AuthRoleDeleteResponse> {
    return this.#client.call(authMethods.roleDelete, { role }, options);
  }

  /** `permType` is READ, WRITE or READWRITE of `PermissionType`. */
  roleGrantPermission(
    name: string,
    permType: authpb.PermissionType,
    range: PermissionRange,
    options?: CallOptions,
  ): Promise<rpcpb.AuthRoleGrantPermissionResponse> {
    const perm = { permType, ...bytesOf(range) };
    return this.#client.call(authMethods.roleGrantPermission, { name, perm }, options);
  }

  roleRevokePermission(
    role: string,
    range: PermissionRange,
    options?: CallOptions,
  ): Promise<rpcpb.AuthRoleRevokePermissionResponse> {
    const request = { role, ...bytesOf(range) };
    return this.#client.call(authMethods.roleRevokePermission, request, options);
  }
}

const bytesOf = ({
  key,
  rangeEnd,
}: PermissionRange): { key: Uint8Array; rangeEnd: Uint8Array } => ({
  key: toBytes(key),
  rangeEnd: toBytes(rangeEnd ?? ""),
});
