// top, cap and quota on three members with TLS and passwords. The tests share the cluster, and run in order.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { Client, isEtcdError, PermissionType } from "../../../src/client/index.ts";
import { ClientsClient } from "../../../src/client/noisy-clients/index.ts";
import { peerServiceName } from "../../../src/operator/cluster/objects/index.ts";
import { patience, runKubectl, runQuoin, topOf, wholeSpan } from "./rig.ts";

const stack = new AsyncDisposableStack();
after(() => stack.disposeAsync());
const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-test-"))).path;
const ca = authority("ca");
const pair = leaf(ca, {
  commonName: "root",
  hosts: ["127.0.0.1", "localhost", `*.${peerServiceName("orders")}.ns.svc`],
});
const tls = clientTls(ca, pair);
const files = writeMemberTls(folder, ca, pair);
const flags = [...files.flags, "--bcrypt-cost=4", "--election-timeout=3000"];
const ports = await freePorts(7);
const initialCluster = [0, 1, 2].map((i) => `m${i}=https://127.0.0.1:${ports[3 + i]}`).join(",");
const members = [0, 1, 2].map((i) => {
  const ends = { clientPort: ports[i] as number, peerPort: ports[3 + i] as number };
  return stack.use(
    new Member({ program: quoin, folder, initialCluster, flags, tls, name: `m${i}`, ...ends }),
  );
});
const [m0, m1, m2] = members as [Member, Member, Member];
for (const member of members) member.start();
for (const member of members) await member.ready(240_000);

const hostile = "\x1b]0;x\x07\n\u202e\u009beve";
const admin = stack.use(m0.client());
await admin.auth.roleAdd("all");
await admin.auth.roleGrantPermission("all", PermissionType.READWRITE, { key: "/", rangeEnd: "0" });
for (const name of ["root", "shop", hostile]) {
  await admin.auth.userAdd(name, "secret");
  await admin.auth.userGrantRole(name, name === "root" ? "root" : "all");
}
await admin.auth.enable();
for (const member of members) await member.ready();

const login = (name: string, { endpoint }: Member): Client =>
  stack.use(
    new Client({
      endpoints: [endpoint],
      tls,
      requestTimeoutMs: 60_000,
      dialTimeoutMs: 30_000,
      user: { name, password: "secret" },
    }),
  );
const byCertificate = {
  ETCDCTL_CACERT: files.caFile,
  ETCDCTL_CERT: files.certFile,
  ETCDCTL_KEY: files.keyFile,
  ETCDCTL_ENDPOINTS: m0.endpoint,
};
const env = { ...byCertificate, ETCDCTL_USER: "root:secret" };
const secret = {
  "ca.crt": ca.cert,
  "tls.crt": pair.cert,
  "tls.key": pair.key,
  username: "root",
  password: "secret",
};
const top = async (words: string, more: NodeJS.ProcessEnv = {}) =>
  topOf(await runQuoin(`top ${wholeSpan} -o json ${words}`.trim(), { ...env, ...more }));

test("top finds all members, merges them, and counts none twice", async () => {
  for (const member of members) {
    const shop = login("shop", member);
    await shop.kv.put("/shop/carts/1", "x".repeat(100_000));
    await shop.watch.watch("/shop/stock/1").next();
  }
  const twice = `${m0.endpoint},${m0.endpoint.replace("127.0.0.1", "localhost")}`;
  const { rows, answered, missing } = await top("--sort=growth", { ETCDCTL_ENDPOINTS: twice });
  assert.deepEqual([answered, missing], ["m0 m1 m2", ""]);
  assert.deepEqual([rows[0].user, rows[0].watchers], ["shop", 3]);

  const connections = await top("--by=connection --client=shop");
  assert.deepEqual(connections.rows.map((it) => it.member).sort(), ["m0", "m1", "m2"]);
  assert.match(connections.rows[0].address, /^127\.0\.0\.1:\d+$/);
  const [first, ...rest] = (await top("--by=prefix --sort=growth --rows=1")).rows;
  assert.deepEqual([first.prefix, first.topClient], ["/shop/carts/", { user: "shop" }]);
  assert.deepEqual(
    rest.map((it) => [it.others, it.watchers]),
    [[true, 3]],
  );
});

