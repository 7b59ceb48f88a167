import assert from "node:assert/strict";
import { test } from "node:test";
import { readText } from "../../../src/lib/text/text.ts";
import { parseServerConfig, type ServerConfig } from "../../../src/server/config/index.ts";

/** Parses the file, and fails the test if it is rejected. */
function read(text: string | Uint8Array): ServerConfig {
  const content = typeof text === "string" ? text : readText(text);
  const parsed = parseServerConfig(["--config-file=f"], {}, undefined, () => content);
  if (parsed.kind === "config") return parsed.config;
  return assert.fail(JSON.stringify(parsed.log.at(-1)));
}

/** Why the file is refused. */
function refusal(text: string | Uint8Array): string {
  const readFile = (): string => (typeof text === "string" ? text : readText(text));
  const parsed = parseServerConfig(["--config-file=f"], {}, undefined, readFile);
  assert.ok(parsed.kind === "exit" && parsed.code === 1);
  return String(parsed.log.at(-1)?.fields["error"]);
}

test("parseServerConfig() reads discovery from its section of a file", () => {
  const text = [
    "discovery-config:",
    "  token: t",
    "  client:",
    "    endpoints: [a:1]",
    "    dial-timeout: 1000000",
    "    secure: {cacert: ca.pem, insecure-transport: false}",
    "    auth: {username: u, password: p}",
  ].join("\n");
  const parsed = parseServerConfig(["--config-file=f"], {}, undefined, () => text);
  assert.equal(parsed.kind, "config", JSON.stringify(parsed));
  const { registry } = (parsed as { config: ServerConfig }).config;
  assert.deepEqual(
    [registry?.token, registry?.dialTimeoutMs, registry?.caFile],
    ["t", 1, "ca.pem"],
  );
  assert.deepEqual(registry?.user, { name: "u", password: "p" });
  assert.equal(registry?.insecureTransport, false);
});

test("a configuration file stands for all flags and variables", () => {
  const text = [
    "name: filed",
    "data-dir: /data",
    "election-timeout: 2000",
    "grpc-keepalive-interval: 5000000000",
    "listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2",
    "advertise-client-urls: http://127.0.0.1:1",
    "log-outputs: [stderr, stdout]",
    "feature-gates: CompactHashCheck=true",
    "strict-reconfig-check: false",
    "socket-options: {reuse-port: true}",
    "client-transport-security: {cert-file: /c, key-file: /k, client-cert-auth: true, trusted-ca-file: /ca}",
    "no-such-flag: 1",
  ].join("\n");
  const parsed = parseServerConfig(
    ["--config-file=/etc/quoin.yaml", "--name=flag"],
    { ETCD_DATA_DIR: "/env" },
    undefined,
    (path) => (path === "/etc/quoin.yaml" ? text : assert.fail(path)),
  );
  assert.ok(parsed.kind === "config", JSON.stringify(parsed));
  const c = parsed.config;
  assert.deepEqual(
    [c.name, c.dataDir, c.electionMs, c.grpcKeepAliveIntervalMs, c.strictReconfigCheck],
    ["filed", "/data", 2000, 5000, false],
  );
  assert.equal(c.listenClientUrls.length, 2);
  assert.deepEqual([...c.log.outputs], ["stderr", "stdout"]);
  assert.equal(c.featureGates.get("CompactHashCheck"), true);
  assert.equal(c.socketReusePort, true);
  assert.equal(c.clientTls?.certFile, "/c");
});

/** Shaped like etcd's sample file: empty values, obsolete values and an unindented list. */
const sample = `# This is the configuration file
name: 'm1'
data-dir:
snapshot-count: 10000
listen-client-urls: http://127.0.0.1:1
advertise-client-urls: http://127.0.0.1:1
cors:
discovery:
discovery-fallback: 'proxy'
discovery-srv:
initial-cluster:
initial-cluster-state: 'new'
enable-pprof: true
proxy: 'off'
client-transport-security:
  cert-file:
  client-cert-auth: false
log-level: debug
log-outputs: [stderr]
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
`;

