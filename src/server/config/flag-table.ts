/**
 * Every server flag, one row each: `option: flag(name, type, default, { help })`.
 *
 * A row defines the flag, its ETCD_* variable, its key in --config-file, its text in --help and
 * docs/flags.md, and its field in ServerConfig and MemberOptions. After changing a row, run
 * `npm run generate`. Source: etcd 3.7 server/embed/config.go AddFlags, server/etcdmain/config.go.
 */
import { flag, listOrNone, type OptionsOf, optional, type ServerFlag, zeroMeans } from "./flag.ts";
import { ignored, obsoleteFlags, unsupported } from "./ignored-flags.ts";
import { renamedFrom } from "./renamed-flags.ts";

const defaultRotation =
  '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}';

const member = {
  name: flag("name", "string", "default", {
    help: "Name of this member. It must be unique in the cluster.",
  }),
  dataDir: flag("data-dir", "string", "", {
    help: "Directory for this member's data. Empty means NAME.etcd.",
  }),
  walDir: flag("wal-dir", "string", "", {
    help: "Directory for the write-ahead log. Empty means DATA-DIR/member/wal.",
    to: optional,
  }),
  listenPeerUrls: flag("listen-peer-urls", "urls", "http://localhost:2380", {
    help: "URLs to listen on for other members.",
  }),
  listenClientUrls: flag("listen-client-urls", "urls", "http://localhost:2379", {
    help: "URLs to listen on for clients.",
  }),
  listenClientHttpUrls: flag("listen-client-http-urls", "urls", "", {
    help: "URLs to listen on for HTTP clients. If set, --listen-client-urls serves only gRPC.",
  }),
  featureGates: flag("feature-gates", "gates", "", {
    help: "Features to turn on or off, as Name=true,Name=false.",
  }),
  configFile: flag("config-file", "string", "", {
    help: "YAML file of flag values. If set, all other flags and variables are ignored.",
  }),
  printVersion: flag("version", "bool", "false", {
    help: "Print the version and exit.",
  }),
};

const cluster = {
  initialAdvertisePeerUrls: flag("initial-advertise-peer-urls", "urls", "http://localhost:2380", {
    help: "URLs at which other members reach this member.",
  }),
  advertiseClientUrls: flag("advertise-client-urls", "urls", "http://localhost:2379", {
    help: "URLs at which clients reach this member. Required with --listen-client-urls.",
  }),
  initialCluster: flag("initial-cluster", "string", "default=http://localhost:2380", {
    help: "All members, as name=url,name=url. Used only if the member has no data yet.",
  }),
  initialClusterState: flag("initial-cluster-state", "choice", "new", {
    help: "Whether a member without data forms a new cluster or joins an existing one.",
    words: ["new", "existing"],
    to: (text) => text as "new" | "existing",
  }),
  initialClusterToken: flag("initial-cluster-token", "string", "etcd-cluster", {
    help: "Text from which a new cluster derives its IDs. Use a different one for each cluster.",
  }),
  forceNewCluster: flag("force-new-cluster", "bool", "false", {
    help: "Keep this member's data and remove all other members. They must be stopped first.",
  }),
  strictReconfigCheck: flag("strict-reconfig-check", "bool", "true", {
    help: "Reject membership changes that could cause a loss of quorum.",
  }),
  maxLearners: flag("max-learners", "int", "1", {
    help: "Maximum number of learners in the cluster.",
  }),
  downgradeCheckMs: flag("downgrade-check-time", "duration", "5s", {
    help: "How often the leader checks the members' versions.",
  }),
};

const raft = {
  heartbeatMs: flag("heartbeat-interval", "uint", "100", {
    help: "Milliseconds between the leader's heartbeats.",
  }),
  electionMs: flag("election-timeout", "uint", "1000", {
    help: "Milliseconds without a leader before an election. From 5 heartbeats up to 50000.",
  }),
  initialElectionTickAdvance: flag("initial-election-tick-advance", "bool", "true", {
    help: "Shorten the first election timeout after a start.",
  }),
  preVote: flag("pre-vote", "bool", "true", {
    help: "Start an election only after checking that this member could win it.",
  }),
  raftReadTimeoutMs: flag("raft-read-timeout", "duration", "5s", {
    help: "Close a peer connection that receives nothing for this long. At least 5s is used.",
    to: (ms) => Math.max(5000, ms),
  }),
  raftWriteTimeoutMs: flag("raft-write-timeout", "duration", "5s", {
    help: "Close a peer connection that cannot send for this long. At least 5s is used.",
    to: (ms) => Math.max(5000, ms),
  }),
  snapshotCount: flag("snapshot-count", "uint", "10000", {
    help: "Number of applied entries after which old log entries are deleted. 0 means 10000.",
    to: zeroMeans(10_000),
  }),
  snapshotCatchupEntries: flag("snapshot-catchup-entries", "uint", "5000", {
    help: "Number of applied entries to keep for slow followers. 0 means 5000.",
    to: zeroMeans(5000),
  }),
  maxSnapshots: flag("max-snapshots", "uint", "5", {
    help: "Number of .snap files to keep. 0 keeps all. Deprecated, as in etcd.",
  }),
};

