/**
 * Reads how the members serve each port, from status.tlsPorts and status.tls. See
 * src/operator/cluster/plan/tls/DESIGN.md#switching-tls.
 *
 * The client port and the peer port each have a source of certificates. While TLS is switched on or
 * off, a port passes through the stages Plain, BothPreferPlain, BothPreferTLS and TLS. In the
 * middle two it accepts both, and the name says which its URLs use.
 */

import type { EtcdCluster, TlsPortStatus, TlsSource } from "../../types/index.ts";
import { digestOf } from "./digest.ts";
import { ports, scheme, type TlsPortName, tlsOf } from "./names.ts";

export const noSource: TlsSource = { mode: "Disabled" };

/** The source that the spec names. Undefined if it has no mode. */
export function certificateSourceInSpec(
  { spec }: EtcdCluster,
  portName: TlsPortName,
): TlsSource | undefined {
  const { mode, ...asked } = spec.tls?.[portName] ?? {};
  if (mode === undefined) return undefined;
  const fields = mode === "CertManager" ? ["issuerRef"] : mode === "Secret" ? secretFields : [];
  return {
    mode,
    ...Object.fromEntries(Object.entries(asked).filter(([key]) => fields.includes(key))),
  };
}

const secretFields = ["secretRef", "clientSecretRef", "applicationSecretRef"];

/**
 * Equal for sources between which no switch is needed. All given Secrets count as one source: the
 * user decides what they trust, and must be able to replace a broken one at once.
 */
export function sourceKey({ mode, issuerRef }: TlsSource): string {
  if (issuerRef === undefined) return mode;
  return `${issuerRef.kind ?? "Issuer"}.${issuerRef.group ?? "cert-manager.io"}/${issuerRef.name}`;
}

export const isSameSource = (a: TlsSource | undefined, b: TlsSource | undefined): boolean =>
  (a && sourceKey(a)) === (b && sourceKey(b));

/**
 * The port's entry in status.tlsPorts. A source that the spec still names is taken from the spec,
 * so that a changed Secret name counts at once. A port without an entry is in no switch, and
 * status.tls gives its mode.
 */
export function portOf(cluster: EtcdCluster, portName: TlsPortName): TlsPortStatus {
  const asked = certificateSourceInSpec(cluster, portName);
  const stored = cluster.status?.tlsPorts?.[portName];
  if (stored === undefined) {
    const mode = tlsOf(cluster)[portName];
    if (mode === "Disabled") return { stage: "Plain", source: noSource };
    const source = asked?.mode === mode ? asked : { mode };
    return { stage: "TLS", source, firstSource: sourceKey(source), refusedPlaintext: true };
  }
  const current = (source: TlsSource) => (asked && isSameSource(asked, source) ? asked : source);
  const { source, next, former, pending, ...rest } = stored;
  return {
    ...rest,
    source: current(source),
    ...(next && { next: current(next) }),
    ...(former && { former: current(former) }),
    ...(asked && isSameSource(asked, pending) && { pending: asked }),
  };
}

/** Whether the members have certificates for this port. It may accept plain text too. */
export const servesTls = (cluster: EtcdCluster, portName: TlsPortName): boolean =>
  portOf(cluster, portName).stage !== "Plain";

/** The source of the certificates that the members present. */
export const certificateSource = (cluster: EtcdCluster, portName: TlsPortName): TlsSource =>
  portOf(cluster, portName).source;

/** The second source that is trusted while the issuer changes. */
export function secondTrustedSource(
  cluster: EtcdCluster,
  portName: TlsPortName,
): TlsSource | undefined {
  const { next, former } = portOf(cluster, portName);
  return next ?? former;
}

/** Every source whose Secrets the plan needs to see. */
export function allCertificateSources(cluster: EtcdCluster, portName: TlsPortName): TlsSource[] {
  const { source, next, former, pending } = portOf(cluster, portName);
  return [source, next, former, pending].flatMap((candidate) =>
    candidate && candidate.mode !== "Disabled" ? [candidate] : [],
  );
}

/**
 * The suffix for the names of a source's Secrets, so that no source overwrites the certificates of
 * another. It is empty for the port's first source.
 */
export function sourceSuffix(
  cluster: EtcdCluster,
  portName: TlsPortName,
  source: TlsSource,
): string {
  const key = sourceKey(source);
  const { firstSource = key } = portOf(cluster, portName);
  return key === firstSource || source.mode === "Disabled" ? "" : `-${digestOf(key, 6)}`;
}

/** Where members listen, on every address. The scheme of their URLs comes first. */
export function listenUrls(cluster: EtcdCluster, portName: TlsPortName): string {
  const others = portOf(cluster, portName).stage.startsWith("Both") ? ["http", "https"] : [];
  const schemes = new Set([scheme(cluster, portName), ...others]);
  return [...schemes].map((name) => `${name}://0.0.0.0:${ports[portName]}`).join(",");
}