test("a file in the form of etcd's sample is read", () => {
  const c = read(sample);
  assert.deepEqual(
    [c.name, c.dataDir, c.enablePprof, c.log.level, c.clientTls?.cipherSuites.length],
    ["m1", "m1.etcd", true, "debug", 2],
  );
  assert.deepEqual(c.autoCompaction, { mode: "periodic", retentionMs: 3_600_000 });
});

test("a file is read in the encodings and line ends that editors leave", () => {
  const withMark = `\ufeff${sample}`;
  const forms: Record<string, Uint8Array> = {
    "UTF-8 with a mark": Buffer.from(withMark),
    "UTF-16, little end first": Buffer.from(withMark.replaceAll("\n", "\r\n"), "utf16le"),
    "UTF-16, big end first": Buffer.from(withMark, "utf16le").swap16(),
    "CR alone": Buffer.from(sample.replaceAll("\n", "\r")),
  };
  for (const [form, bytes] of Object.entries(forms))
    assert.deepEqual(read(bytes), read(sample), form);
  assert.match(refusal(Buffer.from("name: a\0\n")), /^f: line 1 .*control character/);
  assert.match(refusal(Buffer.from(sample, "utf16le")), /^f: line 1 .*save the file as UTF-8/);
  const latin1 = Buffer.from("name: a\n# gr\u00fcn\n", "latin1");
  assert.match(refusal(latin1), /^f: line 2 .*not UTF-8/);
});

test("words and numbers are those of YAML 1.1", () => {
  for (const [word, value] of Object.entries({
    yes: true,
    On: true,
    y: true,
    TRUE: true,
    off: false,
  })) {
    assert.equal(read(`pre-vote: ${word}`).preVote, value, word);
  }
  const counts = {
    "010000": 4096,
    "0o17": 15,
    "0x10": 16,
    "0b101": 5,
    "1_000": 1000,
    "1e4": 10_000,
    "089": 89,
  };
  for (const [text, count] of Object.entries(counts)) {
    assert.equal(read(`snapshot-count: ${text}`).snapshotCount, count, text);
  }
  assert.equal(read("grpc-keepalive-interval: 5e9").grpcKeepAliveIntervalMs, 5000);
  assert.match(refusal("snapshot-count: many"), /^f: invalid .*snapshot-count/);
  assert.match(refusal("pre-vote: maybe"), /^f: invalid .*pre-vote/);
});

test("a text is taken as it stands, also where it looks like a number or a truth", () => {
  for (const name of ["01", "1.10", "0x1f", "1e3", "yes", "12:30", "2026-01-02"]) {
    assert.equal(read(`name: ${name}`).name, name);
  }
  assert.equal(read("name: ~").name, "default");
  assert.equal(read("quoin-cluster-id: 1e10").clusterIdHex, "1e10");
});

test("the last of repeated keys and the first of several documents count, in any letter case", () => {
  assert.equal(read("name: a\nname: b").name, "b");
  assert.equal(read("name: a\n---\nname: b\n: [").name, "a");
  assert.equal(read("---\nname: a\n...\nrubbish").name, "a");
  // Keys are sorted as in Go, so the lowercase key wins.
  assert.equal(read("name: a\nName: b").name, "a");
  assert.equal(read("Socket-Options: {REUSE-PORT: yes}").socketReusePort, true);
  const merged =
    "a: &a {cert-file: /c, key-file: /k}\nclient-transport-security:\n  <<: *a\n  key-file: /l";
  const { certFile, keyFile } = read(merged).clientTls ?? {};
  assert.deepEqual([certFile, keyFile], ["/c", "/l"]);
});

