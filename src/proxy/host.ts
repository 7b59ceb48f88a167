// What the proxies need from the process that runs them.

import type { ProgramLogger } from "../io/index.ts";
import type { Clock } from "../ports/index.ts";
import type { RpcLimits } from "../rpc/index.ts";

/** The settings from which a member or a proxy derives its limits. */
export interface LimitFlags {
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly grpcKeepAliveMinTimeMs: number;
  readonly grpcKeepAliveIntervalMs: number;
  readonly grpcKeepAliveTimeoutMs: number;
}

/** Ends the connections of a proxy that has started. */
export type Drain = () => Promise<void>;

export interface ProxyHost {
  readonly clock: Clock;
  readonly logger: ProgramLogger;
  limits(flags: LimitFlags): RpcLimits;
  /** Reports that the proxy is ready. After a stop signal, it awaits `drain` and ends the process. */
  serve(drain: Drain): Promise<void>;
}

/** A member's defaults. */
export const defaultLimitFlags: LimitFlags = {
  maxRequestBytes: 1.5 * 1024 * 1024,
  maxConcurrentStreams: 2 ** 32 - 1,
  grpcKeepAliveMinTimeMs: 5000,
  grpcKeepAliveIntervalMs: 2 * 3_600_000,
  grpcKeepAliveTimeoutMs: 20_000,
};
