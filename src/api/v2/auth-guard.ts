/** Decides who sent a v2 request and what they may do. v3's users and roles play no part. */
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { hexId } from "../../core/types.ts";
import { textOfBytes } from "../../lib/bytes/byte-text.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import type { Login } from "../../server/index.ts";
import type { HttpHead } from "../http/index.ts";
import { basicLogin } from "../http/index.ts";
import { commonNameOf } from "../v3/index.ts";
import { type Handlers, HttpError } from "./admin-route.ts";
import { guest, type Names, permits, root, type V2User } from "./auth-records.ts";
import type { AuthState, AuthStore } from "./auth-store.ts";
import type { KeyAccess, V2Context } from "./types.ts";

type Handler = Handlers[string];

export class AuthGuard {
  readonly #context: V2Context;
  readonly #store: AuthStore;
  /**
   * Clients send their password with every request, and bcrypt takes about 60 ms. So a keyed digest
   * of an accepted password is kept. A change of any record makes new User objects, which drops it.
   */
  readonly #accepted = new WeakMap<V2User, Buffer>();
  readonly #digestKey = randomBytes(32);

  constructor(context: V2Context, store: AuthStore) {
    this.#context = context;
    this.#store = store;
  }

  /** Refuses a request if the records cannot be read, or if too many passwords wait for bcrypt. */
  readonly mayAccess: KeyAccess = (request, key, recursive, done) => {
    if (this.#store.cached?.enabled === false) done(true);
    else void this.#permits(request, key, recursive).then(done, () => done(false));
  };

  /** Wraps a handler that anybody may call. */
  forAll(handler: Handler): Handler {
    return (call) => {
      call.response.setHeader("X-Etcd-Cluster-Id", hexId(this.#context.member.clusterId));
      return handler(call);
    };
  }

  /** Wraps a handler that needs the role root while authentication is on. */
  forRoot(handler: Handler): Handler {
    return async (call) => {
      const state = await this.#store.local();
      if (state.enabled && !(await this.#rolesOf(call.request, state))?.includes(root)) {
        throw new HttpError(401, "Insufficient credentials");
      }
      return this.forAll(handler)(call);
    };
  }

  async #permits(request: HttpHead, key: string, recursive: boolean): Promise<boolean> {
    const state = await this.#store.local();
    if (!state.enabled) return true;
    const access = request.method === "GET" || request.method === "HEAD" ? "read" : "write";
    const text = textOfBytes(fromLatin1(key));
    return ((await this.#rolesOf(request, state)) ?? []).some((name) => {
      const role = state.roles.get(name);
      return role !== undefined && permits(role, access, text, recursive);
    });
  }

  /** A request without credentials has the role guest. One with wrong credentials has no role. */
  async #rolesOf({ headers, socket }: HttpHead, { users }: AuthState): Promise<Names> {
    if (!headers.authorization) {
      const name = this.#context.clientCertAuth ? commonNameOf(socket) : undefined;
      const user = name === undefined ? undefined : users.get(name);
      return user === undefined ? [guest] : user.roles;
    }
    const { name, password } = basicLogin(headers.authorization);
    const user = users.get(name);
    if (user === undefined) return [];
    const login = { user: name, host: socket.remoteAddress ?? "" };
    return (await this.#verify(user, password, login, () => !socket.destroyed)) ? user.roles : [];
  }

  async #verify(
    user: V2User,
    password: string,
    login: Login,
    isWaiting: () => boolean,
  ): Promise<boolean> {
    const digest = createHmac("sha256", this.#digestKey).update(password).digest();
    const isAccepted = (): boolean => {
      const accepted = this.#accepted.get(user);
      return accepted !== undefined && timingSafeEqual(accepted, digest);
    };
    if (isAccepted()) return true;
    // Another request may get the same password accepted while this one waits for bcrypt.
    const isNeeded = (): boolean => isWaiting() && !isAccepted();
    if (
      await this.#context.passwords.verify(
        password,
        Buffer.from(user.passwordHash),
        isNeeded,
        login,
      )
    ) {
      this.#accepted.set(user, digest);
    }
    return isAccepted();
  }
}