/** Each warning of a key without effect, as "key: reason". */
function warnings(...lines: string[]): string[] {
  const parsed = parseServerConfig(["--config-file=f"], {}, undefined, () => lines.join("\n"));
  assert.equal(parsed.kind, "config", JSON.stringify(parsed.log.at(-1)));
  return parsed.log
    .filter(({ msg }) => msg === "key of the configuration file has no effect")
    .map(({ fields }) => `${fields["key"]}: ${fields["reason"]}`);
}

test("the keys that a repeat or a second document drops are named with the line", () => {
  const named = (...lines: string[]): string => warnings(...lines).join("\n");
  assert.match(named("name: a", "data-dir: d", '"name": b'), /^name: .*line 3 repeats name\.$/);
  assert.match(named('{"name": "a", "name": "b"}'), /^name: .*line 1 repeats name\.$/);
  assert.match(
    named("socket-options:", "  reuse-port: true", "  reuse-port: false"),
    /^socket-options\.reuse-port: .*line 3 repeats socket-options\.reuse-port\.$/,
  );
  assert.match(
    named("socket-options: {reuse-port: true, other: 1}", "socket-options:"),
    /^socket-options\.other: .*line 2 .*\nsocket-options\.reuse-port: .*line 2 repeats socket-options\.$/,
  );
  assert.match(named("name: a", "---", "data-dir: d"), /^data-dir: .*document.* line 2\.$/);
  assert.match(named("---", "---", "name: *unknown"), /^name: .*document/);
  assert.match(named("socket-options: 1", "socket-options: {}"), /^socket-options: .*line 2/);
  assert.deepEqual(warnings("---", "name:", "name: a", "---", "# the end"), []);
  assert.deepEqual(warnings("<<: {name: a}", "<<: {data-dir: d}", "name: b"), []);
});

test("a dropped key stops the start only if access is looser without it", () => {
  const section = (more: string): string =>
    `client-transport-security: {cert-file: /c, key-file: /k, ${more}}`;
  const strict = section("client-cert-auth: true, trusted-ca-file: /ca");
  const urls = (url: string): string => `listen-peer-urls: ${url}`;
  for (const [stricter, looser, key] of [
    [strict, section(""), "client-transport-security.client-cert-auth"],
    [section("allowed-cn: [a]"), section("allowed-cn: [a, b]"), "allowed-cn"],
    ["client-cert-auth: yes", "client-cert-auth: false", "client-cert-auth"],
    ["host-whitelist: a", "host-whitelist: '*'", "host-whitelist"],
    ["tls-min-version: TLS1.3", "tls-min-version: TLS1.2", "tls-min-version"],
    [urls("https://127.0.0.1:1"), urls("http://127.0.0.1:1"), "listen-peer-urls"],
    ["HostWhitelist: {a: 1}", "HostWhitelist:", "HostWhitelist"],
  ] as const) {
    const stops = new RegExp(`${key} restricts access, but would be dropped`);
    assert.match(refusal(`${stricter}\n${looser}`), stops);
    assert.match(refusal(`${looser}\n---\n${stricter}`), stops);
    assert.match(refusal(`name: a\n---\n${stricter}`), stops);
  }
  for (const key of ["client", "client-http", "peer", "metrics"].map((it) => `listen-${it}-urls`)) {
    for (const [narrower, wider] of [
      ["http://localhost:1", "http://10.0.0.1:1"],
      ["unix://socket:1", "http://[::]:1"],
      ["https://10.0.0.1:1", "https://0.0.0.0:1"],
      ["https://10.0.0.1:1,http://127.0.0.1:1", "http://10.0.0.1:1"],
    ]) {
      const text = `${key}: ${narrower}\n${key}: ${wider}`;
      assert.match(refusal(text), new RegExp(`${key} restricts access`), text);
    }
  }
  assert.match(refusal("trusted-ca-file: /a\ntrusted-ca-file: /b"), /trusted-ca-file restricts/);
  for (const lines of [
    [strict, strict],
    [strict, section("trusted-ca-file: /ca")],
    [section(""), strict],
    ["client-cert-auth: True", "client-cert-auth:", strict],
    [section("allowed-cn: [a, b]"), section("allowed-cn: [a]")],
    ["host-whitelist: '*'", "host-whitelist: a"],
    ["tls-min-version: TLS1.2", "tls-min-version: TLS1.3"],
    [urls("http://0.0.0.0:1"), urls("http://127.0.0.1:1")],
    [urls("http://10.0.0.1:1"), urls("https://10.0.0.2:2,http://localhost:1")],
    [urls("http://10.0.0.1:1"), urls("")],
    ["listen-metrics-urls: https://127.0.0.1:1", "listen-metrics-urls:"],
  ]) {
    assert.notDeepEqual(warnings(...lines), []);
  }
});