test("a pipe gets one table, and no control character of a name or a prefix", async () => {
  await login(hostile, m1).kv.put(Buffer.from("/\x1b[2J\n\xff/k", "latin1"), "");
  await runQuoin(["cap", "set", hostile, "--requests=1000"], env);
  for (const line of ["top --by=prefix", "top --by=connection", "top -o json", "cap list"]) {
    const { output } = await runQuoin(line.replace("top", `top ${wholeSpan} --rows=0`), env);
    assert.match(output, /^[ -~\n]+$/, line);
    assert.match(output, /^.*\]0;x.*eve.*$/m, line);
    if (line.includes("prefix")) assert.match(output, /REQ\/S.* "\/\\x1b\[2J\\n\\xff\/"/s);
  }
  assert.match((await runQuoin(["cap", "remove", hostile], env)).output, /^Removed[ -~]+\n$/);
});

const skip = spawnSync("script", ["--version"]).status !== 0 && "needs script(1)";
test("a terminal is refreshed until Ctrl-C", { skip }, async () => {
  const options = { cwd: launchers, env: { ...process.env, ...patience, ...env } };
  const child = spawn("script", ["-qefc", "exec ./quoin top", "/dev/null"], options);
  stack.defer(() => void child.kill());
  let shown = "";
  child.stdout.on("data", (text) => (shown += text));
  await until("two screens", () => shown.split("\x1b[2JRates over").length > 2);
  child.stdin.write("\x03");
  assert.deepEqual(await once(child, "exit"), [0, null]);
});

test("a user without the role root is refused, and so is a wrong password", async () => {
  for (const line of ["top", "cap set shop --requests=9", "quota set /a/ --keys=9", "quota list"]) {
    const { output } = await runQuoin(line, { ...env, ETCDCTL_USER: "shop:secret" }, 1);
    assert.match(output, /^Error: .*permission denied: .*role root\n$/);
  }
  const { output } = await runQuoin("top", { ...env, ETCDCTL_USER: "root:wrong" }, 1);
  assert.match(output, /^Error: .*authentication failed.*\n$/);
});

test("a label of the metrics gets neither a cap nor a quota", async () => {
  const cap = await runQuoin("cap set user-0123456789ab --requests=9", env, 1);
  assert.match(cap.output, /top --client=user-0123456789ab/);
  assert.doesNotMatch((await runQuoin("cap list", env)).output, /user-/);
  const quota = await runQuoin("quota set prefix-0123456789ab --keys=9", env, 1);
  assert.match(quota.output, /quota list/);
});

test("a cap reports, delays, survives a restart and ends", async () => {
  const shop = login("shop", m2);
  const overCap = async (): Promise<number> => {
    const { clients } = await new ClientsClient(admin).top(m2.endpoint, { seconds: 900 });
    return clients.reduce((sum, row) => sum + row.overCap, 0);
  };
  // Each read of 100 kB leaves the longest debt, so only a few of those that wait are served in time.
  const read = () => shop.kv.get("/shop/carts/1");
  const { output } = await runQuoin("cap set shop --bytes=1 --report-only", env);
  assert.match(output, /^REQ\/S.*\n- +1 B +- +report-only +shop\n$/);
  await until("a request over the cap", async () => (await read()) && (await overCap()) > 0);
  await read();
  assert.match((await runQuoin(`top ${wholeSpan}`, env)).stdout, /OVER-CAP\/S/);

  await runQuoin("cap set shop --bytes=1 --time=12.5%", env);
  await m2.stop();
  m2.start();
  await m2.ready();
  const listed = await runQuoin("cap list -o json", { ...env, ETCDCTL_ENDPOINTS: m2.endpoint });
  assert.deepEqual(JSON.parse(listed.stdout), {
    user: "shop",
    bytesPerSecond: 1,
    busyRatio: 0.125,
    reportOnly: false,
  });
  await until("a refusal", () =>
    Promise.all(Array.from({ length: 10 }, read)).then(
      () => false,
      (error) => isEtcdError(error, "RequestTooManyRequests"),
    ),
  );

  await runQuoin("cap remove shop", env);
  await until("two reads", async () => (await read()) && (await read()));
  assert.match((await runQuoin("cap remove shop", env, 1)).output, /shop has no cap/);
});

