// What the image carries: etcdctl as one script with V8's compiled code, which must say what the sources say, and
// the server, which must start with no more than it needs.

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { root } from "../../../rigs/checkout.ts";
import { createMembers, type Member } from "../../../rigs/members/member.ts";
import { TraceCollector } from "../../../rigs/trace-collector.ts";
import { until } from "../../../rigs/until.ts";
import { createClock, createLogger } from "../../../src/io/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { type Method, RpcServer } from "../../../src/rpc/index.ts";
import { etcdctlFiles, loadEtcdctl, serverFiles } from "../program.ts";

const { script: programFile, cache: cacheFile } = etcdctlFiles;
const folder = mkdtempSync(join(tmpdir(), "quoin-bundle-"));
const bundle = join(folder, "dist", "bin");

before(() => {
  execFileSync(process.execPath, [join(root, "tools/bundle/main.ts"), `--outdir=${bundle}`]);
  cpSync(join(root, "bin"), join(folder, "bin"), { recursive: true });
  cpSync(join(root, "package.json"), join(folder, "package.json"));
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
});
after(() => rmSync(folder, { recursive: true, force: true }));

/** What a call prints and how it ends; without HOME and whatever else is set here. */
function call(file: string, args: readonly string[], variables = {}): Promise<object> {
  const env = { PATH: process.env["PATH"] ?? "", ...variables };
  return new Promise((resolve) => {
    execFile(file, args, { env, cwd: folder }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, stdout, stderr }),
    );
  });
}

const lines = [
  ["version"],
  ["--help"],
  ["help", "lease", "grant"],
  ["nonsense"],
  ["get"],
  ["get", "k", "--cacert=/nowhere", "--endpoints=https://localhost:1"],
  ["put", "k", "v", "-w", "nonsense"],
  ["version", "--dial-timeout=5µs"],
  ["__complete", "lease", ""],
  ["completion", "bash"],
];

test("the bundle's etcdctl, through a link, prints what the sources print", async () => {
  const link = join(folder, "ctl");
  symlinkSync(join(folder, "bin", "etcdctl"), link);
  for (const args of lines) {
    const wanted = await call(join(root, "bin", "etcdctl"), args);
    assert.deepEqual(await call(link, args), wanted, args.join(" "));
  }
});

test("the bundle's etcdctl talks to a server", async (t) => {
  const range = rpcpb.newRangeResponse({ header: rpcpb.newResponseHeader({}), count: 3 });
  const method: Method = {
    kind: "unary",
    handle: (_, call) => call.respond(rpcpb.encodeRangeResponse(range)),
  };
  const server = new RpcServer({
    clock: createClock(),
    logger: createLogger({ level: "error", write: (line) => t.diagnostic(line) }),
    methods: new Map([["/etcdserverpb.KV/Range", method]]),
  });
  t.after(() => server.close());
  const { address } = await server.listen({ host: "127.0.0.1", port: 0 });
  for (const command of ["get", "put"]) {
    const args = [command, "k", "v", "-w", "json", `--endpoints=${address}`];
    const wanted = await call(join(root, "bin", "etcdctl"), args);
    assert.deepEqual(await call(join(folder, "bin", "etcdctl"), args), wanted);
  }
});

test("the bundle's etcdctl loads the storage engine where a command needs it", async () => {
  const file = join(folder, "snapshot.db");
  const packed = join(root, "test", "testdata", "etcd-snapshots", "etcd-3.5.db.gz");
  writeFileSync(file, gunzipSync(readFileSync(packed)));
  const args = ["snapshot", "status", file];
  const wanted = await call(join(root, "bin", "etcdctl"), args);
  assert.deepEqual(await call(join(folder, "bin", "etcdctl"), args), wanted);
});

test("the bundle has both proxies, outside the script that a member loads", async () => {
  for (const proxy of ["gateway", "grpc-proxy"]) {
    const args = [proxy, "start", "--endpoints=m1"];
    const wanted = await call(join(root, "bin", "etcd"), args);
    assert.deepEqual(await call(join(folder, "bin", "etcd"), args), wanted);
  }
  assert.doesNotMatch(
    readFileSync(join(bundle, serverFiles.script), "latin1"),
    /started gRPC proxy/,
  );
});

