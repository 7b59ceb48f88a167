/**
 * Identifies the user of a request. Source: etcd server/auth/store.go AuthInfoFromCtx,
 * AuthInfoFromTLS, and etcdserver/v3_server.go.
 */
import { type AuthInfo, type AuthStore, shownName } from "../../core/auth/index.ts";
import type { Cancel, Clock } from "../../ports/index.ts";
import { EtcdError } from "../../proto/index.ts";
import type { Reply } from "../requests.ts";
import type { Tokens } from "./tokens.ts";

/** The credentials of a request. */
export interface ClientCredentials {
  /** The token in its headers; undefined when there is none. */
  token(): string | undefined;
  /**
   * The CN of the client's verified certificate. Undefined without one, and for gateway calls.
   * Used only with --client-cert-auth.
   */
  commonName(): string | undefined;
}

interface AuthorityOptions {
  readonly store: AuthStore;
  readonly tokens: Tokens;
  readonly clock: Clock;
  /** Certificates name users (--client-cert-auth). */
  readonly byCertificate: boolean;
  /**
   * Calls back once this index is applied or is known to be beyond the log, as in a token of the
   * cluster that handed over to this one, or with an error on timeout. The returned function
   * cancels the wait, and does nothing after the callback.
   */
  readonly waitApplied: (index: bigint, reply: (error: EtcdError | undefined) => void) => Cancel;
}

/**
 * Limit on tokens that wait for their entry to be applied. At the limit, the token with the highest
 * index is rejected, so that forged tokens with huge indexes cannot displace real ones.
 */
const waitingMax = 1000;

interface Waiting {
  readonly index: bigint;
  readonly token: string;
  /** Undefined once it is answered. */
  reply: Reply<AuthInfo> | undefined;
  /** Ends the wait for the log. */
  cancel: Cancel;
}

export class Authority {
  readonly #deps: AuthorityOptions;
  /** Sorted by index. */
  readonly #waiting: Waiting[] = [];

  constructor(options: AuthorityOptions) {
    this.#deps = options;
  }

  /** Whether authentication is on. If it is off, no request needs a check. */
  get enabled(): boolean {
    return this.#deps.store.enabled;
  }

  /**
   * Replies with the user, or with undefined if authentication is off or the caller is anonymous.
   * The reply is immediate unless the token's entry is not applied here yet. Errors:
   * InvalidAuthToken.
   */
  identify(credentials: ClientCredentials, reply: Reply<AuthInfo>): void {
    const { store, tokens, clock } = this.#deps;
    if (!store.enabled) {
      reply(undefined);
      return;
    }
    const token = credentials.token();
    if (token === undefined) {
      reply(undefined, this.#byCertificate(credentials));
      return;
    }
    const info = tokens.info(token, store.revision, clock.nowMs());
    if (info !== undefined) reply(undefined, info);
    else this.#await(token, reply);
  }

  /**
   * The user whose share a request takes. It grants nothing, and never waits. Without authentication,
   * a verified certificate still names its client.
   */
  nameOf(credentials: ClientCredentials): string | undefined {
    const { store, tokens, clock } = this.#deps;
    if (!store.enabled) return credentials.commonName();
    const token = credentials.token();
    if (token === undefined) return this.#byCertificate(credentials)?.username;
    const info = tokens.info(token, store.revision, clock.nowMs());
    return info && shownName(info.username);
  }

  #byCertificate(credentials: ClientCredentials): AuthInfo | undefined {
    if (!this.#deps.byCertificate) return undefined;
    const username = credentials.commonName();
    if (username === undefined) return undefined;
    return { username, revision: this.#deps.store.revision };
  }

  /** Waits for the token's entry, since another member may have applied it first. */
  #await(token: string, reply: Reply<AuthInfo>): void {
    const index = this.#deps.tokens.pendingIndex(token);
    const isFull = this.#waiting.length >= waitingMax;
    if (index === undefined || (isFull && index >= (this.#waiting.at(-1)?.index ?? 0n))) {
      reply(new EtcdError("InvalidAuthToken"));
      return;
    }
    if (isFull) this.#end(this.#waiting.at(-1) as Waiting, new EtcdError("InvalidAuthToken"));
    const waiting: Waiting = { index, token, reply, cancel: () => undefined };
    this.#waiting.splice(this.#insertionPoint(index), 0, waiting);
    waiting.cancel = this.#deps.waitApplied(index, (error) => this.#end(waiting, error));
  }

  #end(waiting: Waiting, error: EtcdError | undefined): void {
    const { store, tokens, clock } = this.#deps;
    const { reply, token } = waiting;
    if (reply === undefined) return;
    waiting.reply = undefined;
    waiting.cancel();
    this.#waiting.splice(this.#waiting.lastIndexOf(waiting), 1);
    if (!store.enabled) {
      reply(undefined);
      return;
    }
    const info = error ?? tokens.info(token, store.revision, clock.nowMs());
    if (info === undefined || info instanceof EtcdError) reply(new EtcdError("InvalidAuthToken"));
    else reply(undefined, info);
  }

  /** The position in `#waiting` after all tokens with this index or a lower one. */
  #insertionPoint(index: bigint): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#waiting[middle] as Waiting).index <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
