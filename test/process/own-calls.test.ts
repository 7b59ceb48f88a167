// Checks the manual's table of who may make Quoin's own calls against a member with authentication.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { authority, leaf, writePair, writeText } from "../../rigs/tls/certificates.ts";
import { Client } from "../../src/client/index.ts";

const folder = mkdtempSync(join(tmpdir(), "quoin-own-calls-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const ca = authority("ca");
const caFile = writeText(folder, "ca.crt", ca.cert);
const server = writePair(folder, "server", leaf(ca, { commonName: "server" }));

function certificateOf(commonName: string) {
  const { cert, key } = leaf(ca, { commonName, usages: ["client"] });
  return { ca: Buffer.from(ca.cert), cert: Buffer.from(cert), key: Buffer.from(key) };
}
const certificates = { root: certificateOf("root"), ann: certificateOf("ann") };
type User = keyof typeof certificates;

const read = (path: string): string =>
  readFileSync(join(import.meta.dirname, "../..", path), "utf8");

/** Whether the table says that each call or page needs the role root. */
function tableOfManual(): Map<string, boolean> {
  const [, section = ""] = /^### Quoin's own calls$(.*?)^#/ms.exec(read("docs/security.md")) ?? [];
  const needsRoot = new Map<string, boolean>();
  for (const [, names = "", who = ""] of section.matchAll(/^\| (`.*?) \| .* \| (.*) \|$/gm)) {
    for (const [, name = ""] of names.matchAll(/`(.*?)`/g)) {
      needsRoot.set(name, who.startsWith("Role `root`"));
    }
  }
  return needsRoot;
}

async function startWithUsers(flags: readonly string[]): Promise<Member> {
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const files = (side: string): string[] => [
    `--${side}cert-file=${server.certFile}`,
    `--${side}key-file=${server.keyFile}`,
    `--${side}trusted-ca-file=${caFile}`,
  ];
  const member = new Member({
    program: quoin,
    name: "one",
    folder: mkdtempSync(join(folder, "member-")),
    clientPort,
    peerPort,
    initialCluster: `one=https://127.0.0.1:${peerPort}`,
    flags: [...files(""), ...files("peer-"), ...flags],
    tls: certificates.root,
  });
  member.start();
  await member.ready();
  using client = new Client({ endpoints: [member.endpoint], tls: certificates.root });
  const { auth } = client;
  for (const name of ["root", "ann"]) await auth.userAdd(name, "", { noPassword: true });
  await auth.userGrantRole("root", "root");
  await auth.roleAdd("all-keys");
  await auth.roleGrantPermission("all-keys", 2, { key: "\0", rangeEnd: "\0" });
  await auth.userGrantRole("ann", "all-keys");
  await auth.enable();
  return member;
}

/** Gets a page, or makes a call with an empty request. The body is only its first piece. */
async function ask(member: Member, user: User, name: string) {
  const session = connect(member.endpoint, certificates[user]);
  const isPage = name.startsWith("/");
  const call = { ":method": "POST", "content-type": "application/grpc" };
  const stream = session.request(
    isPage ? { ":path": name } : { ...call, ":path": `/quoinpb.${name}` },
  );
  if (!isPage) stream.end(Buffer.alloc(5));
  const headers: IncomingHttpHeaders = {};
  for (const event of ["response", "trailers"])
    stream.on(event, (it) => Object.assign(headers, it));
  const { value: body = "" } = await stream[Symbol.asyncIterator]().next();
  session.destroy();
  const isDenied = String(headers[":status"]) === "403" || headers["grpc-status"] === "7";
  return { isDenied, body: String(body) };
}

test("the manual lists each of Quoin's own calls and pages", () => {
  const services = read("src/proto/schema/quoinpb.proto").matchAll(/^service (\w+)(.*?)^}/gms);
  const calls = [...services].flatMap(([, service, body = ""]) =>
    [...body.matchAll(/rpc (\w+)/g)].map(([, method]) => `${service}/${method}`),
  );
  const pages = read("src/api/admin/pages.ts").match(/(?<=case ")\/quoin\/\w+/g) ?? [];
  assert.deepEqual([...tableOfManual().keys()].sort(), [...calls, ...pages].sort());
});

test("a user with all keys is denied what the manual keeps for root", async () => {
  await using member = await startWithUsers(["--client-cert-auth"]);
  for (const [name, needsRoot] of tableOfManual()) {
    assert.equal((await ask(member, "ann", name)).isDenied, needsRoot, `ann asks for ${name}`);
    assert.equal((await ask(member, "root", name)).isDenied, false, `root asks for ${name}`);
  }
  assert.match((await ask(member, "root", "/quoin/auth")).body, /"name":"ann"/);
  assert.doesNotMatch((await ask(member, "ann", "/quoin/auth")).body, /names/);
});

test("without --client-cert-auth, the common name root gives no rights on a page", async () => {
  await using member = await startWithUsers([]);
  const { body } = await ask(member, "root", "/quoin/auth");
  assert.deepEqual(Object.keys(JSON.parse(body)), ["enabled", "revision"]);
  assert.equal((await ask(member, "root", "/quoin/digest")).isDenied, true);
});
