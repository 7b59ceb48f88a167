// What the main thread and a client thread tell each other beside the calls.

import type { Socket } from "node:net";
import type { Fields } from "../../ports/index.ts";
import type { MethodShape, RpcLimits, ServerStats, SparedCalls } from "../../rpc/index.ts";
import type { ServingState } from "../../tls/index.ts";

/** A thread's `workerData`. */
export interface ThreadSettings {
  readonly methods: readonly MethodShape[];
  readonly limits: RpcLimits;
  readonly usage: Int32Array;
  readonly row: number;
  readonly goAwayAfter: readonly string[] | undefined;
  /** False if the port serves only gRPC. */
  readonly servesHttp: boolean;
  readonly timesCalls: boolean;
  readonly reportsFields: boolean;
  readonly logsDebug: boolean;
}

/** What a listening socket accepts. */
export interface PortKind {
  readonly plain: boolean;
  readonly secure: boolean;
}

/** Gives a thread a connection. It travels beside the link, which carries only bytes. */
export interface PassedSocket extends PortKind {
  readonly socket: Socket;
  /** Set if the thread does not have the newest certificates. */
  readonly tls: ServingState | undefined;
}

/** Each of these is answered by a `done` note with the same number. */
export type Question =
  | { readonly kind: "stats" }
  | { readonly kind: "dismiss"; readonly noticeMs: number }
  | { readonly kind: "drain"; readonly timeoutMs: number; readonly spared: SparedCalls | undefined }
  | { readonly kind: "close" };

export type NoteToThread =
  | (Question & { readonly number: number })
  | { readonly kind: "shed" }
  | { readonly kind: "goAway" }
  | { readonly kind: "greeting"; readonly greetsLate: boolean }
  | { readonly kind: "away"; readonly isAway: boolean };

export type NoteFromThread =
  | {
      readonly kind: "done";
      readonly number: number;
      readonly stats: ServerStats;
      readonly cpuSeconds: number;
    }
  /** A connection that was passed to the thread has closed. */
  | { readonly kind: "closed" }
  | { readonly kind: "fields"; readonly fields: readonly string[] }
  | {
      readonly kind: "log";
      readonly level: "debug" | "info" | "warn" | "error";
      readonly msg: string;
      readonly fields: Fields;
    };

/** The tag of a connection without TLS on a port that serves TLS too. */
export const plainOnMixedPort = 1;

/** The interval at which each thread measures its load and reviews its share of the limits. */
export const tickMs = 1000;
