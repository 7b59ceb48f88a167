// `quoin export`, and what etcd and Quoin make of its file.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { type Client, type LeaseId, op, toText } from "../../../src/client/index.ts";
import { Daemon } from "../command-line/rig.ts";
import { numbered, Site } from "./rig.ts";

const realEtcd = etcd();
const asRoot = "env ETCDCTL_USER=root:pw";
const storage = "--storage=store --identity-file=identity";
const foreignLease = Buffer.from("THEIRS!!").readBigInt64BE() as LeaseId;
let site: Site;
let archiver: Daemon;
let compacted: number;
let lease: LeaseId;

before(async () => {
  site = await Site.start(quoin, ["--enable-v2", "--bcrypt-cost=4"]);
  await fetch(`${site.member.endpoint}/v2/keys/hidden?value=secret-v2`, { method: "PUT" });
  await site.enableAuth("secret-user");
  await site.run(`${asRoot} quoin cap set secret-user --requests=1000`);
  await site.run(`${asRoot} quoin quota set secret-quota/ --bytes=1MiB`);
  const identity = await generateX25519Identity();
  writeFileSync(join(site.folder, "identity"), identity);
  const sealed = `--encrypt-to=${await identityToRecipient(identity)}`;
  archiver = new Daemon(site, `${asRoot} quoin backup archive store --interval=1s ${sealed}`);
  await archiver.archived();
  const { kv } = site.client;
  await site.put({
    ...numbered("a/", 300, 1000),
    "a/k": "1",
    a: "secret-value",
    a0: "secret-value",
  });
  compacted = await site.put({ "a/k": "2" });
  await kv.compact(compacted, { physical: true });
  lease = (await site.client.lease.grant(3600)).id;
  await site.client.lease.grant(3600, { id: foreignLease });
  await kv.txn({
    success: [op.put("b/secret-key", "", { lease }), op.put("a/held", "1", { lease })],
  });
  await kv.delete("a/00007");
  await kv.put("b/secret-key2", "secret-value", { lease: foreignLease });
});
after(() => site[Symbol.asyncDispose]());

/** The revision, and the keys at each revision that can be read. */
async function pastOf(client: Client, prefix: string, first = compacted): Promise<unknown[]> {
  const last = (await client.kv.get("any")).header!.revision;
  const past: unknown[] = [last];
  for (let revision = first; revision <= last; revision++) {
    const { kvs } = await client.kv.get(prefix, { prefix: true, revision });
    past.push(kvs.map((kv) => ({ ...kv, key: toText(kv.key), value: toText(kv.value) })));
  }
  return past;
}

const utilOf = (program: Program): string =>
  program === quoin ? "etcdutl" : `${program.command[0]}utl`;

async function restored(program: Program, file: string, flags = ""): Promise<Member> {
  const folder = join(site.folder, crypto.randomUUID());
  const [member] = (await createMembers(program, folder, 1)) as [Member];
  const { dataDir, peerUrl } = member;
  const names = `--name=m1 --initial-cluster=m1=${peerUrl} --initial-advertise-peer-urls=${peerUrl}`;
  await site.run(
    `${utilOf(program)} snapshot restore ${file} --data-dir=${dataDir} ${names} ${flags}`,
  );
  member.start();
  await member.ready();
  return member;
}

async function restart(member: Member): Promise<void> {
  await member.stop();
  member.start();
  await member.ready();
}

const secrets = [
  ...["secret-key", "secret-value", "secret-user", "secret-v2", "THEIRS!!", "$2a$", "writer"],
  ...["secret-quota", "quoin_", "authEnabled", "peerURLs", "\xff".repeat(16)],
];

const foundIn = (file: string): string[] =>
  secrets.filter((text) => readFileSync(join(site.folder, file)).includes(text, 0, "latin1"));

test("the file has no byte of the other tenants", async () => {
  await site.run(`${asRoot} etcdctl snapshot save whole.db`);
  assert.deepEqual(foundIn("whole.db"), secrets);
  const endpoints = `127.0.0.1:${await freePorts(1)},${site.member.endpoint}`;
  const line = `${asRoot} quoin export now.db --prefix=a/`;
  const { summary } = await site.json(line, 0, endpoints);
  assert.deepEqual(
    [summary.from.revision, summary.versions, summary.leases],
    [await site.revision(), 303, 1],
  );
  assert.deepEqual(foundIn("now.db"), []);
  assert.equal(statSync(join(site.folder, "now.db")).mode & 0o777, 0o600);
  const reserved = await site.run("quoin export v2.db --prefix=$'\\xff' --from=whole.db", 1);
  assert.match(reserved.stderr, /no key begins with "\\xff"/);
});

test("a prefix without its separator is exported only on request", async () => {
  const line = "quoin export open.db --prefix=a --from=whole.db";
  assert.match((await site.run(line, 128)).stderr, /"a\/".*--without-separator/);
  assert.throws(() => statSync(join(site.folder, "open.db")), { code: "ENOENT" });
  const { summary } = await site.json(`${line} --without-separator`);
  assert.ok(summary.versions >= 303);
});