test("the plugin merges the members and changes caps through its tunnels", async () => {
  const kubectl = (line: string, code = 0) => runKubectl(line, members, secret, code);
  const { rows, answered } = topOf(await kubectl(`top orders ${wholeSpan} --client=shop -o json`));
  assert.deepEqual([answered, rows.map((it) => it.user)], ["m0 m1 m2", ["shop"]]);
  const { stderr } = await kubectl("cap set orders shpo --bytes=1.5Mi --report-only");
  assert.match(stderr, /^Warning: .*no user shpo/);
  assert.match((await kubectl("cap list orders")).stdout, /1\.5 MiB +- +report-only +shpo/);
  await kubectl("cap remove orders shpo");
  assert.match((await kubectl("cap list orders")).stdout, /^No .*\n$/);
  const refused = await runKubectl("top orders", members, { ...secret, username: "shop" }, 1);
  assert.match(refused.stderr, /^kubectl quoin: .*role root\n$/);
});

test("the plugin sets a quota that binds every user, and prints no control character", async () => {
  const kubectl = (line: string) => runKubectl(line, members, secret);
  const { stdout } = await kubectl("quota set orders / --each-child --keys=1");
  assert.match(stdout, /^[ -~\n]+\[2J[ -~\n]+$/);
  for (const client of [login("shop", m1), admin]) {
    await assert.rejects(client.kv.put("/shop/carts/2", ""), /database space exceeded/);
  }
  await kubectl("quota remove orders / --each-child");
  await admin.kv.put("/shop/carts/2", "");
});

test("a member that is stopped or out of reach is named, also without a quorum", async () => {
  await m2.stop();
  await m0.ready();
  const { stdout, output } = await runQuoin(`top ${wholeSpan}`, env);
  assert.match(stdout, /^Rates over the last .* on m0, m1\n/);
  assert.match(output, /^Missing m2: cannot connect to https:.*refused/m);
  const plugin = await runKubectl(`top orders ${wholeSpan}`, members, secret);
  assert.match(plugin.stdout, / on m0, m1\n/);
  assert.match(plugin.stderr, /^Missing m2: (?!.*unix:)/m);

  // As behind a port-forward, the advertised URL leads nowhere.
  m2.start({ flags: [...flags, `--advertise-client-urls=https://127.0.0.1:${ports[6]}`] });
  await m2.ready();
  await until("the new URL", async () => (await top("")).missing === "m2");
  const forwarded = await top("", { ETCDCTL_ENDPOINTS: m2.endpoint });
  assert.deepEqual([forwarded.answered, forwarded.missing], ["m0 m1 m2", ""]);

  await Promise.all([m1.stop("SIGKILL"), m2.stop("SIGKILL")]);
  const alone = topOf(await runQuoin(`top ${wholeSpan} -o json`, byCertificate));
  assert.equal(alone.answered, "m0");
  assert.deepEqual(alone.missing.split(" ").sort(), ["m1", "m2"]);

  // Restarted without a quorum, a member lets the request for its list wait.
  await m0.stop("SIGKILL");
  m0.start();
  const hasty = { ...byCertificate, ETCDCTL_COMMAND_TIMEOUT: "3s" };
  const restarted = topOf(await until("figures", () => runQuoin("top -o json", hasty), 240));
  assert.deepEqual([restarted.answered, typeof restarted.listProblem], [m0.endpoint, "string"]);
});
