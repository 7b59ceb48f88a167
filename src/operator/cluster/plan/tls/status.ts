/**
 * Builds status.tlsPorts outside of a switch, and status.plainClients.
 *
 * A switch turns TLS on or off, or changes its issuer. status.plainClients lists the clients that
 * still connect without TLS while the port accepts both, so that the user knows when to refuse
 * plain text.
 */

import type { EtcdClusterStatus, LatchedTls, TlsPorts } from "../../../types/index.ts";
import { portOf } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";
import type { LatchSet } from "../types.ts";

const addressesMax = 16;

export const tlsStatus = (facts: Facts): Pick<EtcdClusterStatus, "tlsPorts" | "plainClients"> => ({
  ...recordedPorts(facts),
  ...plainClients(facts),
});

/**
 * Records the issuer or the Secrets in use, because the spec no longer names them when a switch
 * begins.
 */
function recordedPorts({ cluster, status }: Facts): Pick<EtcdClusterStatus, "tlsPorts"> {
  const entries = (["client", "peer"] as const).flatMap((portName) => {
    const port = portOf(cluster, portName);
    const hasReferences = (port.source.issuerRef ?? port.source.secretRef) !== undefined;
    return hasReferences || status.tlsPorts?.[portName] !== undefined
      ? [[portName, port] as const]
      : [];
  });
  return entries.length === 0 ? {} : { tlsPorts: Object.fromEntries(entries) };
}

function plainClients(facts: Facts): Pick<EtcdClusterStatus, "plainClients"> {
  const { stage, previous } = portOf(facts.cluster, "client");
  // The operator itself has dialled in plain text until now, so members that have not restarted
  // would list it as such a client.
  if (previous?.stage === "BothPreferPlain") return {};
  // Plain text is accepted until the last member has restarted, which may wait for a maintenance window.
  const isClosing = stage === "TLS" && previous?.stage === "BothPreferTLS";
  if (stage !== "BothPreferTLS" && !isClosing) return {};
  const reports = facts.voters.flatMap((it) => it.probe?.clientPort ?? []);
  const last = facts.status.plainClients;
  // A count that misses a member could tell the user that no such client is left.
  if (reports.length === 0 || reports.length < facts.voters.length) {
    return last === undefined ? {} : { plainClients: last };
  }
  const all = [...new Set(reports.flatMap((report) => report.plainClients))].sort();
  return { plainClients: { count: all.length, addresses: all.slice(0, addressesMax) } };
}

/**
 * The ports of a new or adopted cluster that have to accept plain text beside TLS. `wasSwitchingPeerTls`
 * says that the adopted members were in the middle of a switch.
 */
export function firstPorts(facts: Facts, tls: LatchedTls, wasSwitchingPeerTls = false): LatchSet {
  const cluster = { ...facts.cluster, status: { tls } };
  const client = portOf(cluster, "client");
  const peer = portOf(cluster, "peer");
  const acceptsPlaintext =
    client.stage === "TLS" && cluster.spec.tls?.client?.allowPlaintext === true;
  const previous = { stage: "BothPreferPlain", source: peer.source } as const;
  const tlsPorts: TlsPorts = {
    ...(acceptsPlaintext && { client: { ...client, stage: "BothPreferTLS" } }),
    ...(wasSwitchingPeerTls && { peer: { ...peer, stage: "BothPreferTLS", previous } }),
  };
  return acceptsPlaintext || wasSwitchingPeerTls ? { tlsPorts } : {};
}

/** A cluster without TLS gets no status.tls. */
export const latchTls = (tls: LatchedTls): Pick<LatchSet, "tls"> =>
  tls.client === "Disabled" && tls.peer === "Disabled" ? {} : { tls };
