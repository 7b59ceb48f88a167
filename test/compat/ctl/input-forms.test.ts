// Input as people and systems bring it: bytes that are not UTF-8, files from Windows, endpoints with quotes, a proxy,
// a snapshot into a pipe. Where etcdctl takes it, both tools are asked on the same real etcd.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { lstatSync, readFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { execute, freshServer, ours, run, skip, type Tool, theirs } from "./command-lines.ts";
import { scratch } from "./snapshot-tools.ts";

const both = [
  ["real etcdctl", theirs("etcdctl")],
  ["ours", ours("etcdctl")],
] as const;

/** Runs a shell's command line, which can hold any bytes; $0 is the tool with its endpoint. */
const shell = ([file, ...first]: Tool, endpoint: string, line: string) =>
  spawnSync("bash", ["--norc", "-c", line, file, ...first, endpoint], {
    env: { PATH: process.env["PATH"] ?? "" },
  });

test("etcdctl takes input as it comes", { skip }, async (t) => {
  await using member = freshServer(scratch(t), await freePorts(2));
  member.start();
  await member.ready();
  const endpoint = `--endpoints=${member.endpoint}`;
  using client = member.client();

  for (const [name, tool] of both) {
    await t.test(`arguments and lines hold any bytes: ${name}`, async () => {
      const put = shell(tool, endpoint, `"$0" "$@" put $'k\\xff' $'v\\xfe\\xc3\\xa9'`);
      assert.equal(put.stdout.toString(), "OK\n", put.stderr.toString());
      const got = shell(tool, endpoint, `"$0" "$@" get $'k\\xff' --print-value-only`);
      assert.deepEqual(got.stdout, Buffer.from([0x76, 0xfe, 0xc3, 0xa9, 0x0a]));
    });
  }

  await t.test("lines of a txn hold any bytes", async () => {
    const line = `printf '\\nput "t\\xff" "x\\xfe"\\n\\n\\n' | "$0" "$@" txn`;
    assert.match(shell(ours("etcdctl"), endpoint, line).stdout.toString(), /^SUCCESS/);
    const { kvs } = await client.kv.get(Buffer.from([0x74, 0xff]));
    assert.deepEqual(kvs[0]?.value, Buffer.from([0x78, 0xfe]));
  });

  await t.test("txn compares a lease in each form that etcdctl prints", async () => {
    const compare = (id: string) =>
      execute(ours("etcdctl"), { args: [endpoint, "txn"], stdin: `lease("held") = "${id}"\n\n\n` });
    for (const [id, ...forms] of [
      [0x694d77aa9e38260fn, "694d77aa9e38260f", "0x694d77aa9e38260f", `${0x694d77aa9e38260fn}`],
      [0x1234567890123456n, "1234567890123456"],
      [2345678901234567n, "2345678901234567"],
      [16n, "0000000000000010", "16"],
      [-31n, "-00000000000001f"],
    ] as const) {
      await client.lease.grant(600, { id: id as LeaseId });
      await client.kv.put("held", "v", { lease: id as LeaseId });
      for (const form of forms) assert.equal((await compare(form)).stdout, "SUCCESS\n", form);
    }
    assert.equal((await compare("694d77aa9e38260f")).stdout, "FAILURE\n");
    for (const form of ["1f", "ffffffffffffffff"]) {
      const { code, stderr } = await compare(form);
      assert.equal(code, 3);
      assert(stderr.includes(`"${form}"`), stderr);
    }
  });

  await t.test("names must be text", () => {
    const line = `"$0" "$@" role add $'r\\xff'`;
    const { status, stderr } = shell(ours("etcdctl"), endpoint, line);
    assert.match(stderr.toString(), /^Error: argument "r\\xff" is not valid UTF-8\n/);
    assert.equal(status, 128);
  });

  await t.test(
    "txn reads UTF-16, a byte-order mark, CRLF and a last line without an end",
    async () => {
      const text = "\r\nput é 1\r\n\r\nput é 2";
      const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
      for (const stdin of [
        Buffer.from(text),
        Buffer.from(`\ufeff${text}`),
        utf16,
        Buffer.from(utf16).swap16(),
      ]) {
        const [file, ...first] = ours("etcdctl");
        const got = execFileSync(file, [...first, endpoint, "txn"], { input: stdin });
        assert.equal(got.toString(), "SUCCESS\n\nOK\n");
        assert.equal((await client.kv.get("é")).kvs[0]?.value.toString(), "1");
        await client.kv.delete("é");
      }
      // Cut off within a block that another has to follow: nothing is done.
      const cut = await execute(ours("etcdctl"), { args: [endpoint, "txn"], stdin: "\nput é 1\n" });
      assert.deepEqual([cut.code, cut.stderr], [3, "Error: EOF"]);
    },
  );

  await t.test("endpoints in capitals, in quotes, with a user and with empty places", async () => {
    const address = member.endpoint.slice(7);
    const forms = [`HTTP://${address}`, `"${address}"`, `http://a:b@${address}`, `${address},`];
    for (const form of forms) {
      for (const [name, tool] of both) {
        const { code, stdout } = await execute(tool, run("put", `--endpoints=${form}`, "k", "v"));
        assert.deepEqual([code, stdout], [0, "OK\n"], `${name}: ${form}`);
      }
    }
    for (const form of ["", ",", `'${address}'`, `tcp://${address}`, `${address}/`]) {
      const { code, stderr } = await execute(ours("etcdctl"), run("get", "k", "--endpoints", form));
      assert.match(
        stderr,
        /^Error: (invalid endpoint ".*": expected|etcdclient: no avail).*$/,
        form,
      );
      assert.notEqual(code, 0);
    }
    // An address with a zone, where nobody listens.
    const zoned = `[::1%lo]:${new URL(member.endpoint).port}`;
    const args = ["get", "k", "--command-timeout=1s", "--endpoints", zoned];
    const { stderr } = await execute(ours("etcdctl"), { args });
    assert.match(stderr, /^Error: context deadline exceeded \(\[::1%lo\]:\d+: /);
  });

  await t.test("an HTTP proxy is asked for the way", async () => {
    const asked: string[] = [];
    const clientPort = Number(new URL(member.endpoint).port);
    const proxy = createServer((socket) => tunnel(socket, clientPort, asked));
    proxy.listen(0, "127.0.0.1");
    await until("the proxy listens", () => proxy.listening);
    const { port } = proxy.address() as { port: number };
    const env = { HTTPS_PROXY: `http://me:secret@127.0.0.1:${port}` };
    const args = ["--endpoints=http://etcd.test:2379", "put", "k", "v"];
    try {
      for (const [name, tool] of both) {
        const { code, stdout, stderr } = await execute(tool, { args, env });
        assert.deepEqual([code, stdout], [0, "OK\n"], `${name}: ${stderr}`);
        const refused = { ...env, NO_PROXY: ".test", ETCDCTL_COMMAND_TIMEOUT: "1s" };
        assert.equal((await execute(tool, { args, env: refused })).code, 1, name);
      }
      assert.equal(asked.length, 2);
      assert.match(asked[0] as string, /^CONNECT etcd\.test:2379 HTTP\/1\.1\r\n/);
      const login = (text: string) => /^Proxy-Authorization: .*$/m.exec(text)?.[0];
      assert.equal(login(asked[1] as string), login(asked[0] as string));
    } finally {
      proxy.close();
    }
  });

  await t.test("snapshot save writes into a pipe and a device", (t) => {
    const dir = scratch(t);
    const piped = join(dir, "piped.db");
    const tool = ours("etcdctl");
    const { stdout, stderr } = shell(
      tool,
      endpoint,
      `set -o pipefail; "$0" "$@" snapshot save /dev/stdout | cat >${piped} && echo well`,
    );
    assert.equal(stdout.toString(), "well\n", stderr.toString());
    assert.match(
      stderr.toString(),
      /^Snapshot saved at \/dev\/stdout\nServer version 3\.\d+\.0\n$/,
    );
    const [status, ...first] = theirs("etcdutl");
    const told = execFileSync(status, [...first, "snapshot", "status", piped, "-w", "json"]);
    assert.ok(JSON.parse(told.toString()).totalKey >= 0);
    assert.ok(readFileSync(piped).length > 0);
    const null_ = join(dir, "null");
    if (spawnSync("mknod", ["-m", "666", null_, "c", "1", "3"]).status === 0) {
      assert.equal(shell(tool, endpoint, `"$0" "$@" snapshot save ${null_}`).status, 0);
      assert.ok(lstatSync(null_).isCharacterDevice());
    }
  });
});

/** Answers CONNECT for any name with the server at `port`. */
function tunnel(socket: Socket, port: number, asked: string[]): void {
  socket.on("error", () => undefined);
  socket.once("data", (head) => {
    asked.push(head.toString("latin1"));
    const server = connect(port, "127.0.0.1");
    server.on("error", () => socket.destroy());
    server.once("connect", () => {
      socket.write("HTTP/1.1 200 Connection established\r\n\r\n");
      socket.pipe(server).pipe(socket);
    });
  });
}
