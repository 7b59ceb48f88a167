/** Changes the rules, and reports the tenants' usage (DESIGN.md). */
import { QuotaRules, type TenantSurvey, type TenantUsage } from "../../core/mvcc/index.ts";
import type { MemberId } from "../../core/types.ts";
import { textOfBytes } from "../../lib/bytes/byte-text.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { quotaPrefixProblem } from "../../lib/keys/quota-prefix.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { EtcdError, type quoinpb, type quotapb, rpcpb } from "../../proto/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { hasLimit, wireRuleOf } from "../apply/stored-quotas.ts";
import type { Caller } from "../caller.ts";
import { membersWithout } from "../capabilities.ts";
import type { Proposals } from "../kv/proposals.ts";
import type { ReadIndexRounds } from "../raft/read-index.ts";
import type { Reply } from "../requests.ts";
import type { AskPeer } from "../transport.ts";

/** What a member that applies quotas adds to /version on its peer port. */
export const quotaCapability = { quotas: "1" } as const;

/** So many tenants have series in the metrics. */
export const meteredTenantsMax = 50;
const listedMax = 5000;
/** The pause between two surveys for the metrics is a multiple of a survey's time, within bounds. */
const pause = { msMin: 5000, msMax: 60_000, factor: 50 };

type Listing = Omit<quoinpb.ListQuotasResponse, "header" | "labels">;

interface QuotasOptions {
  readonly id: MemberId;
  readonly state: StateMachine;
  readonly rounds: ReadIndexRounds;
  readonly proposals: Proposals;
  readonly askPeer: AskPeer;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For the answer of another member. */
  readonly timeoutMs: number;
}

/** The callers of `set` and `list` must check that the user is root. */
export class Quotas {
  /** For the metrics. It is a few seconds old. */
  fullest: readonly TenantUsage[] = [];
  readonly #deps: QuotasOptions;
  readonly #member = { ended: false };
  /** Infinity while a survey for the metrics runs. */
  #dueMs = 0;

  constructor(options: QuotasOptions) {
    this.#deps = options;
  }

  /** A rule without a limit is removed. Errors: InvalidQuota, TooManyQuotas, MemberLacksQuotas, and those of any write. */
  set(quota: quotapb.Rule, reply: Reply<unknown>, caller?: Caller): void {
    const { state, proposals } = this.#deps;
    const problem = quotaPrefixProblem(quota.prefix, quota.eachChild);
    if (problem !== undefined) {
      reply(new EtcdError("InvalidQuota", `the prefix ${problem}`));
      return;
    }
    this.#whenCurrent(reply, caller, async () => {
      if (!state.hasQuotas) {
        if (!hasLimit(quota)) return reply(undefined);
        const unfit = await membersWithout(quotaCapability, this.#deps);
        if (unfit.length > 0) return reply(new EtcdError("MemberLacksQuotas", unfit.join(", ")));
        if (caller?.ended) return reply(new EtcdError("Canceled"));
      }
      proposals.propose(rpcpb.newInternalRaftRequest({ quota }), reply);
    });
  }

  /** The rules are linearizable. Each tenant's usage is from some moment of the call. */
  list(withUsage: boolean, reply: Reply<Listing>, caller: Caller = this.#member): void {
    this.#whenCurrent(reply, caller, async () => {
      const rules = this.#rules;
      const found = withUsage ? await this.#survey(listedMax, caller) : { fullest: [], count: 0 };
      if (found === undefined) return reply(new EtcdError("Canceled"));
      const positions = new Map(rules.all.map((rule, i) => [rule, i]));
      reply(undefined, {
        isOn: this.#deps.state.hasQuotas,
        rules: rules.all.map(wireRuleOf),
        tenants: found.fullest.map((tenant) => ({
          ...tenant,
          prefix: fromLatin1(tenant.prefix),
          rule: positions.get(tenant.rule) as number,
        })),
        tenantCount: found.count,
      });
    });
  }

  /** Call this periodically. */
  sweep(): void {
    const { state, clock } = this.#deps;
    if (!state.hasQuotas || state.restoring || clock.nowMs() < this.#dueMs) return;
    this.#logExceeded();
    const begunMs = clock.nowMs();
    this.#dueMs = Number.POSITIVE_INFINITY;
    void this.#survey(meteredTenantsMax, this.#member).then((found) => {
      this.fullest = found?.fullest ?? [];
      const tookMs = clock.nowMs() - begunMs;
      this.#dueMs =
        clock.nowMs() + Math.min(pause.msMax, Math.max(pause.msMin, pause.factor * tookMs));
    });
  }

  stop(): void {
    this.#member.ended = true;
  }

  get #rules(): QuotaRules {
    return this.#deps.state.kv.quotas?.rules ?? new QuotaRules([]);
  }

  /** The client's error must keep etcd's text, so only the log can name the tenant. */
  #logExceeded(): void {
    const { state, logger } = this.#deps;
    for (const { prefix, rule } of state.overQuota.tenants.values()) {
      const what = rule.reportOnly
        ? "a quota that only reports was passed"
        : "a quota has refused writes";
      const limits = { "limit-bytes": rule.bytes, "limit-keys": rule.keys };
      logger.warn(what, { prefix: textOfBytes(fromLatin1(prefix)), ...limits });
    }
    state.overQuota.tenants.clear();
  }

  #whenCurrent<T>(reply: Reply<T>, caller: Caller | undefined, f: () => Promise<void>): void {
    const { rounds, state } = this.#deps;
    rounds.wait((error) => (error ? reply(error) : state.whenWhole(() => void f())), caller);
  }

  /** Undefined if the caller has left. */
  async #survey(most: number, caller: Caller): Promise<TenantSurvey | undefined> {
    const { state, clock } = this.#deps;
    const turns = state.kv.surveyTenants({
      rules: this.#rules,
      most,
      keysOfTurn: state.keysOfTurn,
    });
    while (!caller.ended) {
      const { done, value } = turns.next();
      if (done) return value;
      await new Promise<void>((resolve) => clock.soon(resolve));
    }
    return undefined;
  }
}
