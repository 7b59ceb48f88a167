import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { bytesOfText, textOfBytes } from "../../src/lib/bytes/byte-text.ts";

test("bytesOfText() takes back any bytes that textOfBytes() was given", () => {
  const all = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  for (const bytes of [
    all,
    Buffer.concat([Buffer.from("é漢🙂\ufffd"), Buffer.from([0xf0, 0x9f, 0x99])]),
    Buffer.from([0xed, 0xb2, 0x80]),
    Buffer.alloc(0),
  ]) {
    assert.deepEqual(bytesOfText(textOfBytes(bytes)), bytes);
  }
});

test("textOfBytes() reads UTF-8 as it is, and marks other bytes as what no UTF-8 is", () => {
  assert.equal(textOfBytes(Buffer.from("plain é 🙂 \ufffd")), "plain é 🙂 \ufffd");
  assert.equal(textOfBytes(Buffer.from([0x6b, 0xff, 0xc3, 0xa9, 0xc3])), "k\udcffé\udcc3");
  assert.equal(textOfBytes(Buffer.from([0x6b, 0xff])).isWellFormed(), false);
});

test("every sequence of four bytes at the bounds of UTF-8 is read without loss", () => {
  const bounds = [...Buffer.from("417f808f909fa0b2bfc1c2dfe0edeff0f4f5", "hex")];
  const longer = (sequences: number[][]) => sequences.flatMap((s) => bounds.map((b) => [...s, b]));
  for (const sequence of longer(longer(longer(longer([[]]))))) {
    const bytes = Buffer.from(sequence);
    const text = textOfBytes(Buffer.of(0xff, ...sequence)).slice(1);
    assert.equal(text.isWellFormed(), isUtf8(bytes), bytes.toString("hex"));
    assert.ok(bytesOfText(text).equals(bytes), bytes.toString("hex"));
  }
});
