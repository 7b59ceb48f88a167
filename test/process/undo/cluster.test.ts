// history, diff, undo and du on a cluster's own history, against Quoin and against etcd.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, describe, test } from "node:test";
import { etcd, type Program, quoin } from "../../../rigs/members/member.ts";
import { TcpProxy } from "../../../rigs/network/tcp-proxy.ts";
import { Client, EventType, op, toText } from "../../../src/client/index.ts";
import { numbered, recordsOf, Site } from "./rig.ts";

const scenes: Record<string, (site: Site) => Promise<void>> = {
  async "a deleted prefix comes back as puts, and newer writes stay"(site) {
    const before = await site.put({ "a/gone": "1", "a/changed": "one\ntwo\n", b: "other" });
    await site.remove("a/gone");
    const now = await site.put({ "a/changed": "one\n2\n", "a/new": "3", b: "newer" });
    const { stdout } = await site.run(`quoin diff --prefix a/ --from ${before} --values`);
    assert.match(stdout, /changed .* a\/changed\n.*@@\n {4}\| {2}one\n {4}\| -two\n {4}\| \+2\n/);
    assert.match(stdout, /1 added, 1 changed, 1 deleted/);
    const dry = await site.run(`quoin undo --prefix a/ --to ${before}`);
    assert.doesNotMatch(dry.stdout, /two/);
    assert.equal(await site.revision(), now);
    assert.match((await site.run(`quoin undo a/ --to ${before}`)).stderr, /needs --prefix/);
    await site.run(`quoin undo --prefix a/ --to ${before} --apply`);
    assert.deepEqual(await site.values("a/"), {
      "a/changed": "one\n2\n",
      "a/gone": "1",
      "a/new": "3",
    });
    for await (const { events } of site.client.watch.watch("a/", {
      prefix: true,
      startRevision: now + 1,
    })) {
      if (events.length === 0) continue;
      assert.deepEqual(
        events.map(({ type, kv }) => [type, toText(kv!.key)]),
        [[EventType.PUT, "a/gone"]],
      );
      break;
    }
    await site.run(`quoin undo --prefix a/ --to ${before} --overwrite --delete --apply`);
    assert.deepEqual(await site.values("a/"), { "a/changed": "one\ntwo\n", "a/gone": "1" });
    assert.equal(await site.client.kv.getText("b"), "newer");
  },

  async "the printed command undoes the undo, and no write of others"(site) {
    const prefix = "it's $(x) \u001b/";
    const keys = (values: Record<string, string>) =>
      Object.fromEntries(Object.entries(values).map(([key, value]) => [prefix + key, value]));
    const before = await site.put(keys({ gone: "1", changed: "1", kept: "1", later: "1" }));
    await site.remove(`${prefix}gone`);
    await site.remove(`${prefix}later`);
    await site.put(keys({ changed: "2", added: "2", again: "2" }));
    const flags = `--to ${before} --overwrite --delete --apply`;
    const { summary } = await site.json(`quoin undo --prefix $'it\\'s $(x) \\e/' ${flags}`);
    assert.equal(summary.written, 5);
    await site.put(keys({ later: "3", theirs: "3", again: "3" }));
    await site.remove(`${prefix}kept`);
    await site.remove(`${prefix}again`);
    await site.run(summary.undoCommand);
    assert.deepEqual(
      await site.values(prefix),
      keys({ changed: "2", added: "2", later: "3", theirs: "3" }),
    );
  },

  async "a change in a gap of --changed-in is not taken back"(site) {
    await site.put({ "gap/a": "good", "gap/edited": "old" });
    const first = await site.put({ "gap/a": "bad" });
    const theirs = { "gap/edited": "theirs", "gap/lost": "theirs", "gap/new": "theirs" };
    const gap = await site.put(theirs);
    const success = [op.put("gap/edited", "bad"), op.put("gap/new", "bad"), op.delete("gap/lost")];
    await site.client.kv.txn({ success });
    const line = `quoin undo --prefix gap/ --changed-in ${first},${gap + 1} --overwrite --delete --apply --summary`;
    const { records } = await site.json(line, 3);
    const leftAlone = `also changed in revision ${gap}`;
    assert.deepEqual(
      records.toSorted((a, b) => a.key.localeCompare(b.key)),
      Object.keys(theirs).map((key) => ({ key, leftAlone })),
    );
    assert.deepEqual(await site.values("gap/"), {
      "gap/a": "good",
      "gap/edited": "bad",
      "gap/new": "bad",
    });
    await site.run(`${line} --to ${gap}`);
    assert.deepEqual(await site.values("gap/"), { "gap/a": "good", ...theirs });
  },

  async "the largest value and a long key come back, and go again"(site) {
    const values = { "large/k": "x".repeat(65_536 - 64), [`large/${"k".repeat(30_000)}`]: "1" };
    for (const [key, value] of Object.entries(values)) await site.client.kv.put(key, value);
    const deleted = await site.remove("large/");
    const { summary } = await site.json(
      `quoin undo --prefix large/ --changed-in ${deleted} --apply`,
    );
    assert.deepEqual(await site.values("large/"), values);
    await site.run(summary.undoCommand);
    assert.deepEqual(await site.values("large/"), {});
  },

  async "a Terminating object is warned of, with the revision that works"(site) {
    const object = (metadata: object): string => JSON.stringify({ metadata });
    const deletionTimestamp = "2026-01-01T00:00:00Z";
    await site.put({ "k8s/a": object({}), "k8s/b": object({}) });
    const good = await site.put({ elsewhere: "1" });
    await site.put({ "k8s/b": object({ deletionTimestamp, finalizers: ["x", "y"] }) });
    await site.put({ "k8s/b": object({ deletionTimestamp, finalizers: ["x"] }) });
    await site.put({ "k8s/a": object({ deletionTimestamp }) });
    const line = `quoin undo --prefix k8s/ --changed-in ${await site.remove("k8s/")}`;
    const { stderr } = await site.run(line);
    assert.match(stderr, new RegExp(`Terminating .* 2 Kubernetes objects.* --to=${good} `));
    assert.equal((await site.run(`${line} --to=${good} --apply`)).stderr, "");
    assert.deepEqual(await site.values("k8s/"), { "k8s/a": object({}), "k8s/b": object({}) });
  },

  async "a revision in --changed-in that does not exist yet is named"(site) {
    const last = await site.put({ "future/a": "1" });
    const { stderr } = await site.run(`quoin undo --prefix future/ --changed-in ${last},999999`);
    assert.match(stderr, /revision 999999\b.*reached \d+/);
  },

  async "a key that changes meanwhile is left alone, within the server's lower limits"(site) {
    const values = { ...numbered("c/", 300), ...numbered("c/large", 12, 6000) };
    const before = await site.put(values);
    const deleted = await site.remove("c/");
    await using proxy = await TcpProxy.start(site.member.endpoint);
    // Before any reply passes, this looks whether the undo has begun to write.
    let hasWritten = false;
    proxy.loseAnswersOnce(async () => {
      if (hasWritten || (await site.revision()) === deleted) return false;
      hasWritten = true;
      await site.put({ "c/00250": "theirs", "c/00251": "value 251" });
      return true;
    });
    const { summary, records } = await site.json(
      `quoin undo --prefix c/ --to ${before} --apply --summary`,
      3,
      proxy.endpoint,
    );
    assert.equal(proxy.cuts, 1, "the reply to the first transaction was lost");
    assert.deepEqual(records, [{ key: "c/00250", leftAlone: "changed meanwhile" }]);
    assert.deepEqual([summary.written, summary.alreadyDone, summary.uncertain], [310, 1, false]);
    assert.deepEqual(await site.values("c/"), { ...values, "c/00250": "theirs" });
    await site.run(summary.undoCommand);
    assert.deepEqual(await site.values("c/"), { "c/00250": "theirs", "c/00251": "value 251" });
  },

  async "an interrupted undo names its writes, and goes on when it is run again"(site) {
    const values = numbered("d/", 600);
    const before = await site.put(values);
    const deleted = await site.remove("d/");
    await using proxy = await TcpProxy.start(site.member.endpoint);
    const line = `quoin undo --prefix d/ --to ${before} --apply --summary -w json`;
    const { child, ended } = site.spawn(line, proxy.endpoint);
    proxy.loseAnswersOnce(async () => {
      if (!child.killed && (await site.revision()) > deleted) child.kill("SIGINT");
      return false;
    });
    const outcome = await ended;
    const { summary } = recordsOf(outcome);
    assert.deepEqual([outcome.code, summary.complete], [5, false]);
    assert.match(outcome.stderr, /not atomic/);
    assert.equal(Object.keys(await site.values("d/")).length, summary.written);
    assert.match(summary.undoCommand, new RegExp(`--changed-in=${deleted + 1}\\b`));
    assert.equal(recordsOf(await site.run(line)).summary.written, 600 - summary.written);
    assert.deepEqual(await site.values("d/"), values);
  },

  async "a key comes back only with a lease that lives, and a newer lock stays"(site) {
    const { kv, lease } = site.client;
    const { id: living } = await lease.grant(600);
    const { id: ended } = await lease.grant(600);
    await kv.put("e/living", "1", { lease: living });
    await kv.put("e/ended", "1", { lease: ended });
    const before = await site.revision();
    await site.remove("e/");
    await lease.revoke(ended);
    await kv.put("e/lock", "1", { lease: living });
    const { summary } = await site.json(`quoin undo --prefix e/ --to ${before} --delete --apply`);
    assert.equal(summary.actions.lease, 2);
    const { kvs } = await kv.get("e/", { prefix: true });
    assert.deepEqual(
      kvs.map((it) => [toText(it.key), it.lease]),
      [
        ["e/living", living],
        ["e/lock", living],
      ],
    );
  },

  async "history and du cover what a compaction has left"(site) {
    const old = await site.put({ "f/x/old": "1" });
    const first = await site.put({ "f/y/k\u202e\u001b[2J": "\u009b1" });
    await site.client.kv.compact(first, { physical: true });
    await site.put({ "f/y/k\u202e\u001b[2J": "x".repeat(1000) });
    await site.remove("f/y/");
    const { records } = await site.json("quoin history --prefix f/");
    assert.deepEqual(
      records.map((it) => [it.revision, it.event]),
      [
        [old, "put"],
        [first, "put"],
        [first + 1, "put"],
        [first + 2, "delete"],
      ],
    );
    for (const format of ["table", "json"]) {
      const { stdout } = await site.run(`quoin history --prefix f/ --values -w ${format}`);
      assert.match(stdout, /^[ -~\n]+$/);
    }
    const [y, x] = (await site.json("quoin du --prefix f/")).records;
    assert.deepEqual(
      [y.prefix, y.keys, y.liveBytes, x.prefix, x.keys, x.historyBytes],
      ["f/y/", 0, 0, "f/x/", 1, 0],
    );
    assert.ok(y.historyBytes > 1000 && y.historyBytes < 1200, `${y.historyBytes}`);
    const { stderr } = await site.run(`quoin undo --prefix f/ --to ${old} --apply`, 1);
    assert.match(stderr, new RegExp(`was compacted.* oldest is ${first}\\.`));
  },

  async "a snapshot file serves after a compaction"(site) {
    const values = numbered("g/", 50);
    await site.put({ ...values, "g/deleted": "1" });
    await site.remove("g/deleted");
    await site.run("etcdctl snapshot save g.db");
    const live = await site.json("quoin du");
    const saved = await site.json("quoin du --from g.db");
    assert.deepEqual(saved.records, live.records);
    await site.client.kv.compact(await site.remove("g/"));
    await site.run("quoin undo --prefix g/ --to g.db --apply");
    assert.deepEqual(await site.values("g/"), values);
    assert.deepEqual(readdirSync(site.scratch), []);
  },

  async "a user can undo only what that user may write"(site) {
    const before = await site.put({ "own/k": "1", "read/k": "1", "secret/k": "1" });
    for (const prefix of ["own/", "read/", "secret/"]) await site.remove(prefix);
    const { auth } = site.client;
    await auth.roleAdd("app");
    await site.run("etcdctl role grant-permission app readwrite own/ --prefix");
    await site.run("etcdctl role grant-permission app read read/ --prefix");
    for (const name of ["root", "app"]) {
      await auth.userAdd(name, "sesame");
      await auth.userGrantRole(name, name);
    }
    await auth.enable();
    const undo = (prefix: string, code: number) =>
      site.run(`quoin undo --user app:sesame --prefix ${prefix} --to ${before} --apply`, code);
    const { stdout } = await undo("own/", 0);
    assert.match(stdout, /quoin undo --user=app --to=/);
    assert.match((await undo("read/", 1)).stderr, /permission denied: .* --prefix/);
    assert.doesNotMatch((await undo("secret/", 1)).stdout, /secret\/k/);
    await site.run("quoin history --user app:sesame --prefix read/");
    using client = new Client({
      endpoints: [site.member.endpoint],
      user: { name: "root", password: "sesame" },
    });
    const found = await Promise.all(
      ["own/k", "read/k", "secret/k"].map((key) => client.kv.getText(key)),
    );
    assert.deepEqual(found, ["1", undefined, undefined]);
  },
};

function against(name: string, program: Program | undefined): void {
  describe(name, { skip: program === undefined && "needs Go" }, () => {
    const limits = ["--max-txn-ops=20", "--max-request-bytes=65536", "--bcrypt-cost=4"];
    let site: Promise<Site> | undefined;
    after(async () => (await site)?.[Symbol.asyncDispose]());
    for (const [title, scene] of Object.entries(scenes)) {
      test(title, async () => {
        site ??= Site.start(program as Program, limits);
        await scene(await site);
      });
    }
  });
}

against("Quoin", quoin);
against("etcd", etcd());
