import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { etcd } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { featureGates } from "../../../src/server/config/feature-gates.ts";
import { flagTable } from "../../../src/server/config/flag-table.ts";
import { parseServerConfig, verifyBootstrap } from "../../../src/server/config/index.ts";

const binary = etcd()?.command[0];
const skip = binary === undefined ? "real etcd needs Go to build" : false;

type Case = readonly [argv: readonly string[], env?: Readonly<Record<string, string>>];

/** Invocations that etcd refuses before it opens a socket. */
const early: readonly Case[] = [
  [["--nope"]],
  [["-nope=1"]],
  [["---x"]],
  [["--=x"]],
  [["-"]],
  [["foo"]],
  [["--name=a", "foo"]],
  [["--", "foo"]],
  [["--heartbeat-interval"]],
  [["--heartbeat-interval=x"]],
  [["--heartbeat-interval=-1"]],
  [["--heartbeat-interval", "99999999999999999999"]],
  [["--heartbeat-interval=0"]],
  [["--election-timeout=100"]],
  [["--election-timeout=60000"]],
  [["--election-timeout=0"]],
  [["--pre-vote=maybe"]],
  [["--pre-vote="]],
  [["--listen-peer-urls=localhost:2380"]],
  [["--listen-peer-urls=http://localhost"]],
  [["--listen-peer-urls=http://localhost:2380/x"]],
  [["--listen-peer-urls=ftp://localhost:2380"]],
  [["--listen-peer-urls=http://localhost:bad"]],
  [["--listen-peer-urls=http://a b:1"]],
  [["--listen-peer-urls=127.0.0.1:2380"]],
  [["--listen-peer-urls=:2380"]],
  [["--listen-peer-urls=http://[::1:2380"]],
  [["--listen-peer-urls=http://1:2:3"]],
  [["--listen-peer-urls=http://%zz:1"]],
  [["--listen-peer-urls=http://example.com:2380"]],
  [["--listen-metrics-urls=http://example.com:2380"]],
  [["--listen-peer-urls=http://:2380"]],
  [["--listen-client-urls=http://127.0.0.1:1"]],
  [["--initial-advertise-peer-urls=http://:2380"]],
  [["--advertise-client-urls=http://:2379,http://a:1"]],
  [["--initial-cluster-state=old"]],
  [["--auto-compaction-mode=foo"]],
  [["--auto-compaction-mode="]],
  [["--log-format=xml"]],
  [["--logger=capnslog"]],
  [["--logger=x"]],
  [["--log-outputs=default,stdout"]],
  [["--log-outputs="]],
  [["--feature-gates=Nope=true"]],
  [["--feature-gates=CompactHashCheck"]],
  [["--feature-gates=CompactHashCheck=x"]],
  [["--feature-gates=LeaseCheckpointPersist=true"]],
  [["--compact-hash-check-time=0s"]],
  [["--compact-hash-check-time=-90s"]],
  [["--max-concurrent-streams=-1"]],
  [["--max-concurrent-streams=4294967296"]],
  [["--watch-progress-notify-interval=5"]],
  [["--tls-min-version=TLS1.1"]],
  [["--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"]],
  [["--discovery-fallback=x"]],
  [["--discovery-token=x"]],
  [["--discovery-endpoints=x"]],
  [["--discovery-endpoints=x,", "--discovery-token=x"]],
  [["--discovery-endpoints=x", "--discovery-token=x", "--discovery-srv=x"]],
  [["--discovery-dial-timeout=5"]],
  [["--discovery-insecure-transport=maybe"]],
  [["--discovery-srv=x", "--initial-cluster=a=http://localhost:2380"]],
  [["--quota-backend-bytes=1G"]],
  [["--snapshot-count=-1"]],
  [["--max-txn-ops=-5"]],
  [["--cors=foo"]],
  [["--enable-log-rotation", "--log-rotation-config-json=null"]],
  [["--enable-distributed-tracing", "--distributed-tracing-sampling-rate=-1"]],
  [["--enable-distributed-tracing", "--distributed-tracing-sampling-rate=1000001"]],
  [["--config-file=/does/not/exist"]],
  [["--config-file=/does/not/exist", "--election-timeout=0"], { ETCD_NAME: "b" }],
  [[], { ETCD_CONFIG_FILE: "/does/not/exist" }],
  [["--name=a"], { ETCD_NAME: "b" }],
  [[], { ETCD_HEARTBEAT_INTERVAL: "x" }],
  [[], { ETCD_LISTEN_PEER_URLS: "localhost:1" }],
  [["--election-timeout=0"], { ETCD_FOO: "1" }],
  [[], { ETCD_PRE_VOTE: "maybe", ETCD_AUTO_TLS: "maybe" }],
];

/** Exit code and what was said, without the usage text. */
interface Outcome {
  readonly code: number | null;
  readonly message: string;
}

function runEtcd([argv, env = {}]: Case, dir: string): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = spawn(binary as string, argv, { env, cwd: dir });
    let stderr = "";
    child.stderr.on("data", (chunk: Buffer) => {
      stderr += chunk.toString();
    });
    child.on("close", (code) => resolve({ code, message: messageOf(stderr) }));
  });
}

