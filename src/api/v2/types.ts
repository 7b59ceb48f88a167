/** What the routes under /v2/ are given. */
import type { Clock, Logger } from "../../ports/index.ts";
import type { Member, Passwords } from "../../server/index.ts";
import type { HttpAnswer, HttpHead, HttpRequest, WholeRequest } from "../http/index.ts";
import type { LongAnswers } from "./pieces.ts";

export interface V2Context {
  readonly member: Member;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly passwords: Passwords;
  /** The memory that all unfinished request bodies may take together. Long answers may take as much again. */
  readonly heldBytesMax: number;
  /** --client-cert-auth. */
  readonly clientCertAuth: boolean;
}

/** What the handlers of /v2/keys share. */
export interface KeysContext extends Pick<V2Context, "member" | "clock"> {
  readonly longAnswers: LongAnswers;
}

export interface V2Call {
  readonly request: HttpRequest | WholeRequest;
  readonly response: HttpAnswer;
  /** The URL's path after the route's prefix, unescaped, as bytes in latin1. Empty, or begins with a slash. */
  readonly path: string;
  /** As it came, without the question mark. */
  readonly query: string;
  /**
   * Calls `done` with the body, or with undefined if that is larger than `bytesMax`. It is not called if the client
   * leaves first, or if the request was refused because unfinished bodies take too much memory.
   */
  readBody(bytesMax: number, done: (body: Buffer | undefined) => void): void;
  /**
   * Counts a parsed body as unfinished until the returned function takes it back. That function returns undefined if
   * the request was refused meanwhile. The caller must keep no other reference, so that a refusal frees the memory.
   */
  keep<T>(value: T, bytes: number): () => T | undefined;
  /** A stop does not wait for a watch. */
  markAsWatch(): void;
}

export type V2Route = (call: V2Call) => void;

/** Decides whether a request may use a key, such as `/foo`. It may call `done` in the same turn. */
export type KeyAccess = (
  request: HttpHead,
  key: string,
  recursive: boolean,
  done: (isAllowed: boolean) => void,
) => void;
