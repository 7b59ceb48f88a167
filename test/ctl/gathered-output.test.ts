import assert from "node:assert/strict";
import { test } from "node:test";
import type { Output } from "../../src/cli/index.ts";
import { FieldsPrinter } from "../../src/ctl/print/fields.ts";
import { GatheredOutput } from "../../src/ctl/print/gathered-output.ts";
import { JsonPrinter } from "../../src/ctl/print/json.ts";
import { SimplePrinter } from "../../src/ctl/print/simple.ts";
import { mvccpb, rpcpb } from "../../src/proto/index.ts";

const outputTo = (writes: Buffer[]): Output => ({
  text: (text) => writes.push(Buffer.from(text)),
  bytes: (bytes) => writes.push(Buffer.from(bytes)),
  error: (text) => assert.fail(text),
  errorIsTerminal: false,
});

test("gathered texts and bytes keep their order, at every size", () => {
  const sizes = [0, 1, 65_535, 1, 1, 65_536, 7, 200_000, 30_000, 30_000, 30_000, 3];
  const pieces = sizes.map((size, i) => "abcdefghijké"[i]!.repeat(size));
  for (const every of [1, 2, 3, 99]) {
    const writes: Buffer[] = [];
    const out = new GatheredOutput(outputTo(writes));
    out.gather(() => {
      for (const [i, piece] of pieces.entries()) {
        if (i % every === 0) out.text(piece);
        else out.bytes(Buffer.from(piece));
      }
    });
    assert.ok(Buffer.concat(writes).toString() === pieces.join(""), `a text every ${every}`);
  }
});

test("a piece after the gathering is written at once", () => {
  const writes: Buffer[] = [];
  const out = new GatheredOutput(outputTo(writes));
  out.gather(() => out.text("a"));
  out.text("b");
  out.bytes(Buffer.from("c"));
  assert.deepEqual(writes.map(String), ["a", "b", "c"]);
});

test("each format prints 10,000 keys or events in few writes of a bounded size", () => {
  const kv = mvccpb.newKeyValue({ key: Buffer.from("key"), value: Buffer.from("value") });
  const kvs = Array.from({ length: 10_000 }, () => kv);
  for (const Format of [SimplePrinter, FieldsPrinter, JsonPrinter]) {
    const writes: Buffer[] = [];
    const printer = new Format(outputTo(writes), false);
    printer.get(rpcpb.newRangeResponse({ kvs }), false);
    printer.del(rpcpb.newDeleteRangeResponse({ prevKvs: kvs }));
    printer.watch(rpcpb.newWatchResponse({ events: kvs.map((kv) => mvccpb.newEvent({ kv })) }));
    assert.equal(Buffer.concat(writes).toString().split("value").length - 1, 30_000);
    assert.ok(writes.length < 100, `${printer.kind}: ${writes.length} writes`);
    assert.ok(Math.max(...writes.map(({ length }) => length)) < 70_000, printer.kind);
  }
});