for (const program of [quoin, realEtcd]) {
  test(`${program?.name ?? "etcd"} restores the history, the leases and the revision`, {
    skip: !program && "needs Go",
  }, async () => {
    const past = await pastOf(site.client, "a/");
    const revision = await site.revision();
    const status = JSON.parse(
      (await site.run(`${utilOf(program!)} snapshot status now.db -w json`)).stdout,
    );
    assert.deepEqual([status.revision, status.totalKey], [revision, 301]);
    await using member = await restored(program!, "now.db");
    using client = member.client();
    assert.deepEqual(await pastOf(client, ""), past);
    await restart(member);
    assert.deepEqual(await pastOf(client, ""), past);
    await assert.rejects(client.kv.get("a/k", { revision: compacted - 1 }), /compacted/);
    assert.deepEqual(
      (await client.lease.leases()).leases.map(({ id }) => id),
      [lease],
    );
    const { records } = await site.json("quoin history --all", 0, member.endpoint);
    assert.deepEqual(
      records.slice(-3).map(({ key }) => key),
      ["a/k", "a/held", "a/00007"],
    );
    await client.kv.compact(revision, { physical: true });
    await restart(member);
    assert.equal((await client.lease.revoke(lease)).header?.revision, revision + 1);
    assert.equal(await client.kv.getText("a/held"), undefined);

    await using bumped = await restored(
      program!,
      "now.db",
      "--bump-revision=1000 --mark-compacted",
    );
    using later = bumped.client();
    assert.deepEqual(await pastOf(later, "", revision + 1000), [revision + 1000, past.at(-1)]);
  });
}

test("an encrypted archive gives an earlier second, with the lease that has ended since", async () => {
  const past = await pastOf(site.client, "a/");
  const timeMs = Date.now() + 600;
  await until("a later second", () => Date.now() > timeMs + 600);
  await site.client.lease.revoke(lease);
  await site.client.kv.compact(await site.put({ "a/k": "later" }));
  await archiver.archived();
  await site.run(
    `quoin export then.db --prefix=a/ --from=${new Date(timeMs).toISOString()} ${storage}`,
  );
  assert.deepEqual(foundIn("then.db"), []);
  await using member = await restored(realEtcd ?? quoin, "then.db");
  using client = member.client();
  assert.deepEqual(await pastOf(client, ""), past);
  assert.equal((await client.lease.timeToLive(lease)).grantedTtl, 3600);

  await site.run("quoin export of-etcd.db --prefix=a/", 0, member.endpoint);
  await using back = await restored(quoin, "of-etcd.db");
  using again = back.client();
  assert.deepEqual(await pastOf(again, ""), past);
});

test("a refusal or a signal leaves nothing, and no file is replaced", async () => {
  const out = join(site.folder, "out");
  mkdirSync(out);
  writeFileSync(
    join(site.folder, "cut.db"),
    readFileSync(join(site.folder, "whole.db")).subarray(0, -32),
  );
  for (const [words, code, error] of [
    ["out/x.db --prefix=", 128, /set --prefix/],
    ["--prefix=a/", 128, /name one new file/],
    ["out --prefix=a/", 128, /"out" names a folder/],
    ["out/new/ --prefix=a/", 128, /"out\/new\/" names a folder/],
    ["now.db --prefix=a/", 1, /now.db exists/],
    ["none/x.db --prefix=a/", 1, /cannot write none\/x.db/],
    ["out/x.db --prefix=a/ --user=secret-user:pw", 1, /role root/],
    ["out/x.db --prefix=c/ --user=root:pw", 1, /no key begins with "c\/"/],
    ["out/x.db --prefix=a/ --from=10m", 1, /needs the archive/],
    ["out/x.db --prefix=a/ --from=cut.db", 1, /no sha256/],
    [`out/x.db --prefix=a/ --from=${compacted} --storage=store`, 1, /private key/],
  ] as const) {
    assert.match((await site.run(`quoin export ${words}`, code)).stderr, error);
    assert.deepEqual([readdirSync(out), readdirSync(site.scratch)], [[], []], words);
  }
  // A stopped member holds each run until it has made its folder.
  const begun = async (): Promise<ReturnType<Site["spawn"]>> => {
    const run = site.spawn(`${asRoot} quoin export out/x.db --prefix=a/`);
    await until("its folder", () =>
      readdirSync(out).some((it) => it.includes(`-${run.child.pid}-`)),
    );
    return run;
  };
  site.member.signal("SIGSTOP");
  for (const signal of ["SIGKILL", "SIGINT"] as const) {
    const { child, ended } = await begun();
    child.kill(signal);
    await ended;
    assert.ok(!existsSync(join(out, "x.db")));
  }
  assert.deepEqual(readdirSync(out), []);
  const rivals = [await begun(), await begun()];
  site.member.signal("SIGCONT");
  const outcomes = await Promise.all(rivals.map(({ ended }) => ended));
  assert.deepEqual(outcomes.map(({ code }) => code).sort(), [0, 1]);
  assert.deepEqual([readdirSync(out), readdirSync(site.scratch)], [["x.db"], []]);
});
