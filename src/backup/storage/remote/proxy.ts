/** Reads HTTPS_PROXY, HTTP_PROXY and NO_PROXY for Node's agents. */

import { isIP, isIPv4 } from "node:net";
import { BackupError } from "../../errors.ts";
import type { Variables } from "../kind.ts";

/** The clouds' credential agents. A proxy would answer with its own machine's identity. */
const neverProxied = "169.254.0.0/16,fd00:ec2::254,fd00:ec2::23,metadata.google.internal";

/**
 * The `proxyEnv` of an agent. It adds forms that Go programs accept and Node ignores: a proxy without
 * a scheme, and IPv4 networks and subdomains in NO_PROXY. Throws BackupError InvalidConfig.
 */
export function proxyVariables(env: Variables): Record<string, string> {
  const given = (name: string): string => (env[name.toLowerCase()] || env[name] || "").trim();
  const direct = `${given("NO_PROXY")},${neverProxied}`.split(/[\s,]+/).filter(Boolean);
  return {
    HTTP_PROXY: proxyUrl("HTTP_PROXY", given("HTTP_PROXY")),
    HTTPS_PROXY: proxyUrl("HTTPS_PROXY", given("HTTPS_PROXY")),
    NO_PROXY: direct.map(bypassEntry).join(","),
  };
}

function proxyUrl(name: string, text: string): string {
  if (text === "") return "";
  const url = URL.parse(text.includes("://") ? text : `http://${text}`);
  const isHttp = url?.protocol === "http:" || url?.protocol === "https:";
  if (isHttp && canDecode(`${url.username}:${url.password}`)) return url.href;
  // The value may hold a password, so it is not shown.
  throw new BackupError(
    "InvalidConfig",
    `${name} is not a URL such as http://proxy.example.com:3128. Nothing was sent; correct it, and ` +
      "percent-encode special characters in its password.",
  );
}

function canDecode(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}

function bypassEntry(entry: string): string {
  const [, address = "", bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (isIPv4(address) && Number(bits) <= 32) {
    const size = 2 ** (32 - Number(bits));
    const number = address.split(".").reduce((sum, octet) => 256 * sum + Number(octet), 0);
    const first = number - (number % size);
    return `${dotted(first)}-${dotted(first + size - 1)}`;
  }
  // To Node, a leading dot means the domain itself and all below it.
  return /^\w[\w.-]*$/.test(entry) && isIP(entry) === 0 ? `${entry},.${entry}` : entry;
}

const dotted = (address: number): string =>
  [24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join(".");
