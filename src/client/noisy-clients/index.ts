/**
 * The client of quoinpb.Clients. It has its own entry point, so that etcdctl does not load it and the
 * package quoin-client does not promise it.
 */
import * as usagepb from "../../proto/gen/usagepb.ts";
import type { CallOptions, Calls } from "../calls.ts";
import type { Method } from "../methods.ts";

export { shownEndpoint } from "../errors.ts";
export { usagepb };

const top: Method<usagepb.TopRequest, usagepb.TopResponse> = {
  path: "/quoinpb.Clients/Top",
  idempotent: true,
  encode: usagepb.encodeTopRequest,
  decode: usagepb.decodeTopResponse,
};

const caps: Method<usagepb.CapsRequest, usagepb.CapsResponse> = {
  path: "/quoinpb.Clients/Caps",
  idempotent: true,
  encode: usagepb.encodeCapsRequest,
  decode: usagepb.decodeCapsResponse,
};

/** Both methods need the role root. etcd answers Unimplemented. */
export class ClientsClient {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /** What clients have taken from one member. It works on a learner, and without a quorum. */
  top(
    endpoint: string,
    request: Partial<usagepb.TopRequest>,
    options: CallOptions = {},
  ): Promise<usagepb.TopResponse> {
    return this.#client.call(top, usagepb.newTopRequest(request), { ...options, endpoint });
  }

  /**
   * Returns the cluster's caps, after replacing one if `set` is given. A cap without a limit is removed.
   * Errors: those of a write, InvalidCap and TooManyCaps.
   */
  caps(set?: Partial<usagepb.Cap>, options: CallOptions = {}): Promise<usagepb.CapsResponse> {
    return this.#client.call(
      caps,
      usagepb.newCapsRequest(set && { set: usagepb.newCap(set) }),
      options,
    );
  }
}