const storage = {
  quotaBackendBytes: flag("quota-backend-bytes", "int", "0", {
    help: "Data size that raises the NOSPACE alarm. 0 means 2 GiB. Negative means no quota.",
  }),
  autoCompactionMode: flag("auto-compaction-mode", "string", "periodic", {
    help: "Compact old revisions by age (periodic) or by number of revisions (revision).",
  }),
  autoCompactionRetention: flag("auto-compaction-retention", "string", "0", {
    help: "Old revisions to keep: hours or a duration if periodic, otherwise a count. 0 keeps all.",
  }),
  compactionBatchLimit: flag("compaction-batch-limit", "int", "0", {
    help: "Number of keys that a compaction handles in one batch. 0 means 250 to 1000.",
  }),
  compactionSleepIntervalMs: flag("compaction-sleep-interval", "duration", "0s", {
    help: "Pause between the batches of a compaction. 0 means half the time that they take, up to 10ms.",
  }),
  corruptCheckMs: flag("corrupt-check-time", "duration", "0s", {
    help: "How often the leader compares the members' data. 0 turns the check off.",
  }),
  compactHashCheckMs: flag("compact-hash-check-time", "duration", "1m", {
    help: "How often the leader compares compaction hashes. Needs the gate CompactHashCheck.",
  }),
  bootstrapDefragThresholdBytes: flag("bootstrap-defrag-threshold-megabytes", "uint", "0", {
    help: "If above 0, log at the start that defragmentation is skipped. Quoin frees space while it serves.",
    to: (megabytes) => megabytes * 2 ** 20,
  }),
};

const clients = {
  maxTxnOps: flag("max-txn-ops", "uint", "128", {
    help: "Maximum number of operations in a transaction.",
  }),
  maxRequestBytes: flag("max-request-bytes", "uint", "1572864", {
    help: "Maximum size of a request.",
  }),
  maxConcurrentStreams: flag("max-concurrent-streams", "uint32", "4294967295", {
    help: "Maximum number of open streams on a client connection. The default means 32,768.",
  }),
  grpcKeepAliveMinTimeMs: flag("grpc-keepalive-min-time", "duration", "5s", {
    help: "Shortest time allowed between a client's pings.",
  }),
  grpcKeepAliveIntervalMs: flag("grpc-keepalive-interval", "duration", "2h", {
    help: "Ping a client after this long without traffic. 0 turns pings off.",
  }),
  grpcKeepAliveTimeoutMs: flag("grpc-keepalive-timeout", "duration", "20s", {
    help: "Close a connection if a ping is not answered in this time. 0 disables pings.",
  }),
  socketReusePort: flag("socket-reuse-port", "bool", "false", {
    help: "Set SO_REUSEPORT on listening sockets.",
  }),
  watchProgressNotifyIntervalMs: flag("watch-progress-notify-interval", "duration", "0s", {
    help: "Time between progress notifications for watches that request them. 0 means 10m.",
  }),
  enableGrpcGateway: flag("enable-grpc-gateway", "bool", "true", {
    help: "Serve the v3 API as JSON over HTTP under /v3/.",
  }),
  enableV2: flag("enable-v2", "bool", "false", {
    help: "Serve the v2 API of etcd 3.5 under /v2/.",
  }),
  cors: flag("cors", "origins", "*", {
    help: "Origins from which browsers may send requests. * allows all.",
    words: ["*"],
    to: (urls): ReadonlySet<string> => new Set(urls.map((url) => url.text)),
  }),
  hostWhitelist: flag("host-whitelist", "set", "*", {
    help: "Host names accepted in HTTP requests without TLS. * allows all.",
    to: (hosts): ReadonlySet<string> => new Set(hosts),
  }),
};

