// `client.maintenance`: status, hashes, alarms, snapshots and leadership transfer.

import type { MemberId, Revision } from "../core/types.ts";
import type { rpcpb } from "../proto/client/index.ts";
import type { CallOptions, Calls } from "./calls.ts";
import { RpcError } from "./errors.ts";
import { methods } from "./methods.ts";
import { serverStream, type Trailers } from "./stream.ts";

/** Methods that concern one member take its endpoint. */
export class Maintenance {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  status(endpoint: string, options: CallOptions = {}): Promise<rpcpb.StatusResponse> {
    return this.#client.call(methods.status, {}, { ...options, endpoint });
  }

  /** Hashes the history up to `revision`. 0 means the current revision. */
  hashKv(endpoint: string, revision = 0, options: CallOptions = {}): Promise<rpcpb.HashKVResponse> {
    return this.#client.call(
      methods.hashKv,
      { revision: revision as Revision },
      { ...options, endpoint },
    );
  }

  /**
   * Transfers leadership to a voter. The request must go to the leader. Without `options.endpoint`,
   * the client looks for it among its endpoints. Throws NotLeader, BadLeaderTransferee.
   */
  async moveLeader(target: MemberId, options: CallOptions = {}): Promise<rpcpb.MoveLeaderResponse> {
    const endpoint = options.endpoint ?? (await this.#leaderEndpoint(options));
    return this.#client.call(methods.moveLeader, { targetId: target }, { ...options, endpoint });
  }

  /** Action 0 get, 1 activate, 2 deactivate; member 0 = all; alarm 0 any, 1 NOSPACE, 2 CORRUPT. */
  alarm(request: rpcpb.AlarmRequest, options?: CallOptions): Promise<rpcpb.AlarmResponse> {
    return this.#client.call(methods.alarm, request, options);
  }

  defragment(endpoint: string, options: CallOptions = {}): Promise<rpcpb.DefragmentResponse> {
    return this.#client.call(methods.defragment, {}, { ...options, endpoint });
  }

  /** Action 0 validate, 1 enable, 2 cancel; `version` is "" for cancel. */
  downgrade(
    action: rpcpb.DowngradeAction,
    version: string,
    options?: CallOptions,
  ): Promise<rpcpb.DowngradeResponse> {
    return this.#client.call(methods.downgrade, { action, version }, options);
  }

  /**
   * Yields the snapshot file in chunks. The last chunk is the SHA-256 of the others. There is no
   * default timeout. After a complete stream, `onTrailers` gets the gRPC trailers. Quoin describes
   * the file in them (quoin-revision and others). etcd does not.
   */
  async *snapshot(
    options: CallOptions & { readonly onTrailers?: (trailers: Trailers) => void } = {},
  ): AsyncGenerator<rpcpb.SnapshotResponse> {
    yield* serverStream(this.#client, methods.snapshot, {}, options, options.onTrailers);
  }

  async #leaderEndpoint(options: CallOptions): Promise<string> {
    const answers = await Promise.allSettled(
      this.#client.endpoints.map(async (endpoint) => {
        const answer = await this.status(endpoint, options);
        return { endpoint, leads: answer.leader === answer.header?.memberId };
      }),
    );
    for (const answer of answers) {
      if (answer.status === "fulfilled" && answer.value.leads) return answer.value.endpoint;
    }
    throw new RpcError(9, `no leader endpoint given at [${this.#client.endpoints.join(" ")}]`, "");
  }
}
