// Paths and codecs of the Auth service's RPCs.

import { Reader } from "../proto/client/index.ts";
import * as p from "../proto/gen/rpcpb.ts";
import { method, read } from "./methods.ts";

/** etcd 3.5 and 3.6 answer with names as they have stored them, which need not be UTF-8. */
const withAnyNames =
  <Response>(readResponse: (reader: Reader) => Response) =>
  (bytes: Uint8Array): Response =>
    readResponse(new Reader(bytes, "stored"));

/** Authenticate is in methods.ts, because the client calls it by itself. */
export const authMethods = {
  enable: method("Auth/AuthEnable", p.encodeAuthEnableRequest, p.decodeAuthEnableResponse),
  disable: method("Auth/AuthDisable", p.encodeAuthDisableRequest, p.decodeAuthDisableResponse),
  status: read("Auth/AuthStatus", p.encodeAuthStatusRequest, p.decodeAuthStatusResponse),
  userAdd: method("Auth/UserAdd", p.encodeAuthUserAddRequest, p.decodeAuthUserAddResponse),
  userGet: read(
    "Auth/UserGet",
    p.encodeAuthUserGetRequest,
    withAnyNames(p.readAuthUserGetResponse),
  ),
  userList: read(
    "Auth/UserList",
    p.encodeAuthUserListRequest,
    withAnyNames(p.readAuthUserListResponse),
  ),
  userDelete: method(
    "Auth/UserDelete",
    p.encodeAuthUserDeleteRequest,
    p.decodeAuthUserDeleteResponse,
  ),
  userChangePassword: method(
    "Auth/UserChangePassword",
    p.encodeAuthUserChangePasswordRequest,
    p.decodeAuthUserChangePasswordResponse,
  ),
  userGrantRole: method(
    "Auth/UserGrantRole",
    p.encodeAuthUserGrantRoleRequest,
    p.decodeAuthUserGrantRoleResponse,
  ),
  userRevokeRole: method(
    "Auth/UserRevokeRole",
    p.encodeAuthUserRevokeRoleRequest,
    p.decodeAuthUserRevokeRoleResponse,
  ),
  roleAdd: method("Auth/RoleAdd", p.encodeAuthRoleAddRequest, p.decodeAuthRoleAddResponse),
  roleGet: read("Auth/RoleGet", p.encodeAuthRoleGetRequest, p.decodeAuthRoleGetResponse),
  roleList: read(
    "Auth/RoleList",
    p.encodeAuthRoleListRequest,
    withAnyNames(p.readAuthRoleListResponse),
  ),
  roleDelete: method(
    "Auth/RoleDelete",
    p.encodeAuthRoleDeleteRequest,
    p.decodeAuthRoleDeleteResponse,
  ),
  roleGrantPermission: method(
    "Auth/RoleGrantPermission",
    p.encodeAuthRoleGrantPermissionRequest,
    p.decodeAuthRoleGrantPermissionResponse,
  ),
  roleRevokePermission: method(
    "Auth/RoleRevokePermission",
    p.encodeAuthRoleRevokePermissionRequest,
    p.decodeAuthRoleRevokePermissionResponse,
  ),
} as const;
