// /v2/auth, /v2/members, /v2/machines and /v2/stats, compared with etcd 3.5.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { etcd35, masked, needsEtcd35, put, startPair } from "./tools.ts";

const [urlA, urlB] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);

/** [LOGIN] METHOD PATH [JSON]. ADDED is the id of the member that was added last. */
const script = `
POST /machines
GET /machines/x
PUT /stats/self
GET /stats
GET /members/leader
GET /members/other
PATCH /members
POST /members
POST /members {}
POST /members {"peerURLs":["ftp://127.0.0.1:1"]}
POST /members {"peerURLs":["http://127.0.0.1"]}
POST /members {"peerurls":["${urlA}"]}
POST /members {"peerURLs":["PEER_URL"]}
PUT /members/ADDED {"peerURLs":["PEER_URL"]}
PUT /members/ADDED {"peerURLs":["${urlB}"]}
PUT /members/abc {"peerURLs":["${urlA}"]}
DELETE /members
DELETE /members/xyz
DELETE /members/abc
DELETE /members/ADDED
DELETE /members/ADDED
GET /auth/users
GET /auth/roles/
PUT /auth/users
POST /auth/enable
PUT /auth/enable
DELETE /auth/enable
GET /auth/users/ann
DELETE /auth/users/ann
PUT /auth/users/ann {"user":
PUT /auth/users/ann []
PUT /auth/users/ann null
PUT /auth/users/ann {"user":"ann","password":1}
PUT /auth/users/ann {"user":"ann","roles":"app"}
PUT /auth/users/ann {"user":"ann"}
PUT /auth/users/ann {"user":"ann","grant":["app"]}
PUT /auth/users/ann {"User":"ann","PASSWORD":"a:ü"}
GET /auth/users/ann
PUT /auth/users/ann {"user":"ann","password":"x","roles":["app"]}
PUT /auth/users/ann {"user":"ann","roles":["a"],"grant":["b"]}
PUT /auth/users/ann {"user":"ann","grant":["none","app"]}
PUT /auth/users/ann {"user":"ann","grant":["app"]}
PUT /auth/users/ann {"user":"ann","revoke":["other"]}
PUT /auth/users/ann {"user":"ann"}
GET /auth/users/ann
PUT /auth/users/b%C3%B6 {"user":"bö","password":"b","roles":["root"]}
PUT /auth/users/root {"user":"root","password":"r"}
PUT /auth/users/root {"user":"root","revoke":["root"]}
PUT /auth/roles/root {"role":"root"}
DELETE /auth/roles/root
DELETE /auth/roles/app
PUT /auth/roles/app {"role":"other"}
PUT /auth/roles/app {"role":"app","grant":{"kv":{"read":["/a"]}}}
PUT /auth/roles/app {"role":"app","permissions":{"kv":{"read":["/one","/app/*"]}}}
PUT /auth/roles/app {"role":"app"}
PUT /auth/roles/app {"role":"app","grant":{"kv":{"read":["/one"]}}}
PUT /auth/roles/app {"role":"app","grant":{"kv":{"write":["/ü*","/app/*"]}}}
PUT /auth/roles/app {"role":"app","revoke":{"kv":{"write":["/none"]}}}
PUT /auth/roles/app {"role":"app","permissions":{"kv":{"read":["/a"]}},"grant":{"kv":{"read":["/b"]}}}
GET /auth/users
PUT /auth/enable
GET /auth/enable
root:r PUT /auth/enable
root:r DELETE /auth/users/root
bö:b GET /auth/roles
GET /auth/roles
ann:a:ü GET /auth/users/ann
ann:a:ü DELETE /auth/enable
ann:a:ü DELETE /members/abc
root:r DELETE /members/abc
GET /members/leader
PUT /keys/one?value=guest
root:wrong GET /keys/one
nobody:x GET /keys/one
root:r DELETE /auth/roles/guest
GET /keys/one
GET /keys/one?wait=true
ann:a:ü GET /keys/one
ann:a:ü GET /keys/one?recursive=true
ann:a:ü DELETE /keys/one
ann:a:ü PUT /keys/app/k?value=1
ann:a:ü PUT /keys/%C3%BCber?value=1
ann:a:ü GET /keys/%C3%BCber
ann:a:ü GET /keys/app
ann:a:ü GET /keys/app/?recursive=true
root:r PUT /auth/users/ann {"user":"ann","password":"new"}
ann:a:ü GET /keys/one
ann:new GET /keys/one
root:r DELETE /auth/users/ann
ann:new GET /keys/one
root:r GET /keys?recursive=true&sorted=true
root:r DELETE /auth/enable
nobody:x GET /keys/one`
  .trim()
  .split("\n");

