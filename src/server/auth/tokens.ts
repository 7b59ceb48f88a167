/** The interface of token providers, and the provider of simple tokens. */
import { type AuthInfo, SimpleTokens } from "../../core/auth/index.ts";
import type { EtcdError } from "../../proto/index.ts";

/** Times are milliseconds of the clock's `nowMs`. */
export interface Tokens {
  /**
   * The token's user, or undefined if it is invalid. `revision` is used unless the token has one.
   */
  info(token: string, revision: number, nowMs: number): AuthInfo | undefined;
  /** The index of the entry that would create this token. Undefined if no entry can. */
  pendingIndex(token: string): bigint | undefined;
  /** Generates the random part of a token, which is proposed to the log. "" if none is needed. */
  prefix(): string;
  /** Makes the token of a user who has just been authenticated by the entry after `index`. */
  assign(grant: TokenGrant): string | EtcdError;
  /** Drops all tokens. Called when authentication is turned off. */
  forgetAll(): void;
  forgetUser(username: string): void;
  sweep(nowMs: number): void;
}

export interface TokenGrant {
  readonly username: string;
  readonly revision: number;
  readonly prefix: string;
  readonly index: number;
  readonly nowMs: number;
  /** Whether the client waits on this member. Other members only record the token, if needed. */
  readonly waited: boolean;
}

export const defaultTokenTtlMs = 300_000;

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const prefixLength = 16;
const maxIndex = (1n << 64n) - 1n;

export const randomPrefix = (below: (n: number) => number): string =>
  Array.from({ length: prefixLength }, () => letters[below(letters.length)]).join("");

/** Tokens that every member remembers (--auth-token=simple). */
export class RememberedTokens implements Tokens {
  readonly #tokens: SimpleTokens;
  readonly #below: (n: number) => number;
  /** Caches the last lookup, because most requests repeat the same token. */
  #last: { readonly token: string; readonly info: AuthInfo } | undefined;

  /** `below` must return uniform, cryptographically secure random numbers. */
  constructor(ttlMs: number, below: (n: number) => number) {
    this.#tokens = new SimpleTokens(ttlMs > 0 ? ttlMs : defaultTokenTtlMs);
    this.#below = below;
  }

  info(token: string, revision: number, nowMs: number): AuthInfo | undefined {
    const username = this.#tokens.use(token, nowMs);
    if (username === undefined) return undefined;
    const last = this.#last;
    if (last?.token === token && last.info.revision === revision) return last.info;
    const info = { username, revision };
    this.#last = { token, info };
    return info;
  }

  pendingIndex(token: string): bigint | undefined {
    const digits = /^[^.]*\.(\d{1,20})$/s.exec(token)?.[1];
    if (digits === undefined) return undefined;
    const index = BigInt(digits);
    // A token names the index before the entry that makes it.
    return index <= maxIndex ? index + 1n : undefined;
  }

  prefix(): string {
    return randomPrefix(this.#below);
  }

  assign({ username, prefix, index, nowMs }: TokenGrant): string {
    const token = `${prefix}.${index}`;
    // etcd with JWTs logs no prefix, and anyone could guess the index alone.
    if (prefix !== "") this.#tokens.assign(token, username, nowMs);
    return token;
  }

  forgetAll(): void {
    this.#tokens.forgetAll();
    this.#last = undefined;
  }

  forgetUser(username: string): void {
    this.#tokens.forgetUser(username);
    this.#last = undefined;
  }

  sweep(nowMs: number): void {
    this.#tokens.sweep(nowMs);
  }
}

/** The provider for --auth-token="". It issues no tokens and accepts none. */
export const noTokens = (refusal: EtcdError): Tokens => ({
  info: () => undefined,
  pendingIndex: () => undefined,
  prefix: () => "",
  assign: () => refusal,
  forgetAll: () => undefined,
  forgetUser: () => undefined,
  sweep: () => undefined,
});
