// Chooses the source address of connections to peers (feature gate SetMemberLocalAddr). See
// InferLocalAddr in etcd's server/embed/config.go.

import { BlockList, isIP } from "node:net";
import type { Logger } from "../../ports/index.ts";
import type { ServerConfig } from "../../server/config/index.ts";

/** Loopback and unspecified addresses, which cannot be the source of traffic to other machines. */
const own = new BlockList();
own.addSubnet("127.0.0.0", 8);
own.addAddress("0.0.0.0");
own.addAddress("::1", "ipv6");
own.addAddress("::", "ipv6");

/**
 * The first usable IP address in the advertised peer URLs. Peers compare the source address with this
 * member's certificate. Returns undefined to let the system choose.
 */
export function localAddress(
  config: Pick<ServerConfig, "featureGates" | "initialAdvertisePeerUrls">,
  logger: Logger,
): string | undefined {
  if (config.featureGates.get("SetMemberLocalAddr") !== true) return undefined;
  const urls = config.initialAdvertisePeerUrls;
  const fields = { "advertise-peer-urls": urls.map((u) => u.text) };
  logger.info("searching for a suitable member local address in AdvertisePeerURLs", fields);
  for (const { host } of urls) {
    const address = host.replace(/:\d*$/, "").replace(/^\[|\]$/g, "");
    const kind = isIP(address);
    if (kind === 0 || own.check(address, kind === 6 ? "ipv6" : "ipv4")) continue;
    logger.info("setting member local address", { LocalAddr: address });
    return address;
  }
  const msg = "unable to set a member local address due to lack of suitable local addresses";
  logger.warn(msg, fields);
  return undefined;
}
