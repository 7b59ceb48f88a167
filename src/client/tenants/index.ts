/**
 * The client of quoinpb.Quotas. It has its own entry point, so that etcdctl does not load it and the
 * package quoin-client does not promise it.
 */
import * as quoinpb from "../../proto/gen/quoinpb.ts";
import * as quotapb from "../../proto/gen/quotapb.ts";
import type { CallOptions, Calls } from "../calls.ts";
import type { Method } from "../methods.ts";

export { quotapb };
export type QuotaListing = quoinpb.ListQuotasResponse;

const set: Method<quotapb.Rule, quoinpb.SetQuotaResponse> = {
  path: "/quoinpb.Quotas/Set",
  idempotent: true,
  encode: quotapb.encodeRule,
  decode: quoinpb.decodeSetQuotaResponse,
};

const list: Method<quoinpb.ListQuotasRequest, QuotaListing> = {
  path: "/quoinpb.Quotas/List",
  idempotent: true,
  encode: quoinpb.encodeListQuotasRequest,
  decode: quoinpb.decodeListQuotasResponse,
};

/** Both methods need the role root. etcd answers Unimplemented. */
export class QuotasClient {
  readonly #client: Calls;

  constructor(client: Calls) {
    this.#client = client;
  }

  /**
   * Replaces the rule with this `prefix` and `eachChild`. A rule without a limit is removed.
   * Errors: those of a write, InvalidQuota, TooManyQuotas and MemberLacksQuotas.
   */
  set(rule: Partial<quotapb.Rule>, options: CallOptions = {}): Promise<quoinpb.SetQuotaResponse> {
    return this.#client.call(set, quotapb.newRule(rule), options);
  }

  list({ withUsage = false } = {}, options: CallOptions = {}): Promise<QuotaListing> {
    return this.#client.call(list, { withUsage }, options);
  }
}
