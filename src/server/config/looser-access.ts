/** Decides whether a member admits more clients or peers than a dropped key of its file would allow. */
import { restrictions } from "./file-keys.ts";
import type { ServerFlag } from "./flag.ts";
import { flags } from "./flag-table.ts";

/** Gets the items of the dropped value, and of the value that counts. The latter has none if it is not set. */
type IsLooser = (dropped: readonly string[], kept: readonly string[]) => boolean;

/** An empty list admits everyone. Another CA or revocation list may admit others too. */
const admitsOthers: IsLooser = (dropped, kept) =>
  !dropped.includes("*") && (kept.length === 0 || kept.some((item) => !dropped.includes(item)));

const hasTls = (url: string): boolean => /^(https|unixs):/i.test(url);

/** The defaults have no TLS. */
const losesTls: IsLooser = (dropped, kept) =>
  dropped.every(hasTls) && (kept.length === 0 || !kept.every(hasTls));

const allowLists = [...restrictions, flags.cors, flags.hostWhitelist, flags.tls.cipherSuites];

const rules: ReadonlyMap<ServerFlag, IsLooser> = new Map<ServerFlag, IsLooser>([
  ...allowLists.map((spec) => [spec, admitsOthers] as const),
  [flags.listenClientUrls, losesTls],
  [flags.listenPeerUrls, losesTls],
  [flags.tls.minVersion, ([dropped], [kept]) => dropped === "TLS1.3" && kept !== dropped],
]);

/**
 * `keptOf` gives the items of the value that counts for a flag. A value that is false or empty has no
 * items, and restricts nothing.
 */
export function isAccessLooser(
  spec: ServerFlag,
  dropped: readonly string[],
  keptOf: (spec: ServerFlag) => readonly string[],
): boolean {
  // A CA alone demands certificates too.
  const port = [flags.clientTls, flags.peerTls].find((it) => it.clientCertAuth === spec);
  if (port !== undefined && keptOf(port.trustedCaFile).length > 0) return false;
  return dropped.length > 0 && rules.get(spec)?.(dropped, keptOf(spec)) === true;
}