/** The fatal log line, else the refusal, else the first line, which is then plain text. */
function messageOf(stderr: string): string {
  const lines = stderr
    .split("\n")
    .filter((l) => l.startsWith("{"))
    .map((l) => JSON.parse(l));
  const last =
    lines.find((l) => l.level === "fatal") ?? lines.find((l) => l.msg === "failed to verify flags");
  if (last === undefined) return stderr.split("\n")[0] ?? "";
  return `${last.msg}: ${last.error ?? last["environment-variable"]}`;
}

function ours([argv, env = {}]: Case): Outcome {
  const parsed = parseServerConfig(argv, env, undefined, (path) => readFileSync(path, "utf8"));
  if (parsed.kind === "config") {
    const problem = verifyBootstrap(parsed.config);
    return problem === undefined
      ? { code: null, message: "started" }
      : { code: 1, message: `discovery failed: ${problem}` };
  }
  const lines = parsed.log.map((l) => JSON.stringify({ level: l.level, msg: l.msg, ...l.fields }));
  return { code: parsed.code, message: messageOf([...lines, parsed.stderr].join("\n")) };
}

async function compare(cases: readonly Case[]): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "quoin-config-"));
  try {
    const wrong: string[] = [];
    for (const c of cases) {
      const theirs = await runEtcd(c, dir);
      const mine = ours(c);
      if (theirs.code === mine.code && theirs.message === mine.message) continue;
      wrong.push(
        `${JSON.stringify(c)}\n  etcd  ${JSON.stringify(theirs)}\n  quoin ${JSON.stringify(mine)}`,
      );
    }
    assert.equal(wrong.join("\n"), "");
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

test(`${early.length} bad invocations end with etcd's code and message`, { skip }, async () => {
  await compare(early);
});

test("a bad initial cluster ends with etcd's message", { skip }, async () => {
  const [p = 0, c = 0, q = 0] = await freePorts(3);
  const peer = `http://127.0.0.1:${p}`;
  const client = `http://127.0.0.1:${c}`;
  const other = `http://127.0.0.1:${q}`;
  const base = [
    "--name=m0",
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
  ];
  const advertised = `--initial-advertise-peer-urls=${peer},${other}`;
  const cases: Case[] = [
    [[...base, `--initial-cluster=a=${peer}`]],
    [[...base, "--initial-cluster="]],
    [[...base, `--initial-cluster=m0=${other}`]],
    [[...base, `--initial-cluster=m0=${peer},m0=${other}`]],
    [[...base, `--initial-cluster=m0=${peer}`, advertised]],
    [[...base, "--initial-cluster=m0=127.0.0.1:1"]],
    [[...base, "--initial-cluster=m0"]],
    [[...base, `--initial-cluster=m0=${peer},b=${peer}`]],
    [[...base, "--auto-compaction-retention=abc"]],
    [[...base, "--auto-compaction-retention=-1"]],
  ];
  await compare(cases);
});

test("a bad configuration file ends with etcd's code", { skip }, async () => {
  const dir = mkdtempSync(join(tmpdir(), "quoin-config-"));
  const texts = [
    "election-timeout: 0",
    "election-timeout: 100\nheartbeat-interval: 50",
    "auto-compaction-mode: foo",
    "name: [1",
  ];
  try {
    for (const [i, text] of texts.entries()) {
      const path = join(dir, `${i}.yaml`);
      writeFileSync(path, text);
      // With a config file the other flag is ignored. Alone it would cause a different failure.
      const asked: Case = [[`--config-file=${path}`, "--max-txn-ops=7"]];
      const theirs = await runEtcd(asked, dir);
      const mine = ours(asked);
      assert.equal(mine.code, theirs.code, `${text}: ${mine.message} / ${theirs.message}`);
      if (!text.startsWith("name")) assert.equal(mine.message, theirs.message, text);
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});

/** What `etcd --help` prints on either stream. */
const etcdHelp = (): Promise<string> =>
  new Promise((resolve) => {
    const child = spawn(binary as string, ["--help"], { stdio: ["ignore", "pipe", "pipe"] });
    let text = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        text += chunk.toString();
      });
    }
    child.on("close", () => resolve(text));
  });

test("every flag and feature gate of `etcd --help` is known here, or unknown to both", {
  skip,
}, async () => {
  const help = await etcdHelp();
  const flags = [...help.matchAll(/^ {2}--([a-z0-9-]+)/gm)].map(([, name]) => name as string);
  assert.ok(flags.length > 100, `${flags.length} flags`);
  // etcd's help still lists some flags that it rejects as undefined.
  const unknown = flags.filter((name) => !flagTable.has(name));
  await compare(unknown.map((name): Case => [[`--${name}=x`]]));
  const gates = [...help.matchAll(/^ {4}(\w+)=true\|false \(\w+ - default=(\w+)\)/gm)];
  assert.deepEqual(
    gates.map(([, name, byDefault]) => `${name}=${byDefault}`),
    [...featureGates].map(([name, byDefault]) => `${name}=${byDefault}`),
  );
});

test("--version and -h end with 0 in both", { skip }, async () => {
  for (const flag of ["--version", "-h", "--help"]) {
    assert.equal((await runEtcd([[flag]], tmpdir())).code, 0);
    assert.equal(ours([[flag]]).code, 0);
  }
});
