// The flags of both proxies. Names and defaults: etcd server/etcdmain/gateway.go, grpc_proxy.go.

import { type FlagSpec, type Flags, flag, inSection, UsageError } from "../cli/index.ts";
import { longestTimerMs } from "../lib/longest-timer.ts";
import { defaultLimitFlags } from "./host.ts";

const duration = (value: string): Partial<FlagSpec> => ({ type: "duration", default: value });
const count = (value: number): Partial<FlagSpec> => ({ type: "uint64", default: String(value) });
const ownAddress = { default: "127.0.0.1:23790" };

const addressFlags: FlagSpec[] = [
  flag("--listen-addr=HOST:PORT", "Where clients connect", ownAddress),
  flag("--endpoints=LIST", "The members' addresses or client URLs", {
    type: "strings",
    default: "127.0.0.1:2379",
  }),
  flag("--discovery-srv=DOMAIN", "Take the endpoints from this domain's SRV records"),
  flag("--discovery-srv-name=SUFFIX", "The suffix of the service in those records"),
  flag("--insecure-discovery", "Also take http records, and verify no record"),
];

export const gatewayFlags: readonly FlagSpec[] = [
  ...addressFlags,
  flag("--trusted-ca-file=FILE", "The CAs that verify the members in SRV records"),
  flag("--retry-delay=DURATION", "How long an endpoint that failed is tried last", duration("1m")),
];

const noRegistry = "Give clients the addresses of all proxies, or one DNS name for them";
/** Flags of etcd's proxy that are refused. The usage says what to do without them. */
const leftOut: readonly FlagSpec[] = [
  flag("--resolver-prefix=PREFIX", noRegistry),
  flag("--resolver-ttl=SECONDS", noRegistry, count(0)),
  flag("--permit-without-stream", "Members close connections that ping without a call"),
  flag("--enable-pprof", "/proxy/metrics shows the proxy's CPU and memory"),
  flag("--experimental-serializable-ordering", "Use linearizable reads"),
  flag("--experimental-leasing-prefix=PREFIX", "Use the leasing package in the client"),
  flag("--experimental-enable-grpc-logging", "/proxy/metrics counts the calls"),
];

export const grpcProxyFlags: readonly FlagSpec[] = [
  ...addressFlags,
  flag(
    "--endpoints-auto-sync-interval=DURATION",
    "Replace the endpoints by the member list this often. 0 is never",
    duration("0s"),
  ),
  flag("--namespace=PREFIX", "Put this prefix before all keys of clients"),
  flag(
    "--advertise-client-url=URL",
    "The only entry of the member list that clients get. If empty, they get the real list",
    ownAddress,
  ),
  flag("--metrics-addr=URL", "Serve health and metrics here too"),
  flag("--debug", "Log at the level debug"),
  ...inSection("TLS to the members", [
    flag("--cacert=FILE", "The CAs that verify the members"),
    flag("--cert=FILE", "The proxy's client certificate. It must have no common name"),
    flag("--key=FILE", "The key of --cert"),
    flag("--insecure-skip-tls-verify", "Accept any certificate of a member, for tests"),
  ]),
  ...inSection("TLS for clients", [
    flag("--cert-file=FILE", "The certificate that clients see"),
    flag("--key-file=FILE", "The key of --cert-file"),
    flag("--trusted-ca-file=FILE", "Require client certificates of these CAs"),
    flag("--client-crl-file=FILE", "The list of revoked client certificates"),
    flag("--listen-cipher-suites=LIST", "The cipher suites of TLS 1.2", { type: "strings" }),
    flag("--tls-min-version=VERSION", "TLS1.2 or TLS1.3", { default: "TLS1.2" }),
    flag("--tls-max-version=VERSION", "TLS1.2 or TLS1.3"),
    flag("--auto-tls", "Serve a self-signed certificate"),
    flag("--self-signed-cert-validity=YEARS", "How long that certificate is valid", count(1)),
    flag("--data-dir=FOLDER", "Where that certificate is kept", { default: "default.proxy" }),
  ]),
  ...inSection("Limits", [
    flag(
      "--max-send-bytes=BYTES",
      "The members' --max-request-bytes",
      count(defaultLimitFlags.maxRequestBytes),
    ),
    flag("--max-recv-bytes=BYTES", "The largest response of a member", count(2 ** 31 - 1)),
    flag(
      "--max-concurrent-streams=COUNT",
      "Open calls on a client's connection",
      count(defaultLimitFlags.maxConcurrentStreams),
    ),
    flag("--grpc-keepalive-min-time=DURATION", "How often a client may ping", duration("5s")),
    flag("--grpc-keepalive-interval=DURATION", "When a silent client is pinged", duration("2h")),
    flag("--grpc-keepalive-timeout=DURATION", "How long it has to reply", duration("20s")),
    flag(
      "--dial-keepalive-time=DURATION",
      "When a silent member is pinged. At least 10s",
      duration("10s"),
    ),
    flag("--dial-keepalive-timeout=DURATION", "How long it has to reply", duration("20s")),
  ]),
  ...leftOut.map((spec) => ({ ...spec, hidden: true })),
];

/** Throws UsageError if a flag that is left out has another value than its default. */
export function refuseLeftOut(flags: Flags): void {
  const given = leftOut.find((spec) => flags.text(spec.name) !== spec.default);
  if (given === undefined) return;
  throw new UsageError(`--${given.name} is not supported, so remove it. ${given.usage}`);
}

/** A duration that fits a timer, in milliseconds. Throws UsageError if it is negative. */
export function delayMs(flags: Flags, name: string): number {
  const ms = flags.duration(name);
  if (ms < 0) throw new UsageError(`--${name}=${flags.text(name)} is negative. Write 0 or more`);
  return Math.min(ms, longestTimerMs);
}
