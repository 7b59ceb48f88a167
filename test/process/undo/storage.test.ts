// history, diff, undo and du on backups and the archive, also through the program of the plugin's Job.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { askRemotely, hashOfToken } from "../../../src/commands/look-back/index.ts";
import { framesFrom, sendFrame } from "../../../src/commands/look-back/remote/frames.ts";
import { listening, numbered, recordsOf, Site } from "./rig.ts";

let site: Site;
let storage: string;
let saving: string;
const values = numbered("a/", 2500, 4000);

before(async () => {
  site = await Site.start(quoin, ["--enable-v2"]);
  const identity = await generateX25519Identity();
  writeFileSync(join(site.folder, "identity"), identity);
  mkdirSync(join(site.folder, "store"));
  const place = `--directory=${site.folder}/store --cluster=ns/orders`;
  const owner = `--endpoints=${site.member.endpoint} --lineage=one --backup=ns/b --schedule=ns/s`;
  storage = `${place} --identity-file=identity`;
  saving = `${place} ${owner} --encrypt-to=${await identityToRecipient(identity)}`;
  await fetch(`${site.member.endpoint}/v2/keys/hidden?value=1`, { method: "PUT" });
  await site.put(values);
  await site.run(`quoin backup save ${saving}`);
});
after(() => site[Symbol.asyncDispose]());

const backupFile = (): string =>
  `store/ns/orders/${readdirSync(join(site.folder, "store/ns/orders")).find((it) => it.endsWith(".age"))}`;

test("an encrypted backup brings keys back, and v2's keys stay hidden", async () => {
  await site.client.kv.compact(await site.remove("a/"));
  const { summary } = await site.json(
    `quoin undo --all --to backup:newest ${storage} --apply --summary`,
  );
  assert.equal(summary.written, 2500);
  assert.deepEqual(await site.values(""), values);
  const { records } = await site.json(`quoin du --from ${backupFile()} --identity-file=identity`);
  assert.deepEqual(
    records.map((it) => [it.prefix, it.keys]),
    [["a/", 2500]],
  );
  assert.match(
    (await site.run(`quoin du --from ${backupFile()}`, 1)).stderr,
    /no private key.* given/,
  );
  assert.deepEqual(readdirSync(site.scratch), []);
});

test("another cluster takes a backup only with consent, and nobody takes a damaged file", async () => {
  await using other = await Site.start(quoin);
  const undo = `quoin undo a/00001 --to backup:newest ${storage} --apply`;
  assert.match((await site.run(undo, 1, other.member.endpoint)).stderr, /add --other-cluster/);
  assert.deepEqual(await other.values(""), {});
  await site.run(`${undo} --other-cluster`, 0, other.member.endpoint);
  assert.deepEqual(Object.keys(await other.values("")), ["a/00001"]);
  await site.run("etcdctl snapshot save other.db", 0, other.member.endpoint);
  assert.match(
    (await site.run("quoin undo --all --to other.db --apply", 1)).stderr,
    /none .*cluster's members/,
  );
  const file = readFileSync(join(site.folder, "other.db"));
  writeFileSync(
    join(site.folder, "other.db"),
    file.fill("V", file.indexOf("value 1"), file.indexOf("value 1") + 1),
  );
  assert.match((await site.run("quoin diff --all --from other.db", 1)).stderr, /is damaged/);
});

test("if two clusters of one name have backups, the refusal says how to choose one", async () => {
  await using other = await Site.start(quoin);
  mkdirSync(join(site.folder, "shared"));
  const place = `--directory=${site.folder}/shared --cluster=ns/orders`;
  for (const [lineage, { member }] of Object.entries({ one: site, two: other })) {
    await site.run(
      `quoin backup save ${place} --endpoints=${member.endpoint} --lineage=${lineage}`,
    );
  }
  const { stderr } = await site.run(`quoin diff --all --from backup:newest ${place}`, 1);
  assert.match(stderr, /backup:KEY in place of --key=KEY/);
  const [, key] = /--key=(\S+) has cluster/.exec(stderr) ?? assert.fail(stderr);
  await site.run(`quoin diff a/00001 --from backup:${key} ${place}`);
});

