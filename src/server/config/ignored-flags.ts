/** The rows of flag-table.ts for flags of etcd that Quoin ignores or refuses. */
import { flag } from "./flag.ts";

const noBbolt = "Quoin does not use bbolt.";
const noClients = "A member opens no connections to client URLs.";
const noProxy = "Quoin has no v2 proxy.";

/** A value other than the default logs a warning. */
export const ignored = {
  clientCertFile: flag("client-cert-file", "string", "", { help: noClients }),
  clientKeyFile: flag("client-key-file", "string", "", { help: noClients }),
  maxWals: flag("max-wals", "uint", "5", {
    help: "WAL files are deleted once they are not needed.",
  }),
  socketReuseAddress: flag("socket-reuse-address", "bool", "false", {
    help: "SO_REUSEADDR is always set.",
  }),
  freelistType: flag("backend-bbolt-freelist-type", "string", "", { help: noBbolt }),
  batchInterval: flag("backend-batch-interval", "duration", "0s", { help: noBbolt }),
  batchLimit: flag("backend-batch-limit", "int", "0", { help: noBbolt }),
  memoryMlock: flag("memory-mlock", "bool", "false", { help: noBbolt }),
  unsafeNoFsync: flag("unsafe-no-fsync", "bool", "false", { help: "Quoin always syncs its log." }),
  logger: flag("logger", "string", "zap", { help: "Quoin has only one logger." }),
  v2Deprecation: flag("v2-deprecation", "choices", "", {
    help: "Only --enable-v2 decides whether the v2 API is served.",
    words: ["not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"],
  }),
  v2Discovery: flag("discovery", "string", "", {
    help: "Quoin has no v2 discovery. A member without data refuses to start with this flag.",
  }),
  v2DiscoveryProxy: flag("discovery-proxy", "string", "", { help: "Quoin has no v2 discovery." }),
  discoveryFallback: flag("discovery-fallback", "choice", "exit", {
    help: "If discovery fails, the member always exits.",
    words: ["exit", "proxy"],
  }),
  proxyFailureWait: flag("proxy-failure-wait", "uint", "5000", { help: noProxy }),
  proxyRefreshInterval: flag("proxy-refresh-interval", "uint", "30000", { help: noProxy }),
  proxyDialTimeout: flag("proxy-dial-timeout", "uint", "1000", { help: noProxy }),
  proxyWriteTimeout: flag("proxy-write-timeout", "uint", "5000", { help: noProxy }),
  proxyReadTimeout: flag("proxy-read-timeout", "uint", "0", { help: noProxy }),
};

/** A value other than the default stops the start. */
export const unsupported = {
  proxy: flag("proxy", "choice", "off", {
    help: "This process would be a member, not a v2 proxy. Point the proxy's clients at the members.",
    words: ["off", "readonly", "on"],
  }),
  v2v3: flag("experimental-enable-v2v3", "string", "", {
    help: "Clients of the v2 API would not see the keys under this prefix. Read them with the v3 API.",
  }),
};

/** Flags of early etcd releases. etcd accepts and ignores them too. */
export const obsoleteFlags = [
  "cluster-active-size",
  "cluster-remove-delay",
  "cluster-sync-interval",
  "config",
  "force",
  "max-result-buffer",
  "max-retry-attempts",
  "peer-heartbeat-interval",
  "peer-election-timeout",
  "retry-interval",
  "snapshot",
  "v",
  "vv",
  "test.coverprofile",
  "test.outputdir",
].map((name) => flag(name, "obsolete", "", { help: "" }));
