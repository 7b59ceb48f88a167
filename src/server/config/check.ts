/** Validates the flags, in the order and wording of etcd's embed.Config.Validate. */
import { isHostPort, type MemberUrl } from "../../core/membership/index.ts";
import { parseHostPort } from "../../lib/network/host-port.ts";
import { checkTlsVersions } from "../../lib/network/tls-versions.ts";
import { formatMs } from "../../lib/text/duration.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { isDiscovered } from "./discovery.ts";
import { type FlagOptions, flags } from "./flag-table.ts";
import type { FlagValues } from "./flag-values.ts";
import type { ConfigLogLine } from "./types.ts";

const electionMsMax = 50_000;

export const advertiseMissing =
  "--advertise-client-urls is required when --listen-client-urls is set explicitly";

/** Warnings collected during validation, in the order in which etcd logs them. */
type Notes = ConfigLogLine[];

/** Returns the first problem, or undefined. */
export function checkFlags(values: FlagValues, notes: Notes): string | undefined {
  const options = values.options();
  return (
    checkLogging(options) ??
    checkUrls(options, notes) ??
    checkBootstrapFlags(options, values) ??
    checkTimes(options) ??
    checkAdvertised(values) ??
    checkRest(options, notes)
  );
}

function checkLogging(options: FlagOptions): string | undefined {
  const logger = options.ignored.logger;
  if (logger === "capnslog") return "--logger=capnslog is removed in v3.5";
  if (logger !== "zap") return `unknown logger option ${goQuote(logger)}`;
  const outputs = options.log.outputs;
  if (outputs.length > 1 && outputs.includes("default")) {
    return 'multi logoutput for "default" is not supported yet';
  }
  if (outputs.includes("")) return 'open sink "": open : no such file or directory';
  const format = options.log.format;
  if (format === "json" || format === "console") return undefined;
  return `unknown log format: ${format}, supported values json, console`;
}

function checkUrls(options: FlagOptions, notes: Notes): string | undefined {
  const bound = (urls: readonly MemberUrl[]): string | undefined =>
    urls.map(bindProblem).find((p) => p !== undefined);
  const first =
    bound(options.listenPeerUrls) ??
    bound(options.listenClientUrls) ??
    bound(options.listenClientHttpUrls);
  if (first !== undefined) return first;
  if (options.listenClientHttpUrls.length === 0) {
    const msg =
      "Running http and grpc server on single port. This is not recommended for production.";
    notes.push({ level: "warn", msg, fields: {} });
  }
  const metrics = bound(options.listenMetricsUrls);
  if (metrics !== undefined) return metrics;
  const peers = options.initialAdvertisePeerUrls;
  const peer = peers.map(hostProblem).find((p) => p !== undefined);
  if (peer !== undefined) {
    return `--initial-advertise-peer-urls ${joined(peers)} must be "host:port" (${peer})`;
  }
  const clients = options.advertiseClientUrls;
  const client = clients.map(hostProblem).find((p) => p !== undefined);
  if (client === undefined) return undefined;
  const forms = '"host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"';
  return `--advertise-client-urls ${joined(clients)} must be in the format ${forms} (${client})`;
}

function checkBootstrapFlags(options: FlagOptions, values: FlagValues): string | undefined {
  const endpoints = options.registry.endpoints;
  const srv = options.srv.domain !== "";
  const initial = values.isSet(flags.initialCluster)
    ? options.initialCluster !== ""
    : !isDiscovered(options);
  if ([initial, srv, endpoints.length > 0].filter((set) => set).length > 1) {
    return 'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"';
  }
  if ((options.registry.token !== "") !== endpoints.length > 0) {
    return "both --discovery-token and --discovery-endpoints must be set";
  }
  if (endpoints.some((e) => e.trim() === "")) {
    return "--discovery-endpoints must not contain empty endpoints";
  }
  return undefined;
}

function checkTimes(options: FlagOptions): string | undefined {
  const tick = options.heartbeatMs;
  const election = options.electionMs;
  if (tick === 0) return "--heartbeat-interval must be >0 (set to 0ms)";
  if (election === 0) return "--election-timeout must be >0 (set to 0ms)";
  if (5 * tick > election) {
    return `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${tick}ms]`;
  }
  if (election <= electionMsMax) return undefined;
  return `--election-timeout[${election}ms] is too long, and should be set less than ${electionMsMax}ms`;
}

function checkAdvertised(values: FlagValues): string | undefined {
  const missing = values.isSet(flags.listenClientUrls) && !values.isSet(flags.advertiseClientUrls);
  return missing ? advertiseMissing : undefined;
}

function checkRest(options: FlagOptions, notes: Notes): string | undefined {
  const mode = options.autoCompactionMode;
  if (mode === "") return "undefined auto-compaction-mode";
  if (mode !== "periodic" && mode !== "revision") {
    return `unknown auto-compaction-mode ${goQuote(mode)}`;
  }
  const tracing = options.tracing.enabled ? checkTracing(options.tracing) : undefined;
  if (tracing !== undefined) return tracing;
  const gates = options.featureGates;
  if (gates.get("LeaseCheckpointPersist") === true && gates.get("LeaseCheckpoint") !== true) {
    return "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint";
  }
  const hashCheckMs = options.compactHashCheckMs;
  if (hashCheckMs <= 0) {
    return `--compact-hash-check-time must be >0 (set to ${formatMs(hashCheckMs)})`;
  }
  if (options.name === "default") {
    const msg =
      "it isn't recommended to use default name, please set a value for --name. " +
      "Note that etcd might run into issue when multiple members have the same default name";
    notes.push({ level: "warn", msg, fields: { name: "default" } });
  }
  return checkTlsVersions(options.tls);
}

function checkTracing({ samplingRate, address }: FlagOptions["tracing"]): string | undefined {
  if (samplingRate < 0 || samplingRate > 1_000_000) {
    const bound = samplingRate < 0 ? "positive" : "less than 1000000";
    return `distributed tracing configurition is not valid: (tracing sampling rate must be ${bound})`;
  }
  const { host, port } = parseHostPort(address) ?? {};
  if ((host && port) || /^unix:./.test(address)) return undefined;
  return `--distributed-tracing-address must be host:port or unix:PATH, not ${goQuote(address)}`;
}

/** Returns an error unless the URL is a Unix socket, an IP address or localhost. */
function bindProblem(u: MemberUrl): string | undefined {
  if (u.scheme.startsWith("unix")) return undefined;
  const host = hostOf(u);
  if (host === "localhost" || isIp(host)) return undefined;
  return `expected IP in URL for binding (${u.text})`;
}

function hostProblem(u: MemberUrl): string | undefined {
  if (u.scheme.startsWith("unix") || hostOf(u) !== "") return undefined;
  return `unexpected empty host (${u.text})`;
}

const hostOf = (u: MemberUrl): string =>
  isHostPort(u.host) ? u.host.slice(0, u.host.lastIndexOf(":")).replace(/^\[|\]$/g, "") : "";

function isIp(host: string): boolean {
  if (host.includes(":")) return URL.canParse(`http://[${host.replace(/%.*$/, "")}]`);
  const parts = host.split(".");
  return parts.length === 4 && parts.every((p) => /^(0|[1-9]\d{0,2})$/.test(p) && Number(p) < 256);
}

const joined = (urls: readonly MemberUrl[]): string => goQuote(urls.map((u) => u.text).join(","));