test("what is no mapping of flags is refused with the file's name", () => {
  for (const text of ["name", "- name: a", "client-transport-security: /c"]) {
    assert.match(refusal(text), /^f: .* must be a mapping/);
  }
  assert.match(refusal("name: [a"), /^f: error unmarshaling YAML: /);
  assert.match(refusal("name: {a: b}"), /^f: invalid .*\bname .*\blist\b/);
  assert.equal(read("# nothing\n").name, "default");
  assert.equal(read("constructor: {a: 1}\n__proto__: 1").name, "default");
});

/** The keys that are named in warnings. */
function warnedOf(text: string): unknown[] {
  const { log } = parseServerConfig(["--config-file=f"], {}, undefined, () => text);
  return log.flatMap(({ fields }) => fields["key"] ?? []);
}

test("allowed client names are read under each of their keys, and keep their commas", () => {
  for (const text of [
    "client-transport-security: {allowed-cn: ['Shop, Inc.']}",
    "CLIENT-TRAN\u017fPORT-security: {Allowed-CN: ['Shop, Inc.']}",
    "clienttlsinfo: {AllowedCN: 'Shop, Inc.'}\nclient-transport-security: {allowed-cn: []}",
  ]) {
    assert.deepEqual(read(text).clientTls?.allowedCns, ["Shop, Inc."], text);
  }
  assert.deepEqual(read("log-outputs: ['/a,b']").log.outputs, ["/a,b"]);
  assert.deepEqual(read("peer-cert-allowed-cn: a,b").peerTls?.allowedCns, ["a", "b"]);
});

test("a key with a value that is not read is named in a warning", () => {
  const text = "Nmae: a\nempty:\nname: a\nsocket-options: {name: b}\nvv: true";
  assert.deepEqual(warnedOf(text), ["Nmae", "socket-options.name", "vv"]);
});

test("a nested key overrides the flag's name, but an empty value overrides nothing", () => {
  const both = "key-file: /a\nclient-transport-security: {key-file: /b}";
  assert.equal(read(both).clientTls?.keyFile, "/b");
  assert.deepEqual(warnedOf(both), ["key-file"]);
  for (const [outer, inner] of [
    ["''", "/ca"],
    ["/ca", "''"],
    ["/ca", "/ca"],
  ]) {
    const text = `trusted-ca-file: ${outer}\nclient-transport-security: {trusted-ca-file: ${inner}}`;
    assert.equal(read(text).clientTls?.trustedCaFile, "/ca", text);
  }
});

test("a restriction that would be dropped stops the start", () => {
  assert.match(refusal("PeerTLSInfo: {CipherSuites: [49199]}"), /CipherSuites .* cipher-suites/);
  assert.match(refusal("peer-transport-security: {allowed-cn: ['']}"), /allowed-cn .*empty/);
  const both = "PeerTLSInfo: {AllowedCN: a}\npeer-transport-security: {allowed-cn: [b]}";
  assert.match(refusal(both), /AllowedCN and .*allowed-cn/);
  const unset =
    "PeerTLSInfo: {CipherSuites: [], MinVersion: 0, ClientCertAuth: no, ServerName: ''}";
  assert.equal(read(unset).peerTls, undefined);
});