test("a signal leaves nothing in the scratch folder", async () => {
  const { child, ended } = site.spawn(
    `quoin diff --all --from backup:newest ${storage}`,
    "127.0.0.1:1",
  );
  await until("the scratch folder", () => readdirSync(site.scratch).length > 0);
  child.kill("SIGINT");
  assert.equal((await ended).code, 5);
  assert.deepEqual(readdirSync(site.scratch), []);
});

test("the Job's program answers only the client with its token", async () => {
  const { child, ended } = site.spawn(
    `quoin past --token-sha256=${hashOfToken("right")} ${storage}`,
  );
  try {
    const port = Number((await listening(child)).split(" ").at(-1));
    const keysWith = async (token: string, key: string): Promise<number> => {
      const ask = askRemotely(
        async () => connect(port, "127.0.0.1"),
        token,
        new AbortController().signal,
      );
      const selection = { text: "a/", isPrefix: true };
      const source = { kind: "backup", key } as const;
      const parts = await Array.fromAsync(
        ask({ kind: "read", source, selection, wantsKeys: true, wantsVersions: false }),
      );
      return parts.flatMap((part) => (part.kind === "keys" ? part.page : [])).length;
    };
    assert.equal(await keysWith("right", "newest"), 2500);
    await assert.rejects(keysWith("right", "ns/orders/none"), /There is no ns\/orders\/none/);
    await assert.rejects(keysWith("wrong", "newest"), /connection .*Job broke/);

    // The plugin of 0.16 takes an image that does not confirm a feature for an old one.
    const socket = connect(port, "127.0.0.1");
    const source = { kind: "backup", key: "newest" };
    const question = { kind: "export", source, selection: { text: "a/", isPrefix: true } };
    sendFrame(socket, { token: "right", question, needs: "export" });
    const { value: firstPart } = await framesFrom(socket, 1 << 20).next();
    socket.destroy();
    assert.deepEqual(firstPart, { kind: "able" });
  } finally {
    child.kill();
  }
  assert.equal((await ended).code, 0);
});

test("the archive has compacted revisions, their history and their times", async () => {
  const { child, ended } = site.spawn(`quoin backup archive ${saving} --interval=1s`);
  try {
    const list = `quoin backup newest ${storage}`;
    await until(
      "a base",
      async () => (await site.spawn(list).ended).stdout.includes('"point"'),
      120,
      2000,
    );
    const first = await site.put({ "b/k": "1" });
    await site.client.kv.compact(await site.put({ "b/k": "2" }));
    const good = await site.put({ "b/k": "3", "b/l": "3" });
    const goodMs = Date.now();
    await until("a later second", () => Date.now() > goodMs + 1200);
    const time = new Date(goodMs + 600).toISOString();
    const history = `quoin history b/k --from ${first} ${storage} --values`;
    await site.run(history);
    // The deletion reaches the archive only after the command has read its first times from there.
    child.kill("SIGSTOP");
    const deleted = await site.remove("b/");
    await site.client.kv.compact(await site.put({ elsewhere: "1" }));
    const reader = site.spawn(`${history} -w json`);
    reader.child.stdout?.once("readable", () => child.kill("SIGCONT"));
    const outcome = await reader.ended;
    assert.equal(outcome.code, 0, outcome.stderr);
    const { records } = recordsOf(outcome);
    assert.deepEqual(
      records.map((it) => [it.revision, it.value]),
      [
        [first, "1"],
        [first + 1, "2"],
        [good, "3"],
        [deleted, undefined],
      ],
    );
    assert.ok(Date.parse(records[3].time) > Date.parse(records[2].time), JSON.stringify(records));
    const { summary } = await site.json(`quoin undo --all --to ${time} ${storage} --apply`);
    assert.deepEqual(
      [summary.to.name, summary.to.revision, summary.written],
      ["the archive", good, 2],
    );
    assert.deepEqual(await site.values("b/"), { "b/k": "3", "b/l": "3" });
    await site.client.kv.compact(await site.put({ "b/theirs": "1" }));
    await site.run(summary.undoCommand);
    assert.deepEqual(await site.values("b/"), { "b/theirs": "1" });
    assert.deepEqual(readdirSync(site.scratch), []);
  } finally {
    child.kill("SIGCONT");
    child.kill();
    await ended;
  }
});