test("the bundle has the v2 commands, outside the script that v3 commands load", async () => {
  const ended = await call(join(folder, "bin", "etcdctl"), ["--version"], { ETCDCTL_API: "2" });
  assert.match((ended as { stdout: string }).stdout, /^API version: 2$/m);
  assert.ok(!readFileSync(join(bundle, programFile), "utf8").includes("/v2/keys"));
});

test("etcdctl's script has no unused codecs and no lazily initialized commands", () => {
  const script = readFileSync(join(bundle, programFile), "utf8");
  assert.ok(script.includes("encodePutRequest"));
  assert.ok(!script.includes("decodeMemberAddRequest"));
  assert.ok(!script.includes("init_get"));
});

test("V8 takes the code cache; without one, or with a broken one, etcdctl runs all the same", async () => {
  assert.equal(loadEtcdctl(bundle).script.cachedDataRejected, false);
  const bare = join(folder, "bare");
  cpSync(join(bundle, programFile), join(bare, programFile));
  cpSync(join(bundle, "etcdctl.cjs"), join(bare, "etcdctl.cjs"));
  const version = [join(bare, "etcdctl.cjs"), "version"];
  const wanted = await call(process.execPath, [join(bundle, "etcdctl.cjs"), "version"]);
  assert.deepEqual(await call(process.execPath, version), wanted);
  writeFileSync(join(bare, cacheFile), "no code");
  assert.deepEqual(await call(process.execPath, version), wanted);
});

test("V8 takes the server's code cache", async () => {
  const script = `
    const { loadServer } = require("${join(root, "tools/bundle/program.ts")}");
    console.log(loadServer("${bundle}", require).script.cachedDataRejected);`;
  const ended = await call(process.execPath, ["--input-type=commonjs", "--eval", script]);
  assert.deepEqual(ended, { code: 0, stdout: "false\n", stderr: "" });
  assert.doesNotMatch(readFileSync(join(bundle, serverFiles.script), "utf8"), /[\u0080-\uffff]/);
});

test("the server loads YAML for a configuration file, and no unused module of Node", async () => {
  const tell = `process.on("exit", () => console.log(process.moduleLoadList.join("\\n")));`;
  const told = `data:text/javascript,${encodeURIComponent(tell)}`;
  writeFileSync(join(folder, "config.yaml"), "heartbeat-interval: 500\nelection-timeout: 600");
  const args = ["--import", told, join(bundle, "quoin.js"), "server", "--config-file=config.yaml"];
  const { stdout, stderr } = (await call(process.execPath, args)) as Record<string, string>;
  assert.match(stderr ?? "", /election-timeout\[600ms\] should be at least as 5 times/);
  assert.match(stdout ?? "", /NativeModule http$/m);
  assert.doesNotMatch(stdout ?? "", /undici|NativeModule (tls|zlib)$/m);
});

test("a member loads no library of the clouds or of age", async () => {
  const libraries = /x-goog-api-client|x-ms-version|x-amz-date|age-encryption\.org\/v1\/X25519/;
  const hook = `import { registerHooks } from "node:module";
    registerHooks({ load(url, context, next) {
      const loaded = next(url, context);
      console.log(${libraries}.test(loaded.source ?? "") ? "library" : "other", url);
      return loaded;
    } });`;
  const node = ["--import", `data:text/javascript,${encodeURIComponent(hook)}`];
  const args = [...node, join(bundle, "quoin.js"), "server", "--version"];
  const { stdout = "" } = (await call(process.execPath, args)) as Record<string, string>;
  assert.match(stdout, /^other .*quoin\.js$/m);
  assert.doesNotMatch(stdout, /^library /m);
  assert.ok(!libraries.test(readFileSync(join(bundle, serverFiles.script), "utf8")));
});

test("the bundle's server sends spans, also for a client thread's calls", async () => {
  await using collector = await TraceCollector.start();
  const command = [process.execPath, join(bundle, "quoin.js"), "server"] as const;
  await using member = (
    await createMembers({ name: "bundle", command }, folder, 1, [
      ...collector.flags,
      "--distributed-tracing-sampling-rate=1000000",
      "--quoin-client-threads=1",
      "--quoin-main-thread-connections=0",
    ])
  )[0] as Member;
  member.start();
  await member.ready();
  await until("a span", () => collector.spans.some(({ name }) => name === "range"));
});
