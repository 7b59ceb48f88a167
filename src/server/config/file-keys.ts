/**
 * The keys of --config-file that are not flag names. A dot stands for one level of nesting. Source:
 * etcd server/embed/config.go configYAML. A field without a JSON tag is a key under its name in Go.
 */
import type { ServerFlag } from "./flag.ts";
import { flags, flagTable } from "./flag-table.ts";

const { clientTls, peerTls, registry, ignored, fileOnly } = flags;

/** These hold a single name, where the flag takes a list. In etcd 3.4, a file has no other way. */
export const singleNameKeys: Readonly<Record<string, ServerFlag>> = {
  "ClientTLSInfo.AllowedCN": fileOnly.clientAllowedCns,
  "ClientTLSInfo.AllowedHostname": clientTls.allowedHostnames,
  "PeerTLSInfo.AllowedCN": peerTls.allowedCns,
  "PeerTLSInfo.AllowedHostname": peerTls.allowedHostnames,
};

/** Each key with the row that it sets. */
export const fileKeys: Readonly<Record<string, ServerFlag>> = {
  "experimental-snapshot-catch-up-entries": flagTable.get(
    "experimental-snapshot-catchup-entries",
  ) as ServerFlag,
  "client-transport-security.cert-file": clientTls.certFile,
  "client-transport-security.key-file": clientTls.keyFile,
  "client-transport-security.client-cert-file": ignored.clientCertFile,
  "client-transport-security.client-key-file": ignored.clientKeyFile,
  "client-transport-security.client-cert-auth": clientTls.clientCertAuth,
  "client-transport-security.trusted-ca-file": clientTls.trustedCaFile,
  "client-transport-security.auto-tls": clientTls.autoTls,
  "client-transport-security.allowed-hostname": clientTls.allowedHostnames,
  "client-transport-security.allowed-cn": fileOnly.clientAllowedCns,
  "peer-transport-security.cert-file": peerTls.certFile,
  "peer-transport-security.key-file": peerTls.keyFile,
  "peer-transport-security.client-cert-file": peerTls.clientCertFile,
  "peer-transport-security.client-key-file": peerTls.clientKeyFile,
  "peer-transport-security.client-cert-auth": peerTls.clientCertAuth,
  "peer-transport-security.trusted-ca-file": peerTls.trustedCaFile,
  "peer-transport-security.auto-tls": peerTls.autoTls,
  "peer-transport-security.allowed-hostname": peerTls.allowedHostnames,
  "peer-transport-security.allowed-cn": peerTls.allowedCns,
  "peer-transport-security.skip-client-san-verification": peerTls.skipClientSanVerify,
  "socket-options.reuse-port": flags.socketReusePort,
  "socket-options.reuse-address": ignored.socketReuseAddress,
  "discovery-config.token": registry.token,
  "discovery-config.client.endpoints": registry.endpoints,
  "discovery-config.client.dial-timeout": registry.dialTimeoutMs,
  "discovery-config.client.request-timeout": registry.requestTimeoutMs,
  "discovery-config.client.keepalive-time": registry.keepAliveTimeMs,
  "discovery-config.client.keepalive-timeout": registry.keepAliveTimeoutMs,
  "discovery-config.client.secure.cert": registry.certFile,
  "discovery-config.client.secure.key": registry.keyFile,
  "discovery-config.client.secure.cacert": registry.caFile,
  "discovery-config.client.secure.server-name": fileOnly.registryServerName,
  "discovery-config.client.secure.insecure-transport": registry.insecureTransport,
  "discovery-config.client.secure.insecure-skip-tls-verify": registry.insecureSkipVerify,
  "discovery-config.client.auth.username": registry.user,
  "discovery-config.client.auth.password": registry.password,
  "ClientTLSInfo.CRLFile": clientTls.crlFile,
  "PeerTLSInfo.CRLFile": peerTls.crlFile,
  ...singleNameKeys,
};

const refusedTlsFields = (struct: string, section: string): Record<string, string> => ({
  [`${struct}.TrustedCAFile`]: `${section}.trusted-ca-file`,
  [`${struct}.ClientCertAuth`]: `${section}.client-cert-auth`,
  [`${struct}.AllowedCNs`]: `${section}.allowed-cn`,
  [`${struct}.AllowedHostnames`]: `${section}.allowed-hostname`,
  [`${struct}.CipherSuites`]: "cipher-suites",
  [`${struct}.MinVersion`]: "tls-min-version",
  [`${struct}.MaxVersion`]: "tls-max-version",
});

/**
 * Keys that restrict access and that Quoin does not read, each with the key to use instead. A value
 * stops the start. The URLs are among them because their defaults have no TLS.
 */
export const refusedKeys: Readonly<Record<string, string>> = {
  ...refusedTlsFields("ClientTLSInfo", "client-transport-security"),
  ...refusedTlsFields("PeerTLSInfo", "peer-transport-security"),
  "PeerTLSInfo.ServerName": "peer-transport-security.allowed-hostname",
  HostWhitelist: "host-whitelist",
  ListenPeerUrls: "listen-peer-urls",
  ListenClientUrls: "listen-client-urls",
  ListenClientHttpUrls: "listen-client-http-urls",
  LPUrls: "listen-peer-urls",
  LCUrls: "listen-client-urls",
};

/** The rows that restrict access and have several keys. No key may override another's value. */
export const restrictions: ReadonlySet<ServerFlag> = new Set([
  ...Object.values(singleNameKeys),
  ...[clientTls, peerTls].flatMap((it) => [it.clientCertAuth, it.trustedCaFile, it.crlFile]),
]);
