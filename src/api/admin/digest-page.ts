/**
 * /quoin/digest?revision=N: the member's `KeyDigest`. It is a page because a learner refuses all logins.
 * It needs the role root, since the digests of two revisions let a caller test guesses of a write.
 */
import { crc32 } from "node:zlib";
import { decodeKeyValue, type RangeResult } from "../../core/mvcc/index.ts";
import { KeyDigest } from "../../lib/keys/key-digest.ts";
import { EtcdError, rpcpb } from "../../proto/index.ts";
import type { Member, Passwords } from "../../server/index.ts";
import { basicLogin, type HttpRequest } from "../http/index.ts";
import { commonNameOf } from "../v3/index.ts";
import { type PageResponse, plain } from "./health.ts";

/** How the client port identifies a user. */
export interface PageLogins {
  readonly passwords: Passwords;
  readonly clientCertAuth: boolean;
}

/** A common name is a user only with --client-cert-auth, as in etcd's calls. */
export const userOfCertificate = (
  logins: PageLogins,
  { socket }: HttpRequest,
): string | undefined => (logins.clientCertAuth ? commonNameOf(socket) : undefined);

/** The members that are computing this page. */
const busy = new WeakSet<Member>();

export async function digestPage(
  member: Member,
  logins: PageLogins,
  request: HttpRequest,
  query: URLSearchParams,
  gone: AbortSignal,
): Promise<PageResponse> {
  if (!(await isRoot(member, logins, request, gone))) {
    return plain(403, "give the password or the certificate of a user who has the role root\n");
  }
  const revision = query.get("revision") ?? "";
  if (!/^[1-9]\d{0,14}$/.test(revision))
    return plain(400, "revision must be a whole number above 0\n");
  if (busy.has(member)) return plain(429, "another digest is being computed\n");
  busy.add(member);
  try {
    const body = JSON.stringify({ digest: await digestOf(member, Number(revision), gone) });
    return { status: 200, contentType: "application/json", body };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return plain(400, `${error.message}\n`);
  } finally {
    busy.delete(member);
  }
}

async function digestOf({ reads }: Member, revision: number, gone: AbortSignal): Promise<number> {
  const digest = new KeyDigest(crc32);
  while (!digest.isDone) {
    if (gone.aborted) throw new EtcdError("Canceled");
    const request = { ...rpcpb.newRangeRequest(digest.next), revision };
    const { kvs, more, count } = await new Promise<RangeResult>((resolve, reject) =>
      reads.inLine(() =>
        reads.range(request, (error, page) => (page ? resolve(page) : reject(error))),
      ),
    );
    digest.add({ kvs: kvs.map(decodeKeyValue), more, count });
  }
  return digest.value;
}

async function isRoot(
  member: Member,
  logins: PageLogins,
  request: HttpRequest,
  gone: AbortSignal,
): Promise<boolean> {
  const { store } = member.state.auth;
  const isAdmin = (username = ""): boolean =>
    store.checkAdmin({ username, revision: store.revision }) === undefined;
  if (isAdmin(userOfCertificate(logins, request))) return true;
  const { name, password } = basicLogin(request.headers.authorization ?? "");
  const user = store.user(name);
  if (user === undefined || user.options?.noPassword || !isAdmin(name)) return false;
  return logins.passwords.verify(password, user.password, () => !gone.aborted);
}
