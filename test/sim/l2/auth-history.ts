/** The users and permissions after every entry. It judges the answers to calls with a token. */
import type { AuthModel, Need } from "./auth-model.ts";
import type { World2 } from "./cluster.ts";
import type { Host } from "./host.ts";

interface AuthState {
  readonly index: number;
  /** The revision of the keys. */
  readonly revision: number;
  /** States share this object until users or permissions change. */
  readonly auth: AuthModel;
  /** The last entry that turned authentication off. */
  readonly disabledAt: number;
}

export interface Token {
  readonly text: string;
  readonly user: string;
  readonly isJwt: boolean;
  /** The state in which it was issued. */
  readonly state: AuthState;
  readonly issuedUs: number;
}

export interface GuardedCall {
  readonly host: Host;
  readonly token: Token | undefined;
  readonly need: Need;
  /** The call must see at least this entry. */
  readonly floor: number;
  readonly startedUs: number;
}

/** A little less than the time after which a token expires. */
const tokenUs = 250_000_000;
/** A little less than the time that a member waits for the entry of a token. */
const waitUs = 4_000_000;

export class AuthHistory {
  readonly #cluster: World2;
  readonly #states: AuthState[];
  /** The entries that each host's process has applied itself. Simple tokens exist only there. */
  readonly #applied = new Map<string, Set<number>>();

  constructor(w: World2, model: AuthModel) {
    this.#cluster = w;
    let last: AuthState = {
      index: 0,
      revision: w.witness.model.firstRevision,
      auth: model.copy(),
      disabledAt: 0,
    };
    this.#states = [last];
    w.onBoot.push(({ name }) => this.#applied.set(name, new Set()));
    w.witness.onApplied.push((who, index) => {
      this.#applied.get(who)?.add(index);
      if (index <= last.index) return;
      const auth = model.describe() === last.auth.describe() ? last.auth : model.copy();
      const disabledAt = last.auth.isEnabled && !auth.isEnabled ? index : last.disabledAt;
      last = { index, revision: w.witness.model.revision, auth, disabledAt };
      this.#states.push(last);
    });
  }

  /** Returns undefined unless the user had this password when the token was issued. */
  issued(text: string, user: string, password: string, floor: number): Token | undefined {
    const [, second = "", signature] = text.split(".");
    const isJwt = signature !== undefined;
    const claims = isJwt ? JSON.parse(Buffer.from(second, "base64url").toString()) : undefined;
    const state = this.#since(floor).find(({ index, auth }) =>
      isJwt ? auth.revision === claims.revision && auth.isEnabled : index === Number(second) + 1,
    );
    if (state?.auth.passwords.get(user) !== password) return undefined;
    return { text, user, isJwt, state, issuedUs: this.#cluster.world.nowUs };
  }

  mayRefuseLogin(user: string, password: string, floor: number): boolean {
    return this.#since(floor).some(
      ({ auth }) => !auth.isEnabled || auth.passwords.get(user) !== password,
    );
  }

  /**
   * Whether the call had permission at the revision that it read or wrote. As in etcd, a read that
   * begins while authentication is off is not checked again.
   */
  mayServe(call: GuardedCall, revision: number): boolean {
    return this.#since(call.floor).some((state) =>
      state.auth.isEnabled
        ? state.revision === revision && this.#permits(state, call)
        : state.revision === revision || call.need.access === "read",
    );
  }

  /** A refusal needs a reason: no permission, a change during the call, or a token that is gone. */
  mayRefuse(call: GuardedCall, code: string): boolean {
    const states = this.#since(call.floor);
    const last = states.at(-1) as AuthState;
    if (states.some(({ auth }) => auth !== last.auth)) return true;
    if (!last.auth.isEnabled) return false;
    return !this.#permits(last, call) || (code === "InvalidAuthToken" && this.#mayLack(last, call));
  }

  #permits({ auth, disabledAt }: AuthState, { host, token, need }: GuardedCall): boolean {
    if (token === undefined || !auth.permits(token.user, need)) return false;
    const { user, state } = token;
    if (token.isJwt) return auth.revision <= state.auth.revision;
    // A snapshot does not show that authentication was off for a while.
    const isDropped = disabledAt > state.index && this.#hasApplied(host, disabledAt);
    return !isDropped && auth.passwords.get(user) === state.auth.passwords.get(user);
  }

  #mayLack({ disabledAt }: AuthState, { host, token, startedUs }: GuardedCall): boolean {
    const { nowUs } = this.#cluster.world;
    if (token === undefined || nowUs - token.issuedUs > tokenUs) return true;
    if (token.isJwt) return false;
    const { index } = token.state;
    if (disabledAt > index || host.stopping || host.removed) return true;
    if (this.#hasApplied(host, index)) return false;
    return (host.member?.appliedIndex ?? 0) >= index || nowUs - startedUs > waitUs;
  }

  #hasApplied(host: Host, index: number): boolean {
    return this.#applied.get(host.name)?.has(index) === true;
  }

  #since(floor: number): AuthState[] {
    return this.#states.slice(this.#states.findLastIndex(({ index }) => index <= floor));
  }
}
