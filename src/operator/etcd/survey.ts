/** Reads what an import must know about an old member beyond its status. It changes no data. */
import type { TLSSocket } from "node:tls";
import { crc32 } from "node:zlib";
import type { Client, RpcError } from "../../client/index.ts";
import { firstReservedKey, KeyDigest } from "../../lib/key-digest.ts";
import { readCertificate } from "../../pki/index.ts";
import type { DialTls, SourceSurvey } from "./admin.ts";
import { get, page } from "./page.ts";

const timeoutMs = 3_000;
const pageMs = 60_000;

export async function surveySource(
  client: Client,
  endpoint: string,
  tls: DialTls | undefined,
  signal: AbortSignal,
): Promise<SourceSurvey> {
  const options = { signal, timeoutMs };
  // Like a change of the membership, this needs the role root.
  await client.auth.userList(options);
  const reserved = await client.kv.get(firstReservedKey, {
    ...options,
    prefix: true,
    countOnly: true,
  });
  const v2 = await page(endpoint, "/v2/keys", tls, signal, timeoutMs);
  const anonymous = tls && { ...tls, cert: "", key: "" };
  const answer = anonymous && (await page(endpoint, "/version", anonymous, signal, timeoutMs));
  return {
    reservedKeys: reserved.count,
    hasV2Keys: (v2?.["node"] as { nodes?: unknown } | undefined)?.nodes !== undefined,
    isCertificateOptional: answer !== undefined,
    hosts: tls === undefined ? [] : await certifiedHosts(endpoint, tls, signal),
  };
}

async function certifiedHosts(
  endpoint: string,
  tls: DialTls,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  const response = await get(`${endpoint}/version`, tls, bounded);
  const certificate = (response.socket as TLSSocket).getPeerX509Certificate();
  response.destroy();
  return readCertificate(String(certificate)).hosts;
}

export async function readDigest(
  client: Client,
  revision: number,
  signal?: AbortSignal,
): Promise<number> {
  const digest = new KeyDigest(crc32);
  const options = { revision, timeoutMs: pageMs, ...(signal && { signal }) };
  while (!digest.isDone) {
    try {
      const { kvs, more } = await client.kv.get(digest.next.key, { ...digest.next, ...options });
      digest.add(kvs, more);
    } catch (error) {
      if ((error as RpcError).code !== "ResourceExhausted" || !digest.shrink()) throw error;
    }
  }
  return digest.value;
}
