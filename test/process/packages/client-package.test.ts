// Installs the client's package alone, compiles the examples of its README against its types, and
// runs them against Quoin and etcd.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import {
  authority,
  leaf,
  leafOnlyGoAccepts,
  writePair,
  writeText,
} from "../../../rigs/tls/certificates.ts";
import { Hopeless, until } from "../../../rigs/until.ts";
import { type Client, compare, Election, op, Session } from "../../../src/client/index.ts";
import { oldestNode, pack, run, userEnvironment, withNode } from "./user-machine.ts";

const project = mkdtempSync(join(tmpdir(), "quoin client-"));
after(() => rmSync(project, { recursive: true, force: true }));
const installed = join(project, "node_modules", "quoin-client");

const readme = readFileSync(join(root, "packages", "client", "README.md"), "utf8");
const examples = readme.split(/^## /m).flatMap((section) => {
  const [, name, code, output] =
    /^(\w+).*?```ts\n(.*?)```.*?```text\n(.*?)```/s.exec(section) ?? [];
  return name && code && output ? [{ name, code, output }] : [];
});

/** Changes two things in an example: the server's address, and the deadlines, for busy machines. */
function writeExample(name: string, code: string): void {
  const adapted = code
    .replaceAll(/"(https?):\/\/127\.0\.0\.1:2379"/g, "process.env.ENDPOINT_$1!")
    .replaceAll("new Client({", "new Client({ requestTimeoutMs: 60_000, dialTimeoutMs: 60_000,");
  writeFileSync(join(project, `${name}.ts`), adapted);
}

before(async () => {
  const env = await withNode(oldestNode);
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  const tarball = await pack(join(root, "packages", "client"), project, env);
  await run(["npm", "install", "--offline", tarball], project, env);
  for (const { name, code } of examples) writeExample(name, code);
  writeExample("queue", readFileSync(join(installed, "examples", "queue.ts"), "utf8"));
  const misuse = [
    'import type { Client } from "quoin-client";',
    "// @ts-expect-error If the types were lost, this line would compile.",
    'export const put = (client: Client) => client.kv.put("key", 1);',
  ];
  writeExample("misuse", misuse.join("\n"));
  const typeRoots = [join(root, "node_modules", "@types")];
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    target: "es2022",
    lib: ["es2022"],
    typeRoots,
  };
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  await run([process.execPath, join(root, "node_modules", ".bin", "tsc")], project, env);
});

test("the package installs nothing else", () => {
  assert.deepEqual(readdirSync(join(project, "node_modules")), [
    ".package-lock.json",
    "quoin-client",
  ]);
});