const auth = {
  authToken: flag("auth-token", "string", "simple", {
    help: "Token type: simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=TIME.",
  }),
  authTokenTtlMs: flag("auth-token-ttl", "uint", "300", {
    help: "Seconds after its last use at which a simple token expires. 0 means 300.",
    to: (seconds) => seconds * 1000,
  }),
  bcryptCost: flag("bcrypt-cost", "uint", "10", {
    help: "Cost of password hashes, from 4 to 31. Any other value means 10.",
  }),
};

const clientTls = {
  certFile: flag("cert-file", "string", "", {
    help: "Certificate that this member presents to clients.",
    to: optional,
  }),
  keyFile: flag("key-file", "string", "", {
    help: "Private key for --cert-file.",
    to: optional,
  }),
  clientCertAuth: flag("client-cert-auth", "bool", "false", {
    help: "Require client certificates. The CN names the user of a request without a token.",
  }),
  trustedCaFile: flag("trusted-ca-file", "string", "", {
    help: "CA certificates that verify clients. If set, clients must present a certificate.",
    to: optional,
  }),
  crlFile: flag("client-crl-file", "string", "", {
    help: "List of revoked client certificates, in DER or PEM.",
    to: optional,
  }),
  allowedHostnames: flag("client-cert-allowed-hostname", "list", "", {
    help: "If set, a client's certificate must be valid for one of these host names.",
    to: listOrNone,
  }),
  autoTls: flag("auto-tls", "bool", "false", {
    help: "Serve clients with a self-signed certificate, created under DATA-DIR/fixtures.",
  }),
};

const peerTls = {
  certFile: flag("peer-cert-file", "string", "", {
    help: "Certificate that this member presents to other members.",
    to: optional,
  }),
  keyFile: flag("peer-key-file", "string", "", {
    help: "Private key for --peer-cert-file.",
    to: optional,
  }),
  clientCertFile: flag("peer-client-cert-file", "string", "", {
    help: "Certificate for outgoing peer connections. Empty means --peer-cert-file.",
    to: optional,
  }),
  clientKeyFile: flag("peer-client-key-file", "string", "", {
    help: "Private key for --peer-client-cert-file.",
    to: optional,
  }),
  clientCertAuth: flag("peer-client-cert-auth", "bool", "false", {
    help: "Require a certificate from members that connect.",
  }),
  trustedCaFile: flag("peer-trusted-ca-file", "string", "", {
    help: "CA certificates that verify members. If set, members must present a certificate.",
    to: optional,
  }),
  crlFile: flag("peer-crl-file", "string", "", {
    help: "List of revoked member certificates, in DER or PEM.",
    to: optional,
  }),
  allowedCns: flag("peer-cert-allowed-cn", "list", "", {
    help: "If set, a member's certificate must have one of these common names.",
    to: listOrNone,
  }),
  allowedHostnames: flag("peer-cert-allowed-hostname", "list", "", {
    help: "If set, a member's certificate must be valid for one of these host names.",
    to: listOrNone,
  }),
  skipClientSanVerify: flag("peer-skip-client-san-verification", "bool", "false", {
    help: "Do not check that a member connects from an address named in its certificate.",
  }),
  autoTls: flag("peer-auto-tls", "bool", "false", {
    help: "Use a self-signed certificate between members, created under DATA-DIR/fixtures.",
  }),
};

const tls = {
  selfSignedCertValidityYears: flag("self-signed-cert-validity", "uint", "1", {
    help: "Years for which the certificates of --auto-tls and --peer-auto-tls are valid.",
  }),
  minVersion: flag("tls-min-version", "string", "TLS1.2", {
    help: "Oldest TLS version to accept: TLS1.2 or TLS1.3.",
  }),
  maxVersion: flag("tls-max-version", "string", "", {
    help: "Newest TLS version to accept: TLS1.2 or TLS1.3. Empty means no limit.",
  }),
  cipherSuites: flag("cipher-suites", "list", "", {
    help: "Cipher suites for TLS 1.2, by their names in Go. Empty means the default suites.",
  }),
};

