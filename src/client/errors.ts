// RpcError, and functions that classify failed requests.

import { type EtcdErrorCode, etcdErrorByText } from "../proto/client/index.ts";
import { CallFailure, DialFailure, statusNames } from "../rpc/client/index.ts";

/** Name of a gRPC status code. */
export type CodeName = (typeof statusNames)[number];

/**
 * A request was refused or did not reach a server. `message` is the server's exact text. If that
 * text is one of etcd's errors, `etcd` holds its name.
 */
export class RpcError extends Error {
  override readonly name = "RpcError";
  /** gRPC status code (grpc/grpc doc/statuscodes.md). */
  readonly status: number;
  readonly code: CodeName;
  readonly etcd: EtcdErrorCode | undefined;
  /** The endpoint that answered or was tried last. */
  readonly endpoint: string;

  constructor(grpcStatus: number, text: string, endpoint: string, cause?: unknown) {
    super(text, { cause });
    this.status = grpcStatus;
    this.code = statusNames[grpcStatus] ?? "Unknown";
    this.etcd = etcdErrorByText(text);
    this.endpoint = endpoint;
  }
}

/** True when `error` is the server's error of that name (as in etcd's rpctypes, without Err). */
export const isEtcdError = (error: unknown, code: EtcdErrorCode): error is RpcError =>
  error instanceof RpcError && error.etcd === code;

/** Converts a transport error to RpcError. Other errors are returned unchanged. */
export const toRpcError = (error: unknown, endpoint: string): unknown =>
  error instanceof CallFailure ? new RpcError(error.status, error.message, endpoint, error) : error;

/** The server did not start the call, so even a write may be sent again. */
export const isUnprocessed = (error: unknown): boolean =>
  error instanceof RpcError && error.cause instanceof CallFailure && error.cause.isUnprocessed;

/** No connection was made, so nothing was sent. Only Connection creates such errors. */
export const isDialError = (error: unknown): boolean =>
  error instanceof RpcError && error.cause instanceof DialFailure;

/** Removes the user and password from an endpoint, for use in messages. */
export const shownEndpoint = (endpoint: string): string => endpoint.replace(/\/\/[^/@]*@/, "//");

/** Returns `URL: REASON` if the call failed because no connection could be made. */
export function connectionProblem(error: RpcError): string | undefined {
  const { cause, endpoint } = error;
  if (cause instanceof DialFailure) return `${shownEndpoint(endpoint)}: ${cause.message}`;
  return cause instanceof RpcError ? connectionProblem(cause) : undefined;
}

/** The deadline passed before an answer came; the text is Go's, which etcd's tools print. */
export const deadlineExceeded = (endpoint: string, cause?: unknown): RpcError =>
  new RpcError(4, "context deadline exceeded", endpoint, cause);
