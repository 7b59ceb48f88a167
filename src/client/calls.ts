// The options of a call, and what the client's services use to make calls.

import type { EtcdErrorCode } from "../proto/client/index.ts";
import type { CallContext, Connection } from "./connection.ts";
import type { Method } from "./methods.ts";

export interface CallOptions {
  /** Timeout in milliseconds for the whole call, including retries. */
  readonly timeoutMs?: number;
  /**
   * Aborting rejects the call with the signal's reason. A request that was sent may still take
   * effect. If the signal has already aborted, the call rejects without yielding to the event loop,
   * so a retry loop must check the signal.
   */
  readonly signal?: AbortSignal;
  /** Use only this endpoint. It need not be in the client's list. */
  readonly endpoint?: string;
  /** For streams: end with NoLeader when the member has had no leader for a while. */
  readonly requireLeader?: boolean;
}

export interface Connected {
  connection: Connection;
  context: CallContext;
  /** Makes the client ask its other endpoints first. Absent if the call has no other. */
  passOver?: () => void;
}

/** Implemented by Client. */
export interface Calls {
  readonly endpoints: readonly string[];
  call<Q, R>(method: Method<Q, R>, request: Q, options?: CallOptions): Promise<R>;
  connect(options?: CallOptions): Promise<Connected>;
  forgetToken(refusal: EtcdErrorCode | undefined): boolean;
}
