// `client.cluster`: lists and changes the cluster's members.

import type { MemberId } from "../core/types.ts";
import type { rpcpb } from "../proto/client/index.ts";
import type { CallOptions, Calls } from "./calls.ts";
import { methods } from "./methods.ts";

/** Each response lists the members after the change. */
export class Cluster {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /** With `linearizable: false`, one member answers from its own state and needs no quorum. */
  memberList(
    options: CallOptions & { readonly linearizable?: boolean } = {},
  ): Promise<rpcpb.MemberListResponse> {
    return this.#client.call(
      methods.memberList,
      { linearizable: options.linearizable ?? true },
      options,
    );
  }

  /** Throws PeerURLExist, MemberNotEnoughStarted, TooManyLearners (RpcError.etcd). */
  memberAdd(
    peerURLs: readonly string[],
    options: CallOptions & { readonly learner?: boolean } = {},
  ): Promise<rpcpb.MemberAddResponse> {
    const request = { peerURLs: [...peerURLs], isLearner: options.learner ?? false };
    return this.#client.call(methods.memberAdd, request, options);
  }

  /** Throws MemberNotFound, MemberNotLearner, LearnerNotReady (try again later). */
  memberPromote(id: MemberId, options?: CallOptions): Promise<rpcpb.MemberPromoteResponse> {
    return this.#client.call(methods.memberPromote, { id }, options);
  }

  /** Throws MemberNotFound, MemberNotEnoughStarted, Unhealthy. */
  memberRemove(id: MemberId, options?: CallOptions): Promise<rpcpb.MemberRemoveResponse> {
    return this.#client.call(methods.memberRemove, { id }, options);
  }

  memberUpdate(
    id: MemberId,
    peerURLs: readonly string[],
    options?: CallOptions,
  ): Promise<rpcpb.MemberUpdateResponse> {
    return this.#client.call(methods.memberUpdate, { id, peerURLs: [...peerURLs] }, options);
  }
}
