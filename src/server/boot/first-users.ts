/**
 * The requests with which a new cluster's log turns authentication on. They are committed before
 * the first start, so no client ever finds the cluster open.
 */
import { root } from "../../core/auth/index.ts";
import { rpcpb } from "../../proto/index.ts";

/** Who gets the role root. The user root always does, because etcd requires it. */
export interface FirstUsers {
  /** They have no password until they are given one, so only a certificate identifies them. */
  readonly rootUsers: readonly string[];
  /** `passwordHash` is from bcrypt. */
  readonly login?: { readonly name: string; readonly passwordHash: string } | undefined;
  /** Random. Peers tell two clusters with equal names apart by their first request. */
  readonly requestId: bigint;
}

export function firstUserRequests({ rootUsers, login, requestId }: FirstUsers): Uint8Array[] {
  const names = new Set([root, ...rootUsers, ...(login ? [login.name] : [])]);
  const users = [...names].flatMap((name): Partial<rpcpb.InternalRaftRequest>[] => {
    const hash = name === login?.name ? login.passwordHash : "";
    const hashedPassword = Buffer.from(hash).toString("base64");
    return [
      { authUserAdd: { name, password: "", hashedPassword, options: { noPassword: false } } },
      { authUserGrantRole: { user: name, role: root } },
    ];
  });
  return [...users, { authEnable: {} }].map((request, at) => {
    const id = at === 0 ? requestId : 0n;
    return rpcpb.encodeInternalRaftRequest(rpcpb.newInternalRaftRequest({ ...request, id }));
  });
}
