import assert from "node:assert/strict";
import { test } from "node:test";
import { quoinVersion } from "../../../src/lib/version.ts";
import {
  parseServerConfig,
  type ServerConfig,
  verifyBootstrap,
  verifyJoin,
} from "../../../src/server/config/index.ts";

const config = (argv: string[], env: Record<string, string> = {}): ServerConfig => {
  const parsed = parseServerConfig(argv, env);
  assert.equal(parsed.kind, "config", JSON.stringify(parsed));
  return (parsed as { config: ServerConfig }).config;
};

const refusal = (argv: string[], env: Record<string, string> = {}): string => {
  const parsed = parseServerConfig(argv, env);
  if (parsed.kind !== "exit") return "started";
  const fields = parsed.log.at(-1)?.fields ?? {};
  return `${parsed.code} ${fields["error"] ?? parsed.stderr.split("\n")[0]}`;
};

test("parseServerConfig() gives etcd's defaults when nothing is said", () => {
  const c = config([]);
  assert.equal(c.name, "default");
  assert.equal(c.dataDir, "default.etcd");
  assert.deepEqual(c.listenPeerUrls, [
    { text: "http://localhost:2380", scheme: "http", host: "localhost:2380", path: "" },
  ]);
  assert.equal(c.electionTicks, 10);
  assert.equal(c.snapshotCount, 10_000);
  assert.equal(c.maxRequestBytes, 1_572_864);
  assert.deepEqual(c.autoCompaction, { mode: "off" });
  assert.deepEqual([...c.initialCluster.keys()], ["default"]);
  assert.equal(c.featureGates.get("FastLeaseKeepAlive"), true);
  assert.equal(verifyBootstrap(c), undefined);
});

test("parseServerConfig() reads every form of a flag, the last one counting", () => {
  const argv = ["-name", "a", "--name=b", "--pre-vote=false", "-initial-election-tick-advance"];
  const c = config([...argv, "--max-txn-ops", "0x10", "--election-timeout=1_000"]);
  assert.equal(c.name, "b");
  assert.equal(c.preVote, false);
  assert.equal(c.initialElectionTickAdvance, true);
  assert.equal(c.maxTxnOps, 16);
  assert.equal(c.electionMs, 1000);
});

test("parseServerConfig() names the initial cluster after the member", () => {
  const url = "http://127.0.0.1:1234";
  const c = config([
    "--name=m0",
    `--initial-advertise-peer-urls=${url}`,
    `--listen-peer-urls=${url}`,
  ]);
  assert.deepEqual(
    [...c.initialCluster].map(([n, u]) => [n, u[0]?.text]),
    [["m0", url]],
  );
  assert.equal(c.dataDir, "m0.etcd");
});

test("parseServerConfig() sorts URLs and drops doubles", () => {
  const c = config([
    "--listen-client-urls=http://127.0.0.1:3,http://127.0.0.1:1,http://127.0.0.1:3",
    "--advertise-client-urls=http://b:1",
  ]);
  assert.deepEqual(
    c.listenClientUrls.map((u) => u.text),
    ["http://127.0.0.1:1", "http://127.0.0.1:3"],
  );
});

test("parseServerConfig() takes variables, and dies when a flag contradicts one", () => {
  const env = { ETCD_NAME: "v", ETCD_HEARTBEAT_INTERVAL: "50", PATH: "/bin", ETCDCTL_API: "3" };
  assert.equal(config([], env).name, "v");
  assert.equal(config([], env).heartbeatMs, 50);
  const clash = parseServerConfig(["--name=f"], env);
  assert.equal(clash.kind === "exit" && clash.code, 1);
  assert.deepEqual(clash.log.at(-1)?.fields, { "environment-variable": "ETCD_NAME" });
  assert.equal(clash.log.at(-1)?.level, "fatal");
});

test("parseServerConfig() warns of unknown variables and flags without effect", () => {
  const parsed = parseServerConfig(["--unsafe-no-fsync", "--name=a"], { ETCD_FOO: "x" });
  const said = parsed.log.filter((l) => l.level === "warn").map((l) => l.msg);
  assert.ok(said.includes("unrecognized environment variable"));
  assert.ok(said.includes("flag has no effect in Quoin"));
});

