/** Gets a member's `KeyDigest`, with which an import compares old and new members. */
import { crc32 } from "node:zlib";
import { type Client, prefixEnd, type RpcError } from "../../client/index.ts";
import { KeyDigest } from "../../lib/key-digest.ts";
import type { DialTls, MemberUser } from "./admin.ts";
import { get, textOf } from "./page.ts";

const pageMs = 60_000;
/** Counting this many keys costs etcd about as much as a request. */
const countedKeysMax = 2_000;

/**
 * Reads all keys, so it works with any etcd voter. etcd counts the whole range for each page, which
 * would make the time quadratic. So a range ends with a prefix of its first key, and that prefix
 * grows while it has too many keys.
 */
export async function readDigest(
  client: Client,
  revision: number,
  signal?: AbortSignal,
): Promise<number> {
  const digest = new KeyDigest(crc32);
  const options = { revision, timeoutMs: pageMs, ...(signal && { signal }) };
  let prefixLength = 0;
  while (!digest.isDone) {
    const { next } = digest;
    const prefix = next.key.subarray(0, prefixLength);
    const rangeEnd = prefix.every((byte) => byte === 0xff) ? next.rangeEnd : prefixEnd(prefix);
    try {
      const { kvs, more, count } = await client.kv.get(next.key, { ...next, ...options, rangeEnd });
      digest.add(kvs, more);
      if (!more) {
        digest.skipTo(rangeEnd);
        prefixLength = rangeEnd.length - 1;
      } else if (count > countedKeysMax) prefixLength++;
    } catch (error) {
      if ((error as RpcError).code !== "ResourceExhausted" || !digest.shrink()) throw error;
    }
  }
  return digest.value;
}

/** Lets a Quoin member compute the digest, which saves sending the keys. */
export async function askDigest(
  endpoint: string,
  { tls, user }: { readonly tls?: DialTls | undefined; readonly user?: MemberUser | undefined },
  revision: number,
  signal: AbortSignal,
): Promise<number> {
  const response = await get(`${endpoint}/quoin/digest?revision=${revision}`, tls, signal, user);
  const body = await textOf(response);
  const digest: unknown = response.statusCode === 200 ? JSON.parse(body).digest : undefined;
  if (typeof digest === "number") return digest;
  throw new Error(`/quoin/digest answers ${response.statusCode} ${body.trim()}`);
}
