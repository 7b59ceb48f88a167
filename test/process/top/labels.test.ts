// The opaque labels of three members whose users have only certificates. The tests share the cluster, and run in order.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { lacksHistory, Member, quoin, released } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { PermissionType } from "../../../src/client/index.ts";
import { peerServiceName } from "../../../src/operator/cluster/objects/index.ts";
import { runKubectl, runQuoin, topOf, wholeSpan } from "./rig.ts";

const releaseBeforeLabelKey = commitOf["0.16"];

const stack = new AsyncDisposableStack();
after(() => stack.disposeAsync());
const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-test-"))).path;
const ca = authority("ca");
const hosts = ["127.0.0.1", "localhost", `*.${peerServiceName("orders")}.ns.svc`];
const pair = leaf(ca, { commonName: "root", hosts });
const tls = clientTls(ca, pair);
const alice = "alice@acme.example";
const ofAlice = clientTls(ca, leaf(ca, { commonName: alice }));
const ofStranger = clientTls(ca, leaf(ca, { commonName: "stranger" }));
const files = writeMemberTls(folder, ca, pair);
const flags = [...files.flags, "--election-timeout=3000", "--metrics=extensive"];
const ports = await freePorts(6);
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

const admin = stack.use(m0.client());
const env = {
  ETCDCTL_CACERT: files.caFile,
  ETCDCTL_CERT: files.certFile,
  ETCDCTL_KEY: files.keyFile,
  ETCDCTL_ENDPOINTS: m0.endpoint,
};

const pageOf = ({ endpoint }: Member, path: string): Promise<string> =>
  new Promise((resolve, reject) => {
    const options = { ...ofStranger, agent: false };
    get(endpoint + path, options, (response) => resolve(text(response))).on("error", reject);
  });

/** Lets alice work on the member, and returns the labels of her and of her prefix. */
async function labelsOf(member: Member): Promise<string> {
  using client = member.client({ tls: ofAlice });
  await client.kv.put("/acme/shop/k", "v");
  return await until("the series", async () => {
    const page = await pageOf(member, "/metrics");
    const user = /^quoin_top_client_growth_bytes_per_second\{client="(.*)"\} (?!0$)/m.exec(page);
    const prefix = /^quoin_prefix_quota_used\{prefix="(.*?)"/m.exec(page);
    return user !== null && prefix !== null && `${user[1]} ${prefix[1]}`;
  });
}

async function restart(member: Member, change?: Parameters<Member["start"]>[0]): Promise<void> {
  await member.stop();
  member.start(change);
  await member.ready(240_000);
}

const names = `${alice} /acme/shop/`;
const opaque = /^user-[0-9a-f]{12} prefix-[0-9a-f]{12}$/;

test("series from before authentication lose their names, and no other page has one", async () => {
  await runQuoin("quota set /acme/ --each-child --keys=9", env);
  assert.equal(await labelsOf(m1), names);
  for (const name of ["root", alice, "idle"]) {
    await admin.auth.userAdd(name, "", { noPassword: true });
  }
  await admin.auth.roleAdd("acme");
  const range = { key: "/acme/", rangeEnd: "/acme0" };
  await admin.auth.roleGrantPermission("acme", PermissionType.READWRITE, range);
  await admin.auth.userGrantRole(alice, "acme");
  await admin.auth.userGrantRole("root", "root");
  await admin.auth.enable();
  await m1.ready();
  for (const path of [
    ...["/metrics", "/health", "/livez?verbose", "/readyz?verbose", "/version"],
    ...["/quoin/log", "/quoin/auth", "/quoin/digest?revision=1"],
  ]) {
    assert.doesNotMatch(await pageOf(m1, path), /alice|acme|"root"/, path);
  }
});

test("the labels are equal on all members, and after all have restarted", async () => {
  const labels = await labelsOf(m0);
  assert.match(labels, opaque);
  for (const member of [m1, m2]) assert.equal(await labelsOf(member), labels);
  await Promise.all(members.map((it) => it.stop("SIGKILL")));
  for (const member of members) member.start();
  for (const member of members) await member.ready(240_000);
  for (const member of members) assert.equal(await labelsOf(member), labels);
});

test("top and quota list show the name of each label, also in the plugin", async () => {
  const [user, prefix] = (await labelsOf(m0)).split(" ");
  const secret = { "ca.crt": ca.cert, "tls.crt": pair.cert, "tls.key": pair.key };
  const login = { ...secret, username: "admin", password: "secret" };
  await admin.auth.userAdd(login.username, login.password);
  await admin.auth.userGrantRole(login.username, "root");
  for (const { stdout, stderr } of [
    await runQuoin(`top ${wholeSpan} --client=${user}`, env).then((it) => ({
      ...it,
      stderr: it.output,
    })),
    await runKubectl(`top orders ${wholeSpan} --client=${user}`, members, login),
  ]) {
    assert.match(stdout, new RegExp(` LABEL +CLIENT\n.* ${user} +${alice}\n$`));
    assert.match(stderr, new RegExp(`${user} .* ${alice}`));
  }
  for (const { stdout } of [
    await runQuoin("quota list", env),
    await runKubectl("quota list orders", members, login),
  ]) {
    assert.match(stdout, new RegExp(` LABEL +PREFIX\n.* ${prefix} +/acme/shop/\n`));
  }
  const { rows } = topOf(await runQuoin(`top ${wholeSpan} -o json --client=${alice}`, env));
  assert.equal(rows[0].label, user);
  const [tenant = ""] = (await runQuoin("quota list -o json", env)).stdout.split("\n");
  assert.equal(JSON.parse(tenant).label, prefix);
});

test("top finds the user of a label who has made no request lately", async () => {
  using idle = m2.client({ tls: clientTls(ca, leaf(ca, { commonName: "idle" })) });
  await assert.rejects(idle.kv.get("k"), /permission denied/);
  const [{ label }] = topOf(await runQuoin(`top ${wholeSpan} -o json --client=idle`, env)).rows;
  await restart(m2);
  assert.match((await runQuoin(`top --client=${label}`, env)).stdout, /No requests of idle\./);
  const unknown = await runQuoin("top --client=user-000000000000", env);
  assert.match(unknown.output, /No user has the label user-0{12}\b/);
});

test("a flag shows the names", async () => {
  await restart(m2, { flags: [...flags, "--quoin-metrics-show-names"] });
  assert.equal(await labelsOf(m2), names);
});

test("a rollback of one member keeps the others' labels, and its upgrade agrees with them", {
  skip: lacksHistory(),
}, async () => {
  const before = await labelsOf(m0);
  await restart(m2, { program: released(folder, releaseBeforeLabelKey) });
  assert.equal(await labelsOf(m2), names);
  await restart(m1);
  for (const member of [m0, m1]) assert.equal(await labelsOf(member), before);
  const { rows } = topOf(await runQuoin(`top ${wholeSpan} -o json --client=${alice}`, env));
  assert.equal(rows[0].label, before.split(" ")[0]);
  const hashes = new Set<number>();
  for (const member of members) {
    await member.ready();
    using client = member.client();
    hashes.add((await client.maintenance.hashKv(member.endpoint)).hash);
  }
  assert.equal(hashes.size, 1);

  await restart(m2);
  const labels = await labelsOf(m2);
  assert.match(labels, opaque);
  for (const member of [m0, m1]) assert.equal(await labelsOf(member), labels);
});