const log = {
  level: flag("log-level", "string", "info", {
    help: "Lowest level to log: debug, info, warn, error, panic or fatal.",
  }),
  format: flag("log-format", "string", "json", {
    help: "Format of log lines: json or console.",
  }),
  outputs: flag("log-outputs", "set", "default", {
    help: "Where to log: stderr, stdout or file paths. default means stderr.",
  }),
  enableRotation: flag("enable-log-rotation", "bool", "false", {
    help: "Start a new log file when the current one is full. Needs one file in --log-outputs.",
  }),
  rotationJson: flag("log-rotation-config-json", "string", defaultRotation, {
    help: "Log rotation. maxsize is in MiB, maxage in days. 0 as maxage or maxbackups keeps all.",
  }),
};

const monitoring = {
  listenMetricsUrls: flag("listen-metrics-urls", "urls", "", {
    help: "Additional URLs that serve metrics and health checks.",
  }),
  metrics: flag("metrics", "string", "basic", {
    help: "Level of detail: basic, or extensive to add histograms of gRPC calls.",
    to: (text) => (text === "extensive" ? "extensive" : "basic"),
  }),
  enablePprof: flag("enable-pprof", "bool", "false", {
    help: "Serve profiles under /debug/pprof/.",
  }),
  warningApplyMs: flag("warning-apply-duration", "duration", "100ms", {
    help: "Log a warning if applying an entry takes longer than this.",
  }),
  warningUnaryRequestDurationMs: flag("warning-unary-request-duration", "duration", "300ms", {
    help: "Log a warning if a unary request takes longer than this. 0 means 300ms.",
    to: zeroMeans(300),
  }),
};

const tracing = {
  enabled: flag("enable-distributed-tracing", "bool", "false", {
    help: "Send spans of gRPC calls to an OpenTelemetry collector.",
  }),
  address: flag("distributed-tracing-address", "string", "localhost:4317", {
    help: "The collector, as host:port or unix:PATH. It must take OTLP over gRPC without TLS.",
  }),
  serviceName: flag("distributed-tracing-service-name", "string", "etcd", {
    help: "The service.name of the spans. Use the same one for all members.",
  }),
  instanceId: flag("distributed-tracing-instance-id", "string", "", {
    help: "The service.instance.id of the spans. Use a different one for each member.",
  }),
  samplingRate: flag("distributed-tracing-sampling-rate", "int", "0", {
    help: "How many of a million calls begin a trace. A caller's sampled trace is always continued.",
  }),
};

const registry = {
  endpoints: flag("discovery-endpoints", "set", "", {
    help: "Client endpoints of the discovery cluster, in which new members register.",
    to: (endpoints) => endpoints.map((endpoint) => endpoint.trim()),
  }),
  token: flag("discovery-token", "string", "", {
    help: "Name of the new cluster in the discovery cluster. Use each name only once.",
  }),
  dialTimeoutMs: flag("discovery-dial-timeout", "duration", "2s", {
    help: "Time limit for connecting to the discovery cluster.",
  }),
  requestTimeoutMs: flag("discovery-request-timeout", "duration", "5s", {
    help: "Time limit for a request to the discovery cluster.",
  }),
  keepAliveTimeMs: flag("discovery-keepalive-time", "duration", "2s", {
    help: "Ping the discovery cluster after this long without traffic. At least 10s is used.",
  }),
  keepAliveTimeoutMs: flag("discovery-keepalive-timeout", "duration", "6s", {
    help: "Time limit for the discovery cluster to answer a ping.",
  }),
  insecureTransport: flag("discovery-insecure-transport", "bool", "true", {
    help: "Connect without TLS to discovery endpoints that have no scheme.",
  }),
  insecureSkipVerify: flag("discovery-insecure-skip-tls-verify", "bool", "false", {
    help: "Do not verify the discovery cluster's certificate. Use this only for tests.",
  }),
  certFile: flag("discovery-cert", "string", "", {
    help: "Client certificate to present to the discovery cluster.",
  }),
  keyFile: flag("discovery-key", "string", "", {
    help: "Private key for --discovery-cert.",
  }),
  caFile: flag("discovery-cacert", "string", "", {
    help: "CA certificates that verify the discovery cluster.",
  }),
  user: flag("discovery-user", "string", "", {
    help: "User in the discovery cluster, as name or name:password.",
  }),
  password: flag("discovery-password", "string", "", {
    help: "Password for --discovery-user.",
  }),
};

const srv = {
  domain: flag("discovery-srv", "string", "", {
    help: "DNS domain whose SRV records list the members of the new cluster.",
  }),
  serviceName: flag("discovery-srv-name", "string", "", {
    help: "Suffix of the SRV service name, as in _etcd-server-SUFFIX._tcp.",
  }),
};

