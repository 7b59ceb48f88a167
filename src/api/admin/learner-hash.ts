/**
 * /quoin/hash?revision=N: a learner's HashKV. A learner refuses that call and all logins, but its data
 * should be compared before it is promoted. Voters do not serve the page, because it needs no login.
 */
import { EtcdError } from "../../proto/index.ts";
import type { Member } from "../../server/index.ts";
import { type PageResponse, plain } from "./health.ts";

/** The members that are computing this page, for any of their listeners. */
const busy = new WeakSet<Member>();

export async function learnerHashPage(
  member: Member,
  query: URLSearchParams,
  gone: AbortSignal,
): Promise<PageResponse> {
  if (!member.isLearner) return plain(403, "only a learner serves this page; call HashKV\n");
  const revision = query.get("revision") ?? "0";
  if (!/^\d{1,15}$/.test(revision)) return plain(400, "revision must be a whole number\n");
  if (busy.has(member)) return plain(429, "another hash is being computed\n");
  busy.add(member);
  try {
    const { hash, compactRevision, hashRevision } = await member.reads.hashKv(Number(revision), {
      get ended() {
        return gone.aborted;
      },
    });
    const body = JSON.stringify({ hash, compactRevision, revision: hashRevision });
    return { status: 200, contentType: "application/json", body };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return plain(400, `${error.message}\n`);
  } finally {
    busy.delete(member);
  }
}
