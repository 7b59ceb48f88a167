/** What incoming frames may read and change in their connection. */
import type { ErrorCode } from "../../http2/wire.ts";
import type { ServerCall } from "../call.ts";
import type { Account } from "../limits/account.ts";
import type { MethodEntry } from "../method-table.ts";
import type { Outbox } from "./outbox.ts";
import type { RequestHead } from "./request-head.ts";
import type { StreamTable } from "./stream-table.ts";

export interface FrameTarget {
  readonly streams: StreamTable;
  readonly outbox: Outbox;
  readonly account: Account;
  readonly receiveMessageBytes: number;
  readonly headerListBytes: number;
  readonly onFields: ((fields: readonly string[]) => void) | undefined;
  readonly nowMs: number;
  readonly dead: boolean;
  readonly refusing: boolean;
  readonly full: boolean;
  control(frame: Uint8Array): void;
  fatal(code: ErrorCode, message: string): void;
  resetStream(id: number, code: ErrorCode): void;
  cancelled(id: number): void;
  newCall(id: number, head: RequestHead<MethodEntry>, endStream: boolean): void;
  credit(call: ServerCall): void;
  takeWindow(bytes: number): boolean;
  speak(): void;
  ping(payload: Uint8Array): void;
  pingAnswered(payload: Buffer): void;
  setInitialWindow(bytes: number, maxBytes: number): boolean;
  openWindow(bytes: number): boolean;
  openStreamWindow(id: number, bytes: number, maxBytes: number): boolean;
}
