/** quoinpb.Quotas, Quoin's own service: limits on the bytes and keys of prefixes. */
import { quoinpb, quotapb } from "../../proto/index.ts";
import type { Method } from "../../rpc/index.ts";
import { currentHeader, unary } from "./context.ts";
import type { ApiContext } from "./types.ts";

export const quotasMethods = (ctx: ApiContext): [string, Method][] => [
  ["/quoinpb.Quotas/Set", setMethod(ctx)],
  ["/quoinpb.Quotas/List", listMethod(ctx)],
];

const setMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    quotapb.decodeRule,
    (rule, reply, _bytes, call) =>
      ctx.member.quotas.set(
        rule,
        (error) => {
          if (error !== undefined) reply(error);
          else reply(undefined, quoinpb.encodeSetQuotaResponse({ header: currentHeader(ctx) }));
        },
        call,
      ),
    { access: "root" },
  );

const listMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    quoinpb.decodeListQuotasRequest,
    ({ withUsage }, reply, _bytes, call) =>
      ctx.member.quotas.list(
        withUsage,
        (error, listing) => {
          const response = listing && { header: currentHeader(ctx), ...listing };
          reply(error, response && quoinpb.encodeListQuotasResponse(response));
        },
        call,
      ),
    { access: "root" },
  );
