/**
 * Hashes the addresses at which a cluster runs. Manifests and histories store them as `places`.
 * Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { shortHash } from "../object-keys.ts";

export interface MemberUrls {
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

/** A manifest must fit into a Job's report. */
const addressesMax = 7;
const addressLengthMax = 64;

const isLocal = (url: string): boolean =>
  /^unixs?:|^(\w+:\/\/)?(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(:|\/|$)/.test(url);

/** The host and the port. For a local URL the host is `machine`, the name of this machine. */
function partsOf(url: string, machine: string): [string | undefined, string | undefined] {
  const [, host, port] = /^(?:\w+:\/\/)?(.*?)(?::(\d+))?\/?$/.exec(url) ?? [];
  return [isLocal(url) ? machine : host, port];
}

/**
 * The members' client addresses, each as host and port. Peer URLs would not do: a copied disk keeps
 * its peer URL, but advertises its own client URL. Loopback addresses are equal on all machines, so
 * if the members advertise no others, the command's endpoints count.
 */
export function addressesOf(
  members: readonly MemberUrls[],
  endpoints: readonly string[],
  machine: string,
): string[] {
  const advertised = members.flatMap(
    ({ clientURLs }) => clientURLs.find((it) => !isLocal(it)) ?? [],
  );
  const addresses = (advertised.length > 0 ? advertised : endpoints).map((url) =>
    // The pod's name is dropped from `pod.service.namespace.svc`, because the pods of one Service
    // change.
    partsOf(url, machine)
      .join(" ")
      .replace(/^[^.]+\.(?=[^.]+\.[^.]+\.svc[. ])/, ""),
  );
  return [...new Set(addresses)].slice(0, addressesMax);
}

export const hashOfAddress = (address: string): string => shortHash(address).slice(0, 8);

/** As HOST:PORT, without the user and password that a URL may have. */
export const textOfAddress = (address: string): string =>
  address.replace(/^.*@/, "").trim().replace(" ", ":").slice(0, addressLengthMax);

/**
 * What the default lineage adds to the cluster ID. That ID comes from the token and the peer URLs. So clusters
 * with peer URLs on loopback, as etcd's defaults are, have equal IDs on different machines and in different containers.
 */
export function suffixOf(
  members: readonly MemberUrls[],
  endpoint: string,
  machine: string,
): string {
  if (!members.every(({ peerURLs }) => peerURLs.every(isLocal))) return "";
  const [host, port] = partsOf(endpoint, machine);
  // With several members the port is left out, because the next run may choose another member.
  return `-${shortHash(`${host} ${members.length === 1 ? port : ""}`).slice(0, 6)}`;
}
