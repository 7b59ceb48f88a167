// Compares a member's advertised peer URLs with its URLs in --initial-cluster. Source: etcd
// pkg/netutil, URLStringsEqual.

import { isIP } from "node:net";
import { type MemberUrl, parseInitialCluster, parseUrls } from "../../core/membership/index.ts";
import type { NewMember } from "../../ctl/index.ts";
import { lookUpAddress } from "../../dns/index.ts";

/** Whether both lists name the same addresses. Host names are resolved only if the texts differ. */
export async function isSamePeer(
  a: readonly MemberUrl[],
  b: readonly MemberUrl[],
): Promise<boolean> {
  if (a.length !== b.length) return false;
  if (joined(a.map((u) => u.text)) === joined(b.map((u) => u.text))) return true;
  const addresses = async (urls: readonly MemberUrl[]): Promise<string> =>
    joined(await Promise.all(urls.map(resolved)));
  return (await addresses(a)) === (await addresses(b));
}

/** The member's peer URLs as --initial-cluster spells them. URLs that differ are left as they are. */
export async function listedPeerUrls(member: NewMember): Promise<readonly string[]> {
  const cluster = parseInitialCluster(member.initialCluster);
  const listed = cluster.ok ? cluster.value.get(member.name) : undefined;
  const advertised = parseUrls(member.peerUrls);
  if (listed === undefined || !advertised.ok) return member.peerUrls;
  return (await isSamePeer(advertised.value, listed)) ? listed.map((u) => u.text) : member.peerUrls;
}

/** As in etcd, `localhost` is not resolved and IPv4 is preferred. An unknown name stays as it is. */
async function resolved({ text }: MemberUrl): Promise<string> {
  const [, scheme, host = "", port] = /^(https?):\/\/([^:[]+):(\d+)$/.exec(text) ?? [];
  if (scheme === undefined || host === "localhost") return text;
  const address = await lookUpAddress(host).catch(() => host);
  return `${scheme}://${isIP(address) === 6 ? `[${address}]` : address}:${port}`;
}

const joined = (urls: readonly string[]): string => urls.toSorted().join();
