import assert from "node:assert/strict";
import { test } from "node:test";
import { Cursor, varintSize, varints } from "../../src/lib/bytes/varint.ts";

test("a varint has protobuf's bytes, also above 32 and 53 bits", () => {
  const cases: [number, string][] = [
    [0, "00"],
    [127, "7f"],
    [128, "8001"],
    [16_383, "ff7f"],
    [2 ** 32 + 1, "8180808010"],
    [Number.MAX_SAFE_INTEGER, "ffffffffffffff0f"],
    [2 ** 63 + 2 ** 11, "80908080808080808001"],
  ];
  for (const [number, hex] of cases) {
    assert.equal(varints(number).toString("hex"), hex);
    assert.equal(varintSize(number), hex.length / 2);
    assert.equal(new Cursor(Buffer.from(hex, "hex")).number(), number);
  }
});

test("a varint that is cut short leaves the cursor beyond the end", () => {
  const cursor = new Cursor(Buffer.from([0x81]));
  assert.deepEqual([cursor.number(), cursor.at], [1, 2]);
});
