// The lines about slow requests that a real etcd writes, and ours: every request is slow here.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { type Client, methods } from "../../../src/client/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { rpcpb } from "../../../src/proto/index.ts";

const flags = ["--warning-unary-request-duration=1ns", "--warning-apply-duration=1ns"];
const key = Buffer.from('slow \x01"é');
const op = rpcpb.newRequestOp;

async function ask(client: Client): Promise<void> {
  const put = rpcpb.newPutRequest({ key, value: Buffer.from("secret") });
  const range = rpcpb.newRangeRequest({ key: Buffer.from("slow"), rangeEnd: Buffer.from("slox") });
  const { SortOrder, CompareTarget } = rpcpb;
  await client.call(methods.put, put);
  await client.call(methods.put, { ...put, prevKv: true });
  await client.call(methods.range, { ...range, limit: 3, sortOrder: SortOrder.DESCEND });
  const compare = [
    rpcpb.newCompare({ target: CompareTarget.VALUE, key, value: Buffer.from("secret") }),
    rpcpb.newCompare({ key, version: 2 as never }),
  ];
  const success = [op({ requestPut: put }), op({ requestRange: range })];
  await client.call(methods.txn, rpcpb.newTxnRequest({ compare, success }));
  await client.call(methods.txn, rpcpb.newTxnRequest({ compare, failure: success }));
  await client.call(methods.txn, rpcpb.newTxnRequest({ success: success.slice(1) }));
  const lost = { ...put, lease: 77n as LeaseId };
  await assert.rejects(client.call(methods.put, lost));
  const all = rpcpb.newDeleteRangeRequest({ key: range.key, rangeEnd: range.rangeEnd });
  await client.call(methods.deleteRange, all);
}

type Line = Record<string, unknown>;

/** What does not depend on the clock or on ids, whose lengths differ. */
function comparable(line: Line): Line {
  const { ts, caller, took, remote, ...rest } = line;
  for (const name of ["start time", "time spent", "response size"]) {
    assert.ok(rest[name] === undefined || rest[name] !== "");
    delete rest[name];
  }
  for (const [name, value] of Object.entries(rest)) {
    if (typeof value !== "string") continue;
    // Go's text format has one blank or two between fields, by the build.
    const text = value
      .replace(/ID:\d+/, "ID")
      .replace(/ +/g, " ")
      .replace(/ (?=[>}]|$)/g, "");
    rest[name] = String(rest["prefix"]).startsWith("read-only")
      ? text.replace(/size:\d+$/, "")
      : text;
  }
  // etcd logs its internal error text, so compare only that there is one.
  if (rest["error"] !== undefined) rest["error"] = "some";
  return rest;
}

function linesOf(member: Member): Line[] {
  return readFileSync(member.logFile, "utf8")
    .split("\n")
    .filter((line) => line.includes("slow") && line.startsWith("{"))
    .map((line) => JSON.parse(line) as Line)
    .filter(({ msg }) => msg === "request stats" || msg === "apply request took too long")
    .map(comparable);
}

async function told(program: Program, stack: AsyncDisposableStack): Promise<Line[]> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-slow-"));
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const [member] = (await createMembers(program, folder, 1, flags)) as [Member];
  stack.use(member).start();
  await member.ready();
  await ask(stack.use(member.client()));
  // Eight requests, each with a line of its own and one of apply's.
  return until("all lines", () => {
    const lines = linesOf(member);
    return lines.length >= 16 && lines;
  });
}

const oracle = etcd();
const skip = oracle === undefined ? "real etcd needs Go to build" : false;

test("slow requests are told with etcd's fields: keys, counts, sizes", { skip }, async () => {
  await using stack = new AsyncDisposableStack();
  const [theirs, ours] = await Promise.all([oracle as Program, quoin].map((p) => told(p, stack)));
  assert.deepEqual(ours, theirs);
  assert.doesNotMatch(JSON.stringify(ours), /secret/);
});