test("parseServerConfig() makes records of the TLS flags, or none where TLS is not asked for", () => {
  const plain = config(["--tls-min-version=TLS1.3", "--cert-file="]);
  assert.deepEqual([plain.clientTls, plain.peerTls], [undefined, undefined]);
  const { clientTls, peerTls } = config([
    "--cert-file=c.pem",
    "--key-file=k.pem",
    "--trusted-ca-file=ca.pem",
    "--peer-client-cert-auth",
    "--peer-cert-allowed-cn=a,b",
    "--cipher-suites=TLS_RSA_WITH_AES_128_GCM_SHA256",
    "--tls-max-version=TLS1.2",
  ]);
  assert.equal(clientTls?.trustedCaFile, "ca.pem");
  assert.equal(clientTls?.clientCertAuth, false);
  assert.deepEqual([clientTls?.minVersion, clientTls?.maxVersion], ["TLSv1.2", "TLSv1.2"]);
  assert.equal(peerTls?.certFile, undefined);
  assert.equal(peerTls?.clientCertAuth, true);
  assert.deepEqual(peerTls?.allowedCns, ["a", "b"]);
  assert.deepEqual(peerTls?.cipherSuites, ["TLS_RSA_WITH_AES_128_GCM_SHA256"]);
});

test("parseServerConfig() refuses by name what it does not support, unless it is the default", () => {
  assert.match(refusal([], { ETCD_PROXY: "on" }), /^1 unset ETCD_PROXY: /);
  assert.match(refusal(["--experimental-enable-v2v3=/v2"]), /^1 remove --experimental-enable-v2v3/);
  assert.equal(refusal(["--cert-file=", "--auto-tls=false", "--proxy=off"]), "started");
});

test("parseServerConfig() takes an earlier name as a flag, a variable and a key", () => {
  const file = "experimental-snapshot-catch-up-entries: 7\nexperimental-initial-corrupt-check: yes";
  const variables = {
    ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES: "7",
    ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true",
  };
  const flags = [
    "--experimental-snapshot-catchup-entries=7",
    "--experimental-initial-corrupt-check",
  ];
  for (const parsed of [
    parseServerConfig(flags, {}),
    parseServerConfig([], variables),
    parseServerConfig(["--config-file=f"], {}, undefined, () => file),
  ]) {
    assert.ok(parsed.kind === "config");
    assert.equal(parsed.config.snapshotCatchupEntries, 7);
    assert.equal(parsed.config.featureGates.get("InitialCorruptCheck"), true);
    assert.deepEqual(
      parsed.log.filter(({ msg }) => msg.includes("new name")).map(({ fields }) => fields["use"]),
      ["--snapshot-catchup-entries", "--feature-gates=InitialCorruptCheck=BOOL"],
    );
  }
});

test("parseServerConfig() prefers a flag's new name to its earlier one", () => {
  const c = config([
    "--peer-skip-client-san-verification=false",
    "--experimental-peer-skip-client-san-verification",
    "--peer-auto-tls",
    "--feature-gates=InitialCorruptCheck=true",
    "--experimental-initial-corrupt-check=false",
  ]);
  assert.equal(c.peerTls?.skipClientSanVerify, false);
  assert.equal(c.featureGates.get("InitialCorruptCheck"), true);
});

test("v2 discovery stops only a member without data", () => {
  const c = config(["--discovery=https://discovery.test/token", "--discovery-fallback=proxy"]);
  for (const verify of [verifyBootstrap, verifyJoin]) {
    assert.match(verify(c) ?? "", /^remove --discovery or ETCD_DISCOVERY: /);
  }
});

test("parseServerConfig() checks the collector's address if tracing is on", () => {
  const withAddress = (address: string): string =>
    refusal(["--enable-distributed-tracing", `--distributed-tracing-address=${address}`]);
  for (const good of ["otel.test:4317", "[::1]:4317", "unix:///run/otel.sock"]) {
    assert.equal(withAddress(good), "started");
  }
  for (const bad of ["", "otel.test", "http://otel.test:4317", "otel.test:70000"]) {
    assert.ok(withAddress(bad).endsWith(`must be host:port or unix:PATH, not "${bad}"`), bad);
  }
  assert.equal(refusal(["--distributed-tracing-address=x"]), "started");
});

test("parseServerConfig() warns of a tracing flag while tracing is off", () => {
  const warned = (...more: string[]) =>
    parseServerConfig(["--experimental-distributed-tracing-sampling-rate=5", ...more], {})
      .log.filter(({ msg }) => msg.endsWith("without --enable-distributed-tracing"))
      .map(({ fields }) => fields["flag"]);
  assert.deepEqual(warned(), ["--distributed-tracing-sampling-rate"]);
  assert.deepEqual(warned("--experimental-enable-distributed-tracing"), []);
});