test("every example of the README is run", () => {
  assert.equal(examples.length, readme.match(/```ts/g)?.length);
});

/** A member with a second client URL that requires TLS and a client certificate. */
async function newMember(program: Program): Promise<{ member: Member; urls: NodeJS.ProcessEnv }> {
  const ca = authority("ca");
  // Against Quoin, the client needs the parser that is compiled into it.
  const issue = program === quoin ? leafOnlyGoAccepts : leaf;
  const server = writePair(project, "server", issue(ca));
  writePair(project, "client", leaf(ca));
  const flags = [
    "--bcrypt-cost=4",
    "--client-cert-auth",
    `--trusted-ca-file=${writeText(project, "ca.crt", ca.cert)}`,
    `--cert-file=${server.certFile}`,
    `--key-file=${server.keyFile}`,
  ];
  const member = (await createMembers(program, mkdtempSync(join(project, "data-")), 1, flags))[0]!;
  const secure = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  flags.push(`--listen-client-urls=${member.endpoint},${secure}`);
  return { member, urls: { ENDPOINT_http: member.endpoint, ENDPOINT_https: secure } };
}

/** Starts a program that runs until it is disposed of. */
function start(args: string[], env: NodeJS.ProcessEnv) {
  const child = spawn("node", args, { cwd: project, env, stdio: ["pipe", "pipe", "inherit"] });
  let output = "";
  child.stdout.on("data", (chunk) => {
    output += chunk;
  });
  return {
    child,
    /** Resolves to all output so far, once that includes `text`. */
    printed: (text: string) =>
      until(`${args[0]} to print ${text}`, () => {
        if (child.exitCode !== null) throw new Hopeless(`${args[0]} ended after: ${output}`);
        return output.includes(text) && output;
      }),
    [Symbol.dispose]: () => {
      child.kill("SIGKILL");
      child.stdin.destroy();
    },
  };
}

async function watchAcrossRestart(member: Member, env: NodeJS.ProcessEnv): Promise<string> {
  using watcher = start(["Watch.js"], env);
  await watcher.printed("watching");
  using first = member.client();
  await first.kv.put("config/level", "info");
  await watcher.printed("info");
  // While the watcher is stopped, it cannot reconnect. It has to fetch these changes afterwards.
  watcher.child.kill("SIGSTOP");
  await member.stop("SIGKILL");
  member.start();
  await member.ready();
  using second = member.client();
  await second.kv.put("config/level", "debug");
  await second.kv.delete("config/level");
  watcher.child.kill("SIGCONT");
  return await watcher.printed("delete config/level\n");
}

async function checkQueue(client: Client, env: NodeJS.ProcessEnv): Promise<void> {
  const queue = (...args: string[]) => run(["node", "queue.js", ...args], project, env);
  const worker = (script: string) =>
    start(["queue.js", "work", "sh", "-c", script], { ...env, QUEUE_TTL: "600" });
  await queue("add", "one", "bad", "two");
  using stuck = worker("echo $0; read line");
  await stuck.printed("one");
  const claim = (await client.kv.get("queue/", { prefix: true })).kvs.find((kv) => kv.lease !== 0n);
  using healthy = worker("echo $0; test $0 != bad");
  assert.equal(await healthy.printed("two\n"), "bad\ntwo\n");
  stuck.child.kill("SIGKILL");
  // Revoking has the effect of the lease's expiry, without the wait.
  await client.lease.revoke(claim!.lease);
  assert.equal(await healthy.printed("one\n"), "bad\ntwo\none\n");
  await until(
    "only the failed job to remain",
    async () => (await queue("list")) === "failed bad\n",
  );
}

async function checkTxnBuilders(client: Client): Promise<void> {
  const created = (await client.kv.put("k", "a")).header!.revision;
  const modified = (await client.kv.put("k", "b")).header!.revision;
  const pairs = [
    [compare.value("k", ">", "a"), compare.value("k", "<", "a")],
    [compare.version("k", "<", 3), compare.version("k", "!=", 2)],
    [compare.createRevision("k", "=", created), compare.createRevision("k", "=", modified)],
    [compare.modRevision("k", "!=", created), compare.modRevision("k", ">", modified)],
    [compare.exists("k"), compare.exists("other")],
    [compare.missing("other"), compare.missing("k")],
  ] as const;
  for (const [holds, fails] of pairs) {
    const inner = op.txn({ compare: [fails], failure: [op.get("k")] });
    const { responses } = await client.kv.txn({ compare: [holds], success: [inner] });
    assert.equal(responses[0]?.responseTxn?.responses[0]?.responseRange?.count, 1);
  }
  assert.throws(() => compare.version("k", ">=" as never, 1), /cannot compare with ">="/);
}

async function checkExpiredCandidate(client: Client): Promise<void> {
  await using leading = await Session.open(client, 600);
  await using expiring = await Session.open(client, 600);
  const leader = new Election(leading, "e");
  const candidate = new Election(expiring, "e");
  await leader.campaign("leader");
  const refused = assert.rejects(candidate.campaign("candidate"), /session is expired/);
  await until("the candidate's key", () => client.kv.getText(candidate.key));
  await client.lease.revoke(expiring.lease);
  await leader.resign();
  await refused;
}

const ownNode = process.versions.node;
const versions = [oldestNode, ownNode];

for (const [server, program] of Object.entries({ quoin, etcd: etcd() })) {
  const skip = program === undefined && "needs Go to build etcd";
  for (const version of versions) {
    test(`the client on Node ${version} against ${server}`, { skip }, async (t) => {
      const made = await newMember(program!);
      await using member = made.member;
      const node =
        version === ownNode
          ? userEnvironment(join(process.execPath, ".."))
          : await withNode(version);
      const env = { ...node, ...made.urls, FORCE_COLOR: "0", QUEUE_ENDPOINTS: undefined };
      assert.equal(await run(["node", "--version"], project, env), `v${version}\n`);
      member.start();
      await member.ready();
      for (const { name, output } of examples) {
        await t.test(`README: ${name}`, async () => {
          const printed =
            name === "Watch"
              ? watchAcrossRestart(member, env)
              : run(["node", `${name}.js`], project, env);
          assert.equal(await printed, output);
        });
      }
      using client = member.client();
      await t.test("the queue gives a dead worker's job to another", () => checkQueue(client, env));
      if (version !== ownNode) return;
      await t.test("compare and op mean what they say", () => checkTxnBuilders(client));
      await t.test("a candidate without a lease does not win", () => checkExpiredCandidate(client));
    });
  }
}
