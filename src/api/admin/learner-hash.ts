/**
 * /quoin/hash?revision=N: a learner's HashKV. A learner refuses that call and all logins, but its data
 * should be compared before it is promoted. The page needs the role root as the call does, because the
 * hashes of two revisions let a caller test guesses of the write between them.
 */
import { EtcdError } from "../../proto/index.ts";
import type { Member, Passwords } from "../../server/index.ts";
import { basicLogin, type HttpRequest } from "../http/index.ts";
import { commonNameOf } from "../v3/index.ts";
import { type PageResponse, plain } from "./health.ts";

/** How the client port identifies a user. */
export interface PageLogins {
  readonly passwords: Passwords;
  readonly clientCertAuth: boolean;
}

/** The members that are computing this page. */
const busy = new WeakSet<Member>();

export async function learnerHashPage(
  member: Member,
  logins: PageLogins,
  request: HttpRequest,
  query: URLSearchParams,
  gone: AbortSignal,
): Promise<PageResponse> {
  if (!member.isLearner) return plain(403, "only a learner serves this page; call HashKV\n");
  if (!(await isRoot(member, logins, request, gone))) {
    return plain(403, "give the password or the certificate of a user who has the role root\n");
  }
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

async function isRoot(
  member: Member,
  { passwords, clientCertAuth }: PageLogins,
  { headers, socket }: HttpRequest,
  gone: AbortSignal,
): Promise<boolean> {
  const { store } = member.state.auth;
  const isAdmin = (username = ""): boolean =>
    store.checkAdmin({ username, revision: store.revision }) === undefined;
  if (isAdmin(clientCertAuth ? commonNameOf(socket) : undefined)) return true;
  const { name, password } = basicLogin(headers.authorization ?? "");
  const user = store.user(name);
  if (user === undefined || user.options?.noPassword || !isAdmin(name)) return false;
  return passwords.verify(password, user.password, () => !gone.aborted);
}