test("parseServerConfig() reads a registry: this member alone begins, under the registry's token", () => {
  const flags = ["--discovery-endpoints=b:1, a:1", "--discovery-token=t", "--name=m0"];
  const c = config([...flags, "--discovery-request-timeout=3s", "--discovery-user=root:a:b"]);
  assert.deepEqual([...c.initialCluster.keys()], ["m0"]);
  assert.equal(c.initialClusterToken, "t");
  assert.deepEqual(c.registry?.endpoints, ["a:1", "b:1"]);
  assert.equal(c.registry?.requestTimeoutMs, 3000);
  assert.deepEqual(c.registry?.user, { name: "root", password: "a:b" });
  assert.equal(config([...flags, "--discovery-user=root"]).registry?.user, undefined);
  assert.equal(verifyBootstrap(c), undefined);
  assert.match(verifyJoin(c) ?? "", /^discovery URL should not be set when joining/);
  assert.match(refusal([...flags, "--initial-cluster=m0=http://a:1"]), /^1 multiple discovery or/);
});

test("parseServerConfig() leaves the initial cluster of SRV records to DNS", () => {
  const c = config(["--discovery-srv=example.com", "--discovery-srv-name=blue", "--name=m0"]);
  assert.deepEqual(c.srv, { domain: "example.com", serviceName: "blue" });
  assert.deepEqual([c.registry, c.initialCluster.size], [undefined, 0]);
  // A service name alone starts no discovery, but removes the default of --initial-cluster.
  const alone = config(["--discovery-srv-name=blue", "--name=m0"]);
  assert.match(verifyBootstrap(alone) ?? "", /^couldn't find local name "m0"/);
});

test("parseServerConfig() takes null for the rotation's defaults, as Go does, and no list", () => {
  const flags = ["--enable-log-rotation", "--log-outputs=/tmp/log"];
  const { rotation } = config([...flags, "--log-rotation-config-json=null"]).log;
  assert.deepEqual([rotation?.maxBytes, rotation?.maxBackups], [100 * 2 ** 20, 0]);
  assert.match(refusal([...flags, "--log-rotation-config-json=[]"]), /^1 invalid log rotation/);
});

test("parseServerConfig() reads auto compaction in hours, durations and revisions", () => {
  const read = (mode: string, retention: string) =>
    config([`--auto-compaction-mode=${mode}`, `--auto-compaction-retention=${retention}`])
      .autoCompaction;
  assert.deepEqual(read("periodic", "2"), { mode: "periodic", retentionMs: 7_200_000 });
  assert.deepEqual(read("periodic", "1h30m"), { mode: "periodic", retentionMs: 5_400_000 });
  assert.deepEqual(read("revision", "1000"), { mode: "revision", revisions: 1000 });
  assert.deepEqual(read("revision", "0"), { mode: "off" });
});

test("parseServerConfig() prints version and help with code 0", () => {
  const build = { gitSha: "abc", runtime: "node24", osArch: "linux/arm64" };
  const version = parseServerConfig(["--version"], { ETCD_NAME: "x" }, build);
  assert.ok(version.kind === "exit" && version.code === 0);
  assert.equal(
    version.stdout,
    `etcd Version: 3.7.4\nGit SHA: abc\nGo Version: node24\nGo OS/Arch: linux/arm64\nQuoin Version: ${quoinVersion}\n`,
  );
  for (const flag of ["-h", "--help"]) {
    const help = parseServerConfig([flag], {});
    assert.ok(help.kind === "exit" && help.code === 0);
    assert.match(help.stdout, /--data-dir/);
    assert.match(help.stderr, /^Usage:/);
  }
});

test("own flags are read", () => {
  const flags = ["--quoin-memory-bytes=1000", "--quoin-join-wait=90s", "--quoin-cluster-id=cafe"];
  assert.partialDeepStrictEqual(config([...flags, "--quoin-quick-learners"]), {
    memoryBytes: 1000,
    joinWaitMs: 90_000,
    clusterIdHex: "cafe",
    quickLearners: true,
  });
});

test("verifyJoin() does not ask for equal peer URLs, verifyBootstrap() does", () => {
  const c = config(["--name=a", "--initial-cluster=a=http://10.0.0.1:1,b=http://10.0.0.2:1"]);
  assert.equal(verifyJoin(c), undefined);
  assert.match(
    verifyBootstrap(c) ?? "",
    /^--initial-cluster has a=http:\/\/10.0.0.1:1 but missing/,
  );
});

test("parseServerConfig() logs no password from the environment", () => {
  const { log } = parseServerConfig([], {
    ETCD_DISCOVERY_USER: "ann:s3cret",
    ETCD_DISCOVERY_PASSWORD: "s3cret",
    ETCD_ROOT_PASSWORD: "s3cret",
  });
  assert.match(JSON.stringify(log), /ETCD_DISCOVERY_PASSWORD.*ann:.*ETCD_ROOT_PASSWORD/);
  assert.doesNotMatch(JSON.stringify(log), /s3cret/);
});
