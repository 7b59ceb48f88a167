/** Reads --tls-min-version and --tls-max-version, for a member and for the gRPC proxy. */
import { goQuote } from "../text/go-quote.ts";

interface VersionFlags {
  readonly minVersion: string;
  readonly maxVersion: string;
  readonly cipherSuites: readonly string[];
}

const nodeNames = new Map<string, "TLSv1.2" | "TLSv1.3">([
  ["TLS1.2", "TLSv1.2"],
  ["TLS1.3", "TLSv1.3"],
]);

/** Returns the first problem in etcd's words, or undefined. */
export function checkTlsVersions(given: VersionFlags): string | undefined {
  const { minVersion: min, maxVersion: max, cipherSuites } = given;
  const unknown = [min, max].find((text) => text !== "" && !nodeNames.has(text));
  if (unknown !== undefined) {
    return `unexpected TLS version ${goQuote(unknown)} (must be one of: TLS1.2, TLS1.3)`;
  }
  if (min !== "TLS1.3") return undefined;
  if (max === "TLS1.2") return `min version (${min}) is greater than max version (${max})`;
  if (cipherSuites.length === 0) return undefined;
  return "cipher suites cannot be configured when only TLS1.3 is enabled";
}

/** Node's names for versions that have passed the check. */
export const tlsVersionsOf = ({ minVersion, maxVersion }: VersionFlags) => ({
  minVersion: nodeNames.get(minVersion) ?? "TLSv1.2",
  maxVersion: nodeNames.get(maxVersion),
});
