// etcd 3.5's v2 store, from its snapshots and its log.

import assert from "node:assert/strict";
import { test } from "node:test";
import { enableAuth } from "../../../rigs/load.ts";
import { etcd, type Member } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { SimRandom } from "../../sim/random.ts";
import { indexOf, send } from "../v2/keys-client.ts";
import { drawRequest } from "../v2/keys-requests.ts";
import { put } from "../v2/tools.ts";
import {
  checkConversion,
  converting,
  failedStart,
  filesIn,
  membersOf,
  needsEtcd,
  started,
} from "./rig.ts";

const withV2 =
  (...flags: string[]) =>
  () => ["--enable-v2", ...flags];

/** With times in whole seconds, and without the TTLs that count down. */
async function treeOf(
  { endpoint }: Member,
  headers: Record<string, string> = {},
): Promise<unknown> {
  const answers = ["", "/_h", "/a/_h", "/b/_h"].map(async (path) => {
    const target = `${path}?recursive=true&sorted=true&quorum=true`;
    const { body } = await send(endpoint, { method: "GET", target, headers });
    return JSON.parse(body, (name, value) => {
      if (name === "expiration") return Math.floor(Date.parse(value) / 1000);
      return name === "ttl" ? undefined : value;
    });
  });
  return await Promise.all(answers);
}

async function writeRandomly(member: Member, random: SimRandom, count: number): Promise<void> {
  const written = new Map<string, number>();
  for (let i = 0; i < count; i++) {
    const request = drawRequest(random, written);
    // etcd's own snapshot replaces bytes that are not UTF-8.
    if (`${request.target}${request.body}`.includes("%FF")) continue;
    const response = await send(member.endpoint, request);
    if (response.status < 300) written.set(request.path, indexOf(response));
  }
}

for (const [seed, snapshotCount] of [
  [1, 100_000],
  [2, 700],
  [3, 90],
] as const) {
  test(
    `a random v2 tree keeps its nodes and indexes, with a snapshot every ${snapshotCount} entries`,
    needsEtcd,
    async (t) => {
      const [member] = await membersOf(
        t,
        etcd("etcd35")!,
        1,
        withV2(`--snapshot-count=${snapshotCount}`),
      );
      const random = new SimRandom(`v2/${seed}`);
      await started(member);
      await writeRandomly(member, random, 600);
      await member.stop("SIGKILL");
      await started(member);
      using client = member.client();
      const { id } = (await client.cluster.memberAdd(["http://127.0.0.1:1"], { learner: true }))
        .member!;
      await client.cluster.memberRemove(id);
      await put(member, "/brief/inner?value=1&ttl=1");
      await put(member, "/brief2?dir=true&ttl=1");
      await put(member, "/brief2/inner?value=1&ttl=2");
      await until(
        "the expiry",
        async () => (await fetch(`${member.endpoint}/v2/keys/brief2`)).status === 404,
      );
      await writeRandomly(member, random, 600);
      const last = await client.kv.put("v3", "last");
      const expected = await treeOf(member);
      const index = indexOf(await send(member.endpoint, { method: "GET", target: "/" }));
      await until(
        "the database to have the last change of members",
        async () => (await checkConversion(member)).code === 0,
      );
      await member.stop("SIGKILL");
      await started(member, converting);
      assert.deepEqual(await treeOf(member), expected);
      assert.equal((await client.kv.get("v3")).kvs[0]?.modRevision, last.header?.revision);
      assert.equal(await put(member, "/next?value=1"), index + 1);
      assert.doesNotMatch(member.log(), /cannot take over/);
    },
  );
}

test(
  "v2's users and roles guard the keys as before, also with v3's passwords on",
  needsEtcd,
  async (t) => {
    const [member] = await membersOf(t, etcd("etcd35")!, 1, withV2());
    await started(member);
    const login = (name: string) => ({ authorization: `Basic ${btoa(`${name}:secret`)}` });
    const admin = async (method: string, path: string, body?: object): Promise<unknown> => {
      const headers = { ...login("root"), "content-type": "application/json" };
      const url = `${member.endpoint}/v2/auth/${path}`;
      const response = await fetch(url, {
        method,
        headers,
        body: body ? JSON.stringify(body) : null,
      });
      assert.ok(response.ok, `${method} ${path}: ${response.status}`);
      return JSON.parse((await response.text()) || "null");
    };
    await put(member, "/a/key?value=1");
    await until("/v2/auth", () => admin("GET", "enable"));
    await admin("PUT", "users/root", { user: "root", password: "secret" });
    await admin("PUT", "roles/reader", { role: "reader", permissions: { kv: { read: ["/a/*"] } } });
    await admin("PUT", "users/ann", { user: "ann", password: "secret", roles: ["reader"] });
    await admin("PUT", "enable");
    await admin("DELETE", "roles/guest");
    await enableAuth(member);
    const look = async (): Promise<unknown[]> => [
      await admin("GET", "users"),
      await admin("GET", "roles"),
      await treeOf(member, login("root")),
    ];
    const expected = await look();
    await member.stop();
    await started(member, converting);
    assert.deepEqual(await look(), expected);
    const statusAs = async (method: string, headers: Record<string, string>) =>
      (await send(member.endpoint, { method, target: "/a/key", headers })).status;
    assert.equal(await statusAs("GET", login("ann")), 200);
    assert.equal(await statusAs("DELETE", login("ann")), 401);
    assert.equal(await statusAs("GET", {}), 401);
  },
);

test("v2 data in a cluster of several is refused until it is deleted", needsEtcd, async (t) => {
  const members = await membersOf(t, etcd("etcd35")!, 2, withV2());
  const [member] = members;
  await Promise.all(members.map((each) => started(each)));
  await put(member, "/_key?value=1");
  await member.stop();
  const before = filesIn(member.dataDir);
  const { code, log } = await failedStart(member, converting);
  assert.equal(code, 80);
  assert.match(log, /v2 API.*cluster of one.*key \\"\/_key/);
  assert.deepEqual(filesIn(member.dataDir), before);
  await started(member);
  await until(
    "the delete",
    async () => (await fetch(`${member.endpoint}/v2/keys/_key`, { method: "DELETE" })).ok,
  );
  await member.stop();
  await started(member, converting);
});
