/** quoinpb.Quotas, Quoin's own service: limits on the bytes and keys of prefixes. */
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { quoinpb, quotapb } from "../../proto/index.ts";
import type { Method } from "../../rpc/index.ts";
import { opaqueLabel } from "../metric-labels.ts";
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
          if (listing === undefined) return reply(error);
          const labels = listing.tenants.flatMap(
            ({ prefix }) => opaqueLabel(ctx.member, "prefix", toLatin1(prefix)) ?? [],
          );
          const response = { header: currentHeader(ctx), ...listing, labels };
          reply(undefined, quoinpb.encodeListQuotasResponse(response));
        },
        call,
      ),
    { access: "root" },
  );
