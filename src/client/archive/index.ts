/**
 * The client of quoinpb.Archive, and the records that it returns. It has its own entry point, so
 * that etcdctl does not load it and the package quoin-client does not promise it.
 */
import * as quoinpb from "../../proto/gen/quoinpb.ts";
import type { CallOptions, Calls } from "../calls.ts";
import { RpcError } from "../errors.ts";
import { type Method, methods } from "../methods.ts";
import { serverStream, type Trailers } from "../stream.ts";

export {
  type ArchivedEntry,
  entryChecksum,
  packEntries,
  unpackEntries,
} from "../../proto/archive/index.ts";
export { quoinpb };

const follow: Method<quoinpb.FollowRequest, quoinpb.FollowResponse> = {
  path: "/quoinpb.Archive/Follow",
  idempotent: true,
  encode: quoinpb.encodeFollowRequest,
  decode: quoinpb.decodeFollowResponse,
};

const keep: Method<quoinpb.KeepRequest, quoinpb.KeepResponse> = {
  path: "/quoinpb.Archive/Keep",
  idempotent: true,
  encode: quoinpb.encodeKeepRequest,
  decode: quoinpb.decodeKeepResponse,
};

const handover: Method<quoinpb.HandoverRequest, quoinpb.HandoverResponse> = {
  path: "/quoinpb.Archive/Handover",
  idempotent: true,
  encode: quoinpb.encodeHandoverRequest,
  decode: quoinpb.decodeHandoverResponse,
};

/** All methods need the role root. `follow` and `keep` concern one member, and work without a quorum. */
export class ArchiveClient {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /**
   * Yields the committed log after `request.after`, one batch in each period, until the caller
   * leaves. The first batch comes at once, and shows that the member has that entry. There is no
   * default timeout. `refusalOf` explains the errors.
   */
  async *follow(
    endpoint: string,
    request: Partial<quoinpb.FollowRequest>,
    options: CallOptions = {},
  ): AsyncGenerator<quoinpb.FollowResponse> {
    const whole = quoinpb.newFollowRequest(request);
    try {
      yield* serverStream(this.#client, follow, whole, { ...options, endpoint });
    } catch (error) {
      // The caller's next attempt then logs in again.
      if (error instanceof RpcError) this.#client.forgetToken(error.etcd);
      throw error;
    }
  }

  /** Asks the member to keep its log from `request.index` on, or renews that hold. */
  keep(
    endpoint: string,
    request: Partial<quoinpb.KeepRequest>,
    options: CallOptions = {},
  ): Promise<quoinpb.KeepResponse> {
    return this.#client.call(keep, quoinpb.newKeepRequest(request), { ...options, endpoint });
  }

  /**
   * Reads the cluster's handover record linearizably, or replaces it if `request.set` is given.
   * Errors: HandoverChanged, MemberTooOld, InvalidHandover. A request may be sent twice, so
   * HandoverChanged can follow its own success: read the record again.
   */
  handover(
    endpoint: string,
    request: Partial<quoinpb.HandoverRequest>,
    options: CallOptions = {},
  ): Promise<quoinpb.HandoverResponse> {
    const whole = quoinpb.newHandoverRequest(request);
    return this.#client.call(handover, whole, { ...options, endpoint });
  }
}

/**
 * LogCut: this member no longer has the entry, but another may. LogDiffers: it has another entry at
 * that index, so the cluster's data was replaced. LogNotApplied: it has not applied that index yet.
 * Unsupported: it is etcd or an older release.
 */
export type Refusal = "LogCut" | "LogDiffers" | "LogNotApplied" | "Unsupported";

/** Undefined for any other error. */
export function refusalOf(error: unknown): Refusal | undefined {
  if (!(error instanceof RpcError)) return undefined;
  if (error.code === "Unimplemented") return "Unsupported";
  const { etcd } = error;
  return etcd === "LogCut" || etcd === "LogDiffers" || etcd === "LogNotApplied" ? etcd : undefined;
}

/** Where a snapshot stands in the log, and the histories for which it is a base. */
export interface SnapshotPosition {
  readonly index: number;
  readonly term: number;
  readonly histories: readonly string[];
  /** As in quoinpb.Position. They prove which log the snapshot is of. Absent if they are unknown. */
  readonly checksum?: number;
  readonly prior?: number;
  /** When the view was opened, by the member's clock. Absent from older releases. */
  readonly timeMs?: number;
}

/** The histories that the snapshot's data descends from, nearest first. */
export const snapshotPast = (trailers: Trailers): string[] =>
  trailers.get("quoin-past")?.split(",") ?? [];

/**
 * The ID of the cluster's data, from a trailer of Status, which every user may call. Undefined if
 * the ID is late, and for etcd and older releases.
 */
export async function dataIdOf(client: Calls, options: CallOptions): Promise<string | undefined> {
  let id: string | undefined;
  // Only a stream reports its trailers, and on the wire a unary call is a stream of one message.
  const answers = serverStream(client, methods.status, {}, options, (trailers) => {
    id = trailers.get("quoin-data-id");
  });
  await Array.fromAsync(answers);
  return id;
}

/** Reads Snapshot's trailers. Undefined if they come from etcd or an older release. */
export function snapshotPosition(trailers: Trailers): SnapshotPosition | undefined {
  const index = Number(trailers.get("quoin-index"));
  const term = Number(trailers.get("quoin-term"));
  if (!Number.isSafeInteger(index) || !Number.isSafeInteger(term)) return undefined;
  const histories = trailers.get("quoin-histories")?.split(",") ?? [];
  const [checksum, prior, timeMs] = ["checksum", "prior", "time-ms"].map((name) =>
    Number(trailers.get(`quoin-${name}`)),
  );
  return {
    index,
    term,
    histories,
    ...(checksum && { checksum }),
    ...(prior && { prior }),
    ...(timeMs && { timeMs }),
  };
}
