// Compares authentication by client certificate (--client-cert-auth) with etcd.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { etcd, Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, leaf, writePair, writeText } from "../../../rigs/tls/certificates.ts";
import { Client, type ClientOptions, RpcError } from "../../../src/client/index.ts";

const real = etcd();
const skip = real === undefined ? "real etcd needs Go to build" : false;
const folder = mkdtempSync(join(tmpdir(), "quoin-certificates-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const ca = authority("ca");
const caFile = writeText(folder, "ca.crt", ca.cert);
const server = writePair(folder, "server", leaf(ca, { commonName: "root" }));

function certificateOf(commonName: string) {
  const { cert, key } = leaf(ca, { commonName, usages: ["client"] });
  return { ca: Buffer.from(ca.cert), cert: Buffer.from(cert), key: Buffer.from(key) };
}
const people = Object.fromEntries(
  ["root", "u", "stranger", ""].map((name) => [name, certificateOf(name)]),
);

async function start(program: Program): Promise<Member> {
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const files = (side: string) => [
    `--${side}cert-file=${server.certFile}`,
    `--${side}key-file=${server.keyFile}`,
    `--${side}trusted-ca-file=${caFile}`,
  ];
  const member = new Member({
    program,
    name: program.name,
    folder: mkdtempSync(join(folder, "member-")),
    clientPort,
    peerPort,
    initialCluster: `${program.name}=https://127.0.0.1:${peerPort}`,
    flags: [...files(""), ...files("peer-"), "--client-cert-auth", "--bcrypt-cost=4"],
    tls: people["root"]!,
  });
  member.start();
  await member.ready();
  return member;
}

async function as<T>(
  member: Member,
  options: Partial<ClientOptions>,
  f: (client: Client) => Promise<T>,
): Promise<T> {
  const client = new Client({ endpoints: [member.endpoint], ...options });
  try {
    return await f(client);
  } finally {
    client.close();
  }
}

const outcome = async (attempt: Promise<unknown>): Promise<string> =>
  attempt.then(
    () => "ok",
    (error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
      return `${error.code} ${error.message}`;
    },
  );

const range = "/v3/kv/range";
const paths = [range, "/v3/cluster/member/list"];

/** The JSON gateway's response to a client with this certificate. */
function throughGateway(
  member: Member,
  name: string,
  path: string,
  headers: Record<string, string>,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const url = new URL(path, member.endpoint);
    const options = { ...people[name], method: "POST", agent: false, headers };
    const asked = request(url, options, (response) => {
      const pieces: Buffer[] = [];
      response.on("data", (piece: Buffer) => pieces.push(piece));
      response.on("end", () => {
        const text = Buffer.concat(pieces).toString().trim();
        const answer = text.replace(/"header":\{[^}]*\},?/, "");
        // Go's protojson puts a space after commas only in some builds.
        const same = answer.startsWith("{") ? JSON.stringify(JSON.parse(answer)) : answer;
        resolve(`${response.statusCode} ${same}`);
      });
    });
    asked.on("error", reject);
    asked.end(JSON.stringify(path === range ? { key: "YQ==" } : {}));
  });
}

async function answers(program: Program): Promise<Record<string, string>> {
  const member = await start(program);
  const said: Record<string, string> = {};
  try {
    await as(member, { tls: people["root"]! }, async ({ auth, kv }) => {
      await kv.put("a", "1");
      for (const name of ["root", "u"]) await auth.userAdd(name, "", { noPassword: true });
      await auth.userAdd("v", "vpw");
      await auth.userGrantRole("root", "root");
      await auth.roleAdd("r");
      await auth.roleGrantPermission("r", 2, { key: "a", rangeEnd: "c" });
      await auth.userGrantRole("u", "r");
      await auth.enable();
    });
    for (const [name, tls] of Object.entries(people)) {
      await as(member, { tls }, async (c) => {
        said[`${name} puts`] = await outcome(c.kv.put("a", "x"));
        said[`${name} puts elsewhere`] = await outcome(c.kv.put("z", "x"));
        said[`${name} gets`] = await outcome(c.kv.get("a"));
        said[`${name} asks for status`] = await outcome(c.maintenance.status(member.endpoint));
        said[`${name} lists users`] = await outcome(c.auth.userList());
        said[`${name} adds a role`] = await outcome(c.auth.roleAdd(`of${name}`));
        said[`${name} grants a lease`] = await outcome(c.lease.grant(100));
      });
      await as(member, { tls, user: { name: "v", password: "vpw" } }, async (c) => {
        said[`${name} as v puts`] = await outcome(c.kv.put("a", "x"));
      });
      await as(member, { tls, user: { name: "u", password: "x" } }, async (c) => {
        said[`${name} as u puts`] = await outcome(c.kv.put("a", "x"));
      });
      for (const path of paths)
        said[`${name} posts ${path}`] = await throughGateway(member, name, path, { Accept: "*/*" });
    }
  } catch (error) {
    console.error(member.logTail(15));
    throw error;
  } finally {
    await member[Symbol.asyncDispose]();
  }
  return said;
}

test("the CN of a client's certificate is its user, but not through the gateway", {
  skip,
}, async () => {
  const [theirs, ours] = await Promise.all([answers(real!), answers(quoin)]);
  assert.deepEqual(ours, theirs);
  assert.equal(ours["u puts"], "ok");
});

test("without an Accept header, only etcd's gateway lends the member's CN to a client", {
  skip,
}, async () => {
  for (const [program, expected] of [
    [real!, /^200 /],
    [quoin, /^400 .*user name is empty/],
  ] as const) {
    await using member = await start(program);
    using client = member.client();
    await client.auth.userAdd("root", "", { noPassword: true });
    await client.auth.userGrantRole("root", "root");
    await client.auth.enable();
    for (const path of paths) assert.match(await throughGateway(member, "", path, {}), expected);
  }
});
