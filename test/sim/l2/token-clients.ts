/**
 * Clients that log in, and then read and write with new and old tokens at any member. They call the
 * handlers of src/api, where reads get their permission checks.
 */
import { type ApiContext, v3Methods } from "../../../src/api/v3/index.ts";
import { fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { EtcdError, rpcpb } from "../../../src/proto/index.ts";
import type { MessageBytes, Method, UnaryCall } from "../../../src/rpc/index.ts";
import { type Member, Passwords } from "../../../src/server/index.ts";
import { SimClock } from "../ports/clock.ts";
import { metadataOf, type SimThread } from "../ports/thread.ts";
import type { SimRandom } from "../random.ts";
import { AuthHistory, type GuardedCall, type Token } from "./auth-history.ts";
import { type AuthModel, spanOf, user } from "./auth-model.ts";
import type { Wait, World2 } from "./cluster.ts";
import { fromKv, same, showAll } from "./compare.ts";
import type { Host } from "./host.ts";
import type { Threads } from "./threads.ts";

const clients = 4;
const tokensKept = 12;
const refusals = new Map(
  (
    [
      "PermissionDenied",
      "InvalidAuthToken",
      "AuthOldRevision",
      "UserEmpty",
      "AuthFailed",
      "AuthNotEnabled",
    ] as const
  ).map((code) => [new EtcdError(code).message, code]),
);
const silent = { debug() {}, info() {}, warn() {}, error() {}, child: () => silent };

/** A password is its own hash, and comparing takes virtual time. */
class PlainPasswords extends Passwords {
  readonly #pause: () => Promise<void>;

  constructor(pause: () => Promise<void>) {
    super();
    this.#pause = pause;
  }

  override async verify(password: string, hashed: Uint8Array): Promise<boolean> {
    await this.#pause();
    return password === toLatin1(hashed);
  }
}

interface Question {
  readonly what: string;
  readonly path: string;
  readonly request: Uint8Array;
  readonly token?: Token | undefined;
  /** Returns what is wrong with a response. */
  check(response: Uint8Array): string | undefined;
  mayRefuse(code: string): boolean;
}

export class TokenClients {
  readonly #cluster: World2;
  readonly #random: SimRandom;
  readonly #model: AuthModel;
  readonly #history: AuthHistory;
  readonly #methods = new Map<Host, ReadonlyMap<string, Method>>();
  readonly #threads = new Map<Host, SimThread>();
  readonly #calls = new Set<{ readonly host: Host }>();
  /** Oldest first. Many are no longer valid. */
  readonly #tokens: Token[] = [];
  #isStopped = false;

  constructor(w: World2, model: AuthModel, threads?: Threads) {
    this.#cluster = w;
    this.#model = model;
    this.#random = w.world.random.fork("tokens");
    this.#history = new AuthHistory(w, model);
    w.onBoot.push((host, member) => {
      const methods = (w.module.v3Methods ?? v3Methods)(this.#context(host, member));
      this.#methods.set(host, methods);
      if (threads !== undefined) this.#threads.set(host, threads.start(host, methods));
    });
    w.onDeath.push((host) => {
      for (const call of this.#calls)
        if (call.host === host && this.#calls.delete(call)) this.#next();
    });
    for (let i = 0; i < clients; i++) this.#next();
  }

  async finish(wait: Wait): Promise<void> {
    this.#isStopped = true;
    await this.#answers(wait);
  }

  /** For scenes, after `finish`. */
  async logInAsRoot(host: Host, wait: Wait): Promise<void> {
    this.#ask(host, this.#loginAs("root", this.#model.passwords.get("root") ?? "wrong"));
    await this.#answers(wait);
  }

  /** For scenes, after `finish`. About half of the reads have the newest token. */
  async readAt(host: Host, wait: Wait): Promise<void> {
    for (let i = 0; i < 10; i++) this.#ask(host, this.#range(host, false));
    await this.#answers(wait);
  }

  async #answers(wait: Wait): Promise<void> {
    await wait("answer to a call with a token", () => this.#calls.size === 0);
  }

  #context({ actor }: Host, member: Member): ApiContext {
    const { world } = this.#cluster;
    const random = this.#random;
    const passwords = new PlainPasswords(
      () => new Promise((resolve) => world.after(random.below(100_000), actor, "client", resolve)),
    );
    const clock = new SimClock(world, actor);
    return { member, clock, random, logger: silent, watchProgressMs: 600_000, passwords };
  }

  #next(): void {
    const w = this.#cluster;
    const random = this.#random;
    w.world.after(1 + random.geometric(w.calm ? 30_000 : 5_000), undefined, "client", () => {
      if (this.#isStopped) return;
      const host = random.pick(w.serving.filter((h) => !h.actor.paused && !h.member?.isLearner));
      const dice = random.below(100);
      if (host === undefined || w.isLoadPaused) this.#next();
      else if (dice < 12) this.#ask(host, this.#login());
      else this.#ask(host, dice < 25 ? this.#put(host) : this.#range(host, dice < 55));
    });
  }

  #ask(host: Host, question: Question): void {
    const w = this.#cluster;
    const { what, path, request, token } = question;
    const { actor } = host;
    const entry = { host };
    const end = (outcome: string, check: () => string | undefined): void => {
      if (actor.dead) return;
      w.world.note(`${what}: ${outcome}`, actor);
      const wrong = this.#calls.delete(entry) ? check() : "was answered twice";
      if (wrong !== undefined)
        w.fail(`${what} as ${token?.user ?? "nobody"} at ${host.name}: ${wrong}`);
      this.#next();
    };
    const call: Pick<UnaryCall, "path" | "peer" | "metadata" | "ended" | "respond" | "fail"> = {
      path,
      peer: { address: "@", socket: {} as never },
      metadata: metadataOf(token === undefined ? [] : ["token", token.text]),
      ended: false,
      respond: (message) => end("ok", () => question.check(joined(message))),
      fail: (_status, message) =>
        end(message, () => {
          const code = refusals.get(message);
          if (code === undefined) return undefined;
          w.happened(`${what.split(" ")[0]} refused: ${code}`);
          return question.mayRefuse(code) ? undefined : `${code} without a reason`;
        }),
    };
    const method = this.#methods.get(host)?.get(path);
    if (method?.kind !== "unary") throw new Error(`there is no method ${path}`);
    this.#calls.add(entry);
    const thread = this.#threads.get(host);
    if (thread === undefined) method.handle(request, call as UnaryCall);
    else {
      w.happened("call through a thread");
      thread.call(request, call);
    }
  }

  #login(): Question {
    const name = this.#random.chance(85) ? user : "root";
    const old = this.#random.pick(this.#tokens)?.state.auth;
    const password = (this.#random.chance(85) ? this.#model : old)?.passwords.get(name) ?? "wrong";
    return this.#loginAs(name, password);
  }

  #loginAs(name: string, password: string): Question {
    const w = this.#cluster;
    const floor = w.witness.lastIndex;
    return {
      what: `login of ${name}`,
      path: "/etcdserverpb.Auth/Authenticate",
      request: rpcpb.encodeAuthenticateRequest({ name, password }),
      check: (response) => {
        const text = rpcpb.decodeAuthenticateResponse(response).token;
        const token = this.#history.issued(text, name, password, floor);
        if (token === undefined) return "got a token with a wrong password";
        if (this.#tokens.push(token) > tokensKept) this.#tokens.shift();
        w.happened(token.isJwt ? "JWT issued" : "simple token issued");
        return undefined;
      },
      mayRefuse: () => this.#history.mayRefuseLogin(name, password, floor),
    };
  }

  #put(host: Host): Question {
    const put = rpcpb.newPutRequest({ key: this.#key(), value: fromLatin1("by token") });
    const call = this.#guarded(host, { access: "write", span: spanOf(put) }, false);
    return {
      what: `put ${toLatin1(put.key)}`,
      path: "/etcdserverpb.KV/Put",
      request: rpcpb.encodePutRequest(put),
      token: call.token,
      check: (response) => this.#served(call, rpcpb.decodePutResponse(response).header),
      mayRefuse: (code) => this.#history.mayRefuse(call, code),
    };
  }

  #range(host: Host, serializable: boolean): Question {
    const key = this.#key();
    const rangeEnd = fromLatin1(this.#random.pick(["", "", "k05", "l"]));
    const span = spanOf({ key, rangeEnd });
    const call = this.#guarded(host, { access: "read", span }, !serializable);
    return {
      what: `get ${JSON.stringify(span)}${serializable ? ", serializable" : ""}`,
      path: "/etcdserverpb.KV/Range",
      request: rpcpb.encodeRangeRequest(rpcpb.newRangeRequest({ key, rangeEnd, serializable })),
      token: call.token,
      check: (response) => {
        const { header, kvs } = rpcpb.decodeRangeResponse(response);
        const got = kvs.map(fromKv);
        const due = this.#cluster.witness.model.range(...span, header?.revision ?? 0);
        const isRight = got.length === due.length && got.every((kv, i) => same(kv, due[i]));
        return isRight ? this.#served(call, header) : `got ${showAll(got)}, not ${showAll(due)}`;
      },
      mayRefuse: (code) => this.#history.mayRefuse(call, code),
    };
  }

  #key(): Uint8Array {
    return fromLatin1(`k0${this.#random.below(5)}`);
  }

  #guarded(host: Host, need: GuardedCall["need"], isLinearizable: boolean): GuardedCall {
    const { world, witness } = this.#cluster;
    const dice = this.#random.below(100);
    const some = dice < 55 ? this.#tokens.at(-1) : this.#random.pick(this.#tokens);
    const floor = isLinearizable ? witness.lastIndex : (host.member?.appliedIndex ?? 0);
    return { host, token: dice < 95 ? some : undefined, need, floor, startedUs: world.nowUs };
  }

  #served(call: GuardedCall, header: rpcpb.ResponseHeader | undefined): string | undefined {
    const revision = header?.revision ?? 0;
    if (this.#model.isEnabled) this.#cluster.happened(`${call.need.access} with a token`);
    if (this.#history.mayServe(call, revision)) return undefined;
    return `was served at revision ${revision} without permission`;
  }
}

const joined = (message: MessageBytes): Uint8Array =>
  message instanceof Uint8Array ? message : Buffer.concat(message);