const quoin = {
  memoryBytes: flag("quoin-memory-bytes", "uint", "0", {
    help: "Memory of the process. It sizes caches and queues. 0 means the container's limit.",
    to: optional,
  }),
  keyMemoryBytes: flag("quoin-key-memory-bytes", "uint", "0", {
    help: "Memory for keys and leases. When a majority has filled it, NOSPACE is raised. 0 means a share of the container's limit.",
    to: optional,
  }),
  clientThreads: flag("quoin-client-threads", "string", "auto", {
    help: "Most threads that serve client connections beside the main thread, from 0 to 16. auto means up to 3, by cores and memory.",
  }),
  mainThreadConnections: flag("quoin-main-thread-connections", "uint", "2", {
    help: "Client connections that the main thread serves itself. Further ones go to the client threads.",
  }),
  joinWaitMs: flag("quoin-join-wait", "duration", "0s", {
    help: "How long to keep trying to join an existing cluster. 0 tries once, as etcd does.",
  }),
  clusterIdHex: flag("quoin-cluster-id", "string", "", {
    help: "Hexadecimal cluster ID. If set, data of another cluster or member is rejected.",
    to: optional,
  }),
  quotaCompaction: flag("quoin-quota-compaction", "bool", "false", {
    help: "Compact the oldest revisions when the data fills 75 % of the quota, if that frees space.",
  }),
  quickLearners: flag("quoin-quick-learners", "bool", "false", {
    help: "Exempt new learners from --strict-reconfig-check. A new member waits 1m to be added.",
  }),
  stepAside: flag("quoin-step-aside", "bool", "true", {
    help: "A member with a hung or slow disk transfers its leadership, and sends clients to the healthy members.",
  }),
  convertDataDir: flag("quoin-convert-data-dir", "bool", "false", {
    help: "Convert a data directory that etcd has used. etcd cannot open it afterwards.",
  }),
  fairShare: flag("quoin-fair-share", "bool", "true", {
    help: "A busy member gives each user, and each of its connections, an equal share of its time.",
  }),
  metricsShowNames: flag("quoin-metrics-show-names", "bool", "false", {
    help: "Name users and prefixes in /metrics even with authentication on. The page needs no login.",
  }),
};

/** Only --config-file can set these. As in etcd, they have no flag and no variable. */
const fileOnly = {
  clientAllowedCns: flag("client-transport-security.allowed-cn", "list", "", {
    help: "If set, a client's certificate must have one of these common names.",
  }),
  registryServerName: flag("discovery-config.client.secure.server-name", "string", "", {
    help: "If set, the discovery cluster's certificate must be valid for this host name.",
    to: optional,
  }),
};

/** The rows in the shape of the options: `flags.log.level` defines `options.log.level`. */
export const flags = {
  ...member,
  ...cluster,
  ...raft,
  ...storage,
  ...clients,
  ...auth,
  ...monitoring,
  ...quoin,
  clientTls,
  peerTls,
  tls,
  log,
  tracing,
  registry,
  srv,
  fileOnly,
  ignored,
  unsupported,
};

/** The value of every flag. */
export type FlagOptions = OptionsOf<typeof flags>;

/** The rows under their headings in --help and docs/flags.md. */
export const flagSections: Readonly<Record<string, Readonly<Record<string, ServerFlag>>>> = {
  Member: member,
  Cluster: cluster,
  Raft: raft,
  Storage: storage,
  "Client requests": clients,
  Authentication: auth,
  "TLS for clients": clientTls,
  "TLS between members": peerTls,
  "TLS for clients and members": tls,
  Logging: log,
  Monitoring: monitoring,
  Tracing: tracing,
  "Discovery through another cluster": registry,
  "Discovery through DNS": srv,
  "Only in Quoin": quoin,
  "Accepted without effect": ignored,
  "Not supported": unsupported,
};

const currentFlags = Object.values(flagSections).flatMap((rows) => Object.values(rows));

/** Earlier names of flags and feature gates. */
export const renamedFlags = renamedFrom(currentFlags);

/** All flags by name. */
export const flagTable: ReadonlyMap<string, ServerFlag> = new Map(
  [...currentFlags, ...renamedFlags, ...obsoleteFlags].map((row) => [row.name, row]),
);