async function send({ endpoint }: Member, line: string) {
  const [, login, method = "", path, body = null] =
    /^(?:(\S+:\S+) )?(\w+) (\S+)(?: (.*))?$/.exec(line) ?? [];
  const headers = {
    ...(login && { authorization: `Basic ${Buffer.from(login).toString("base64")}` }),
    ...(body && { "content-type": "application/json; charset=utf-8" }),
  };
  const response = await fetch(`${endpoint}/v2${path}`, { method, headers, body });
  return {
    status: response.status,
    type: response.headers.get("content-type"),
    allow: response.headers.get("allow"),
    hasClusterId: response.headers.has("x-etcd-cluster-id"),
    body: (await response.text()).trimEnd(),
  };
}

async function transcript(t: TestContext, program: Program) {
  const [leader, follower] = await startPair(t, program);
  const answers: object[] = [];
  let added = "";
  for (const line of script) {
    // etcd may drop a change of members that directly follows another. A quorum read separates them.
    if (line.includes("/members")) await send(leader, "GET /keys/?quorum=true");
    const answer = await send(
      leader,
      line.replace("ADDED", added).replace("PEER_URL", leader.peerUrl),
    );
    if (line.startsWith("POST") && answer.status === 201) added = JSON.parse(answer.body).id;
    const body = masked(answer.body, leader)
      .replace(/(ndex":)\d+/g, "$1N")
      .replace(/"m\d"/, "NAME");
    answers.push({ line, ...answer, body });
  }
  for (const member of [leader, follower]) {
    for (const path of ["/stats/self", "/stats/leader", "/stats/store", "/members", "/machines"]) {
      const answer = await send(member, `GET ${path}`);
      // Only the shape can be the same. A rate is shown only just after a write.
      const shape = answer.body
        .replace(/,"\w+Rate":[^,}]+/g, "")
        .replace(/":\d[^,}]*/g, '":N')
        .replace(/"(name|uptime)":"[^"]+"/g, "$1");
      const body = masked(masked(shape, leader), follower);
      answers.push({ path, ...answer, body });
    }
  }
  return { answers, leader, follower };
}

test("the v2 API beside /v2/keys", needsEtcd35, async (t) => {
  const [expected, { answers, leader, follower }] = await Promise.all([
    transcript(t, etcd35),
    transcript(t, quoin),
  ]);
  const statusOf = async (line: string) => (await send(leader, line)).status;
  const jsonOf = async (member: Member, line: string) =>
    JSON.parse((await send(member, line)).body);

  await t.test("answers as etcd 3.5 does", () => assert.deepEqual(answers, expected.answers));

  await t.test("counts appends on both sides", async () => {
    const { id, recvAppendRequestCnt } = await jsonOf(follower, "GET /stats/self");
    assert.ok(recvAppendRequestCnt > 0);
    assert.ok((await jsonOf(leader, "GET /stats/leader")).followers[id].latency.average > 0);
  });

  await t.test("loses none of the grants that two members make at once", async () => {
    await send(leader, 'PUT /auth/roles/guest {"role":"guest"}');
    const patterns = ["/a", "/app", "/b", "/c", "/d", "/open/*"];
    const grant = (pattern: string) =>
      `PUT /auth/roles/guest {"role":"guest","grant":{"kv":{"read":["${pattern}"]}}}`;
    await Promise.all(patterns.map((it, at) => send(at % 2 ? leader : follower, grant(it))));
    await put(leader, "/open/k?value=1");
    assert.deepEqual((await jsonOf(leader, "GET /auth/roles/guest")).permissions.kv.read, patterns);
  });

  await t.test("refuses bad names, long passwords and large bodies", async () => {
    const user = (bytes: number) =>
      `PUT /auth/users/u {"user":"u","password":"${"x".repeat(bytes)}"}`;
    assert.equal(await statusOf("GET /auth/users/a/b"), 400);
    assert.equal(await statusOf(user(73)), 400);
    assert.equal(await statusOf(user(1 << 20)), 413);
  });

  await t.test("keeps a guest within its patterns, on every member", async () => {
    assert.equal(await statusOf("PUT /auth/enable"), 200);
    assert.equal(await statusOf("GET /keys/open/k"), 200);
    assert.equal(await statusOf("GET /keys/open/..%2Fone"), 401);
    assert.equal(await statusOf("GET /keys/app?recursive=true"), 401);
    assert.equal(await statusOf("root:r GET /keys/..%2Fauth/users/root"), 404);
    await until("a refusal", async () => (await send(follower, "GET /keys/one")).status === 401);
  });

  await t.test("writes keys but changes no member while v3 authentication is on", async () => {
    using client = leader.client();
    await client.auth.userAdd("root", "v3");
    await client.auth.userGrantRole("root", "root");
    await client.auth.enable();
    assert.equal(await statusOf("root:r PUT /keys/one?value=2"), 200);
    assert.equal(await statusOf("root:v3 PUT /keys/one?value=3"), 401);
    assert.equal(await statusOf(`root:r POST /members {"peerURLs":["${urlA}"]}`), 403);
  });
});
