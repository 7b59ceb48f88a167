// Reads a member's resident memory from its /metrics page.

import { get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import type { TlsOptions } from "../../client/index.ts";
import { dialLookup } from "../../dns/index.ts";
import { messageOf } from "../../lib/caught.ts";
import { readAll } from "../../ports/index.ts";
import { pemDialOptions, verifyingAgent } from "../../trust/index.ts";

const metric = "process_resident_memory_bytes";
const timeoutMs = 10_000;
const pageBytesMax = 16 << 20;

/** On failure, returns 0 bytes and the reason. */
export async function residentBytes(
  endpoint: string,
  tls: TlsOptions | undefined,
): Promise<{ readonly bytes: number; readonly failure?: string }> {
  const host = /^https?:\/\//.test(endpoint) ? endpoint : `http://${endpoint}`;
  let page: string;
  try {
    page = await fetchText(`${host}/metrics`, tls);
  } catch (error) {
    return { bytes: 0, failure: `fetch error: ${messageOf(error)}` };
  }
  const line = page.split("\n").find((l) => l.startsWith(metric));
  const bytes = Number(line?.slice(metric.length).trim() ?? Number.NaN);
  return Number.isFinite(bytes) ? { bytes } : { bytes: 0, failure: `could not find: ${metric}` };
}

function fetchText(url: string, tls: TlsOptions | undefined): Promise<string> {
  const rejectUnauthorized = tls?.insecureSkipVerify !== true;
  const isSecure = url.startsWith("https:");
  const agent = isSecure && verifyingAgent({ ...pemDialOptions(tls ?? {}), rejectUnauthorized });
  const options = { timeout: timeoutMs, lookup: dialLookup, agent };
  return new Promise((resolve, reject) => {
    const request = (isSecure ? getSecure : getPlain)(url, options, (response) => {
      readAll(response, pageBytesMax).then(String).then(resolve, reject);
    });
    request.once("timeout", () => request.destroy(new Error(`${url}: no answer`)));
    request.once("error", reject);
  });
}
