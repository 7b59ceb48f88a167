// Users and roles whose names are not UTF-8, as etcd 3.5 and 3.6 take them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcd, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { bytesOfText } from "../../../src/lib/bytes/byte-text.ts";
import { authOf, MixedCluster, needsGo as skip } from "./rig.ts";

/** The client sends U+DC00 + byte as that byte. */
const user = "m\udcfcller";
const role = "b\udcfcro";
/** A lossy reader takes these for `user`. The last one looks like it in a list. */
const lookalikes = ["m\udcf6ller", "m\ufffdller", "m\\xfcller"];

test("such names arrive by log and snapshot, and root deletes them", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35");
  const [old] = (await cluster.form(1)) as [Member];
  const byLog = await cluster.add(quoin);
  await cluster.promote(byLog, old);
  await cluster.enableAuth();
  const assertSameAuth = async (): Promise<void> => {
    const expected = await cluster.retry("the users", old, authOf);
    for (const m of cluster.members) {
      assert.deepEqual(await cluster.retry("the users", m, authOf), expected, m.name);
    }
  };

  using anonymous = old.client();
  await assert.rejects(anonymous.auth.userGet(user), /user name is empty/);
  await cluster.at(old, async ({ auth }) => {
    for (const name of [user, ...lookalikes]) await auth.userAdd(name, "p");
    for (const name of [role, "b\u{10000}", "b\udc80"]) {
      await auth.roleAdd(name);
      await auth.userGrantRole("root", name);
    }
  });
  await assertSameAuth();
  await cluster.dropLog();
  const bySnapshot = await cluster.add(quoin);
  await cluster.promote(bySnapshot, old);
  await assertSameAuth();

  await cluster.at(bySnapshot, async ({ auth }) => {
    await assert.rejects(auth.userAdd("n\udcfc", "p"), /invalid UTF-8/);
    await assert.rejects(auth.userDelete(user), /invalid UTF-8/);
    await auth.roleGrantPermission("b\\xfcro", 0, { key: "k" });
    assert.equal((await auth.roleGet("b\\xfcro")).perm.length, 1);
    await auth.roleRevokePermission("b\\xfcro", { key: "k" });
    await auth.userChangePassword("m\\xf6ller", "q");
    await auth.userGrantRole("m\\xf6ller", "b\\x80");
    await auth.userRevokeRole("root", "b\\xfcro");
    await auth.roleDelete("b\\xfcro");
    await auth.userDelete("m\\xfcller");
  });
  assert.ok((await cluster.at(old, (c) => c.auth.userList())).users.includes(user));
  await cluster.at(byLog, (c) => c.auth.userDelete("m\\xfcller"));
  await cluster.dropLog();
  await cluster.lead(bySnapshot);
  const fromQuoin = await cluster.add(cluster.etcd);
  await cluster.promote(fromQuoin, bySnapshot);
  await assertSameAuth();
  const { users, roles } = await cluster.at(byLog, authOf);
  assert.deepEqual(
    roles.map(([name]) => name),
    ["b\\x80", "b\u{10000}"],
  );
  assert.deepEqual(users, [
    ["m\ufffdller", []],
    ["m\\xf6ller", ["b\\x80"]],
    ["root", ["b\\x80", "b\u{10000}", "root"]],
  ]);
});

test("a member's name that is not UTF-8 is stored as etcd stores it", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd36");
  const [theirs] = (await cluster.form(1)) as [Member];
  const ours = await cluster.add(quoin);
  await cluster.promote(ours, theirs);
  await theirs.stop();
  // Node cannot pass such an argument.
  const script = String.raw`exec "$0" "$@" --name="$(printf 'm\374\360\237')"`;
  theirs.start({
    program: { name: "etcd", command: ["sh", "-c", script, ...cluster.etcd.command] },
  });
  const namesAt = async ({ peerUrl }: Member): Promise<string[]> => {
    const members = (await (await fetch(`${peerUrl}/members`)).json()) as { name: string }[];
    return members.map(({ name }) => name).sort();
  };
  const expected = ["m\ufffd\ufffd\ufffd", ours.name];
  for (const m of [theirs, ours]) {
    await until(`the name at ${m.name}`, async () => String(await namesAt(m)) === String(expected));
  }
});

test("such a name stays out of the log while etcd 3.7 is a member", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd36");
  const [theirs] = (await cluster.form(1, ["--snapshot-catchup-entries=10"])) as [Member];
  await cluster.at(theirs, (c) => c.auth.userAdd(user, "p"));
  await cluster.dropLog();
  const ours = await cluster.add(quoin);
  await cluster.promote(ours, theirs);
  await theirs.stop();
  theirs.start({ program: etcd()! });
  await cluster.revision(theirs);
  await cluster.revision(ours);

  const remove = () => cluster.at(ours, (c) => c.auth.userDelete("m\\xfcller"));
  await assert.rejects(remove(), /not UTF-8.*\[member m1 does not support/);
  for (const m of cluster.members) {
    const body = bytesOfText(`{"name":"${role}"}`);
    const answer = await fetch(`${m.endpoint}/v3/auth/role/add`, { method: "POST", body });
    assert.match(`${answer.status} ${await answer.text()}`, /^400 .*invalid UTF-8/, m.name);
  }
  await cluster.assertAgreement();
});
