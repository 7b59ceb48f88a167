// The way from etcd 3.5's v2 tree to Quoin's, and from there to v3 keys.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, quoin } from "../../../rigs/members/member.ts";
import { etcd35, launch, needsEtcd35, ours, put, startCluster } from "./tools.ts";

const job = "/queue/00000000000000000030";
const keys = [
  "/a?value=%C3%BC%20%26%0A",
  "/b%20%3F%25/c?value=",
  "/empty?dir=true",
  "/lease?value=l&ttl=9900",
  "/session?dir=true&ttl=5900",
  "/session/k?value=s&ttl=9900",
  "/session/_named/k?value=h",
  "/_unnamed?value=u",
  `${job}?value=job`,
];

const thousands = (seconds: number): number => Math.floor(seconds / 1000);

/** Without indexes, and with TTLs so coarse that the test's duration does not matter. */
async function tree({ endpoint }: Member, path: string): Promise<unknown> {
  const response = await fetch(`${endpoint}/v2/keys${path}?recursive=true&sorted=true`);
  return JSON.parse(await response.text(), (name, value) =>
    name === "ttl" ? thousands(value) : /Index|expiration/.test(name) ? undefined : value,
  );
}

test("copying a v2 tree", needsEtcd35, async (t) => {
  const [[source], [member]] = await Promise.all([startCluster(t, etcd35), startCluster(t, quoin)]);
  for (let index = 0; index < 30;) index = await put(source, "/a?value=old");
  for (const key of keys) await put(source, key);
  const util = (...args: string[]) =>
    launch(ours("quoin"), ["util", ...args, `--endpoints=${member.endpoint}`]).ended;
  const copy = (...args: string[]) => util("v2-copy", `--from=${source.endpoint}`, ...args);

  await t.test("v2-copy writes nothing if a hidden path does not exist", async () => {
    assert.match((await copy("--hidden=/_typo")).stderr, /^Error: 100: Key not found \(\/_typo\)/);
    assert.deepEqual(await tree(member, "/"), { action: "get", node: { dir: true } });
  });

  await t.test("v2-copy copies keys, directories and TTLs", async () => {
    const { stdout, stderr } = await copy("--hidden=/session/_named");
    assert.match(stdout, /^Copied 6 keys and 5 directories/, stderr);
    assert.match(stderr, /in-order keys .* --bump-revision=39 /);
    for (const path of ["/", "/session/_named"]) {
      assert.deepEqual(await tree(member, path), await tree(source, path));
    }
  });

  await t.test("v2-copy writes over a tree only with --overwrite", async () => {
    await put(source, "/a?value=%FF");
    assert.match((await copy()).stderr, /^Error: .* add --overwrite/);
    const { code, stderr } = await copy("--overwrite");
    assert.equal(code, 0, stderr);
    assert.match(stderr, /1 names .*U\+FFFD/);
    assert.deepEqual(await tree(member, "/"), await tree(source, "/"));
  });

  await t.test("v2-to-v3 gives each key the earliest TTL on its path", async () => {
    const { code, stderr } = await util("v2-to-v3", "--prefix=/old/", "--hidden=/session/_named/k");
    assert.equal(code, 0, stderr);
    using client = member.client();
    const found: unknown[] = [];
    for (const { key, value, lease } of (await client.kv.get("", { fromKey: true })).kvs) {
      const ttl = lease === 0n ? [] : [thousands((await client.lease.timeToLive(lease)).ttl)];
      found.push([String(key), String(value), ...ttl]);
    }
    assert.deepEqual(found, [
      ["/old/a", "\ufffd"],
      ["/old/b ?%/c", ""],
      ["/old/lease", "l", 9],
      [`/old${job}`, "job"],
      ["/old/session/_named/k", "h", 5],
      ["/old/session/k", "s", 5],
    ]);
    assert.match((await util("v2-to-v3", "--prefix=/old")).stderr, /^Error: 6 v3 keys begin with/);
  });
});
