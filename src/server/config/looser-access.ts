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

/** Who reaches a listener: this machine (0), the network of one address (1), or every network (2). */
function reachOf(url: string): number {
  if (/^unixs?:|\/\/(localhost|127\.[\d.]+|\[::1\]):/i.test(url)) return 0;
  return /\/\/(0\.0\.0\.0|\[::\])?:/.test(url) ? 2 : 1;
}

const isAsOpen = (url: string, other: string): boolean =>
  reachOf(url) >= reachOf(other) && (!hasTls(url) || hasTls(other));

/** Whether some listener is more open than each dropped one. Without a value, the flag's default listens. */
const listensWider =
  ({ initial }: ServerFlag): IsLooser =>
  (dropped, kept) =>
    (kept.length > 0 ? kept : [initial]).some(
      (url) => url !== "" && !dropped.some((it) => isAsOpen(it, url)),
    );

const listeners = [
  flags.listenClientUrls,
  flags.listenClientHttpUrls,
  flags.listenPeerUrls,
  flags.listenMetricsUrls,
];

const allowLists = [...restrictions, flags.cors, flags.hostWhitelist, flags.tls.cipherSuites];

const rules: ReadonlyMap<ServerFlag, IsLooser> = new Map<ServerFlag, IsLooser>([
  ...allowLists.map((spec) => [spec, admitsOthers] as const),
  ...listeners.map((spec) => [spec, listensWider(spec)] as const),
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
