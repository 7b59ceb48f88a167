// How /metrics labels users and prefixes, and how root finds the names.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import { authJson, ClientNames } from "../../src/api/admin/client-names.ts";
import { ArchiveClient } from "../../src/client/archive/index.ts";
import { Client } from "../../src/client/index.ts";
import { ClientsClient } from "../../src/client/noisy-clients/index.ts";
import { QuotasClient } from "../../src/client/tenants/index.ts";
import { MessageType } from "../../src/core/raft/index.ts";
import { createClock } from "../../src/io/index.ts";
import type { Member, MemberOptions } from "../../src/server/index.ts";
import { TestCluster } from "../server/cluster.ts";
import { memberOptions, memberPorts, startMember, tempDir } from "../server/rig.ts";
import { Served } from "./rig.ts";

const quota = { prefix: Buffer.from("/acme/"), keys: 9 };

/** The values of a label on the page. */
async function valuesOf({ http }: Served, label: "client" | "prefix"): Promise<string[]> {
  const page = await (await fetch(`${http}/metrics`)).text();
  return [...new Set(page.match(new RegExp(`(?<=[{,]${label}=")[^"]*`, "g")))].sort();
}

/** A member whose metrics have named a prefix, and on which the user alice then works. */
async function withAlice(
  stack: AsyncDisposableStack,
  newLabelKey: string,
  change: Partial<MemberOptions> = {},
) {
  const options = memberOptions(stack.use(await tempDir()).path, change);
  const member = await startMember(options, memberPorts({ newLabelKey }));
  stack.defer(() => member.stop());
  const served = stack.use(await Served.of(member));
  const endpoints = [served.endpoint];
  const open = stack.use(new Client({ endpoints }));
  await new QuotasClient(open).set(quota);
  await until("the prefix", async () => (await valuesOf(served, "prefix")).includes("/acme/"));
  assert.deepEqual((await new QuotasClient(open).list({ withUsage: true })).labels, []);
  for (const name of ["root", "idle"]) await open.auth.userAdd(name, "", { noPassword: true });
  await open.auth.userAdd("alice", "p");
  for (const name of ["root", "alice"]) await open.auth.userGrantRole(name, "root");
  await open.auth.enable();
  const alice = stack.use(new Client({ endpoints, user: { name: "alice", password: "p" } }));
  await alice.kv.put("/acme/k", "v");
  const { labels: users } = await new ClientsClient(alice).top(served.endpoint, { seconds: 900 });
  const { labels: prefixes } = await new QuotasClient(alice).list({ withUsage: true });
  return { served, alice, users, prefixes };
}

test("with authentication, the page has the opaque labels that root is told", async () => {
  await using stack = new AsyncDisposableStack();
  const { served, alice, users, prefixes } = await withAlice(stack, "one");
  assert.match(
    `${users.map(({ user, label }) => `${user} ${label}`)}`,
    /^alice user-[0-9a-f]{12}$/,
  );
  assert.match(`${prefixes}`, /^prefix-[0-9a-f]{12}$/);
  assert.deepEqual(await valuesOf(served, "client"), ["(others)", "127.0.0.1", users[0]?.label]);
  assert.deepEqual(await valuesOf(served, "prefix"), prefixes);
  assert.doesNotMatch(await (await fetch(`${served.http}/metrics`)).text(), /alice|acme/);

  const query = { history: "none", release: true };
  const { ancestry } = await new ArchiveClient(alice).keep(served.endpoint, query);
  assert.equal(ancestry?.identity?.labelKey, "");
});

test("clusters that differ only in their label key have other labels", async () => {
  await using stack = new AsyncDisposableStack();
  const [one, two] = await Promise.all([withAlice(stack, "one"), withAlice(stack, "two")]);
  assert.notDeepEqual(one.users, two.users);
  assert.notDeepEqual(one.prefixes, two.prefixes);
});

test("the flag shows the names, and root then gets no labels", async () => {
  await using stack = new AsyncDisposableStack();
  const { served, users, prefixes } = await withAlice(stack, "one", { metricsShowNames: true });
  assert.deepEqual(await valuesOf(served, "client"), ["(others)", "127.0.0.1", "alice"]);
  assert.deepEqual(await valuesOf(served, "prefix"), ["/acme/"]);
  assert.deepEqual([users, prefixes], [[], []]);
});

test("a member that may have missed the start of authentication shows no name", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const members = await cluster.form(3);
  await until("a leader", () => members.some((m) => m.isLeader));
  const away = members.find((m) => !m.isLeader) as Member;
  {
    await using served = await Served.of(away);
    using client = new Client({ endpoints: [served.endpoint] });
    await new QuotasClient(client).set(quota);
  }
  await cluster.stop(away);
  cluster.wires.delivers = (m) => m.type !== MessageType.MsgProp;
  const back = await cluster.start(members.indexOf(away) + 1, [1, 2, 3], "existing");
  await using served = await Served.of(back);
  const names = new ClientNames(createClock(), false);
  names.opened("alice");
  await until("the survey", () => back.quotas.fullest.length > 0);
  assert.deepEqual(await valuesOf(served, "prefix"), []);
  assert.doesNotMatch(authJson(back, names), /alice/);

  cluster.wires.delivers = () => true;
  await until("the publication", () => back.isPublished);
  assert.deepEqual(await valuesOf(served, "prefix"), ["/acme/"]);
  assert.match(authJson(back, names), /alice/);
});
