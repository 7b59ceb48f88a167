/** quoinpb.Clients, Quoin's own service: who loads this member, and the caps of users. */
import { shownName } from "../../core/auth/index.ts";
import { periodMs, type Row } from "../../core/usage/index.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import { usagepb } from "../../proto/index.ts";
import type { Method } from "../../rpc/index.ts";
import type { Member, Reply } from "../../server/index.ts";
import { opaqueLabel } from "../metric-labels.ts";
import { currentHeader, unary } from "./context.ts";
import type { ApiContext } from "./types.ts";

export const clientsMethods = (ctx: ApiContext): [string, Method][] => [
  ["/quoinpb.Clients/Top", topMethod(ctx)],
  ["/quoinpb.Clients/Caps", capsMethod(ctx)],
];

const usageOf = (row: Row): usagepb.Usage => ({
  ...row,
  prefix: fromLatin1(row.prefix),
  busyUs: Math.round(row.busyUs),
});

/** The labels of the rows' users, and of the stored user that has the label `wanted`. */
function labelsOf(member: Member, rows: readonly Row[], wanted: string): usagepb.UserLabel[] {
  const active = new Set(rows.map(({ user }) => user).filter((user) => user !== ""));
  const stored = wanted === "" ? [] : member.state.auth.store.userNames().map(shownName);
  return [...active.union(new Set(stored))].flatMap((user) => {
    const label = opaqueLabel(member, "user", user);
    return label !== undefined && (active.has(user) || label === wanted) ? [{ user, label }] : [];
  });
}

const topMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    usagepb.decodeTopRequest,
    ({ seconds, agoSeconds, label }, reply) => {
      const report = ctx.member.clients.report(seconds * 1000 || periodMs, agoSeconds * 1000);
      const response = {
        header: currentHeader(ctx),
        coveredMs: Math.ceil(report.coveredMs),
        clients: report.clients.map(usageOf),
        prefixes: report.prefixes.map(usageOf),
        labels: labelsOf(ctx.member, report.clients, label),
      };
      reply(undefined, usagepb.encodeTopResponse(response));
    },
    { access: "root", onLearner: () => true },
  );

const capsMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    usagepb.decodeCapsRequest,
    ({ set }, reply, _bytes, _call, who, account) => {
      const answer: Reply<{ readonly caps: readonly usagepb.Cap[] }> = (error, stored) => {
        if (stored === undefined) reply(error);
        else {
          const response = { header: currentHeader(ctx), caps: [...stored.caps] };
          reply(undefined, usagepb.encodeCapsResponse(response));
        }
      };
      if (set === undefined) ctx.member.caps.list(answer, account);
      else ctx.member.caps.set(set, who, answer, account);
    },
    { access: "root" },
  );
