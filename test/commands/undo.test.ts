import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fc } from "../../rigs/fast-check.ts";
import { changesBetween, kindOfChange } from "../../src/commands/look-back/changes.ts";
import { parseSource } from "../../src/commands/look-back/past/source.ts";
import type { KeyVersion } from "../../src/commands/look-back/past/types.ts";
import { bytesField, jsonLine, shownKey } from "../../src/commands/print/text.ts";
import { diffLines } from "../../src/commands/print/values.ts";
import { RevisionSet } from "../../src/commands/undo/revisions.ts";
import { isTerminating } from "../../src/commands/undo/terminating.ts";
import { textOfBytes } from "../../src/lib/bytes/byte-text.ts";
import { shellWord } from "../../src/lib/text/printable.ts";

async function* pagesOf(state: ReadonlyMap<number, number>, size: number) {
  const all = [...state]
    .sort(([a], [b]) => a - b)
    .map(([key, value]): object => ({ key: Buffer.of(key), value: Buffer.of(value), lease: 0n }));
  while (all.length > 0) yield all.splice(0, size) as KeyVersion[];
}

test("the merge finds every difference, wherever the pages end", async () => {
  const state = fc
    .array(fc.tuple(fc.nat(20), fc.nat(1)), { maxLength: 20 })
    .map((it) => new Map(it));
  const size = fc.integer({ min: 1, max: 5 });
  await fc.assert(
    fc.property(state, state, size, size, async (a, b, m, n) => {
      const found = await Array.fromAsync(changesBetween(pagesOf(a, m), pagesOf(b, n), () => 0));
      const wanted = Array.from({ length: 21 }, (_, key) => key)
        .filter((key) => a.get(key) !== b.get(key))
        .map((key) => [key, !a.has(key) ? "added" : b.has(key) ? "changed" : "deleted"]);
      assert.deepEqual(
        found.flat().map((it) => [it.key[0], kindOfChange(it)]),
        wanted,
      );
    }),
  );
});

const hostile = fc.oneof(
  fc.uint8Array({ minLength: 1 }).map((it) => Buffer.from(it)),
  fc
    .array(fc.constantFrom(..."a '\"\\$`!\n\r\t\u001b\u007f\u009b\u202e\u2028\u{e0001}é"), {
      minLength: 1,
    })
    .map((it) => Buffer.from(it.join(""))),
);

test("no key or value reaches the terminal raw, and JSON keeps its bytes", async () => {
  await fc.assert(
    fc.property(hostile, hostile, (a, b) => {
      const json = jsonLine(bytesField("key", a));
      for (const line of [shownKey(a), json, ...diffLines(a, b), shellWord(textOfBytes(a))]) {
        assert.doesNotMatch(line, /[\p{C}\p{Zl}\p{Zp}]/u);
      }
      const { key, keyBase64 } = JSON.parse(json);
      assert.deepEqual(key === undefined ? Buffer.from(keyBase64, "base64") : Buffer.from(key), a);
    }),
  );
});

test("a shell reads a quoted word as the same bytes", async () => {
  const words = (await fc.sample(hostile, { numRuns: 200 })).filter((it) => !it.includes(0));
  const script = `printf '%s\\0' ${words.map((it) => shellWord(textOfBytes(it))).join(" ")}`;
  const wanted = Buffer.concat(words.flatMap((it) => [it, Buffer.of(0)]));
  assert.deepEqual(execFileSync("bash", ["-c", script]), wanted);
});

test("the diff of large, unrelated values is cut", () => {
  const text = (word: string) =>
    Buffer.from(Array.from({ length: 50_000 }, (_, i) => word + i).join("\n"));
  assert.equal(diffLines(text("a"), text("b")).at(-1), "    | ... (98000 more lines)");
});

test("a difference at the end of a long line is shown", () => {
  const [a, b] = ["1", "2"].map((end) => Buffer.from("x".repeat(5000) + end));
  const start = `(4960 equal characters) ...${"x".repeat(40)}`;
  assert.deepEqual(diffLines(a, b), [`    | -${start}1`, `    | +${start}2`]);
});

test("a missing last newline is marked only if the other value has one", () => {
  const isMarked = (a: string, b: string) =>
    diffLines(Buffer.from(a), Buffer.from(b)).some((line) => line.includes("No newline"));
  assert.deepEqual([isMarked("a\nb", "a\nc"), isMarked("a\nb", "a\nb\n")], [false, true]);
});

test("only the deletionTimestamp of the object itself makes it Terminating", () => {
  const field = (number: number, ...parts: Buffer[]): Buffer => {
    const bytes = Buffer.concat(parts);
    return Buffer.concat([Buffer.of((number << 3) | 2, bytes.length), bytes]);
  };
  const stored = (...object: Buffer[]): Buffer =>
    Buffer.concat([
      Buffer.from("k8s\0"),
      field(1, field(2, Buffer.from("Pod"))),
      field(2, ...object),
    ]);
  const name = field(1, Buffer.from("a"));
  const generation = Buffer.of(56, 1);
  const time = Buffer.of(8, 1);
  const marked = stored(field(1, name, generation, field(8, time), field(9, time)));
  assert.ok(isTerminating(marked));
  for (const value of [
    stored(field(1, name, field(8, time)), field(2, field(9, time))),
    marked.subarray(0, -1),
    Buffer.from('{"metadata":{"deletionTimestamp":null},"spec":{"deletionTimestamp":"2026"}}'),
    Buffer.from('"deletionTimestamp" and no JSON'),
  ]) {
    assert.equal(isTerminating(value), false);
  }
});

test("an object that kube-apiserver has compressed is Terminating too", () => {
  // Written by deflateFrame and storedFrame of k8s.io/apiserver v0.38.0.
  const frame = (base64: string): Buffer => Buffer.from(base64, "base64");
  const marked = frame(
    "AGs4cwEq4L0BgxDswbEJgDAQBdBdfm0hKSxuDhf4mCsCngZyXcjuziH89ybCk5VJ2ET127O9z9nCRzI6DGUvB9aG0f2CgaSKiIj8HNYXAAD//w==",
  );
  const unmarked = frame(
    "AGs4cwGUDebIgxDswbENgDAMBMBdvqZAKSg8Bwu8gosUhoi4i7I7cyD93UR48mISNlFfZ7bnPlv4SEaHoezlwNowulcYSKqIiMjPYX0BAAD//w==",
  );
  const markedAndStored = frame(
    "AGs4cwAcBxX+eyJtZXRhZGF0YSI6eyJkZWxldGlvblRpbWVzdGFtcCI6IjIwMjYifX0=",
  );
  assert.ok(isTerminating(marked));
  assert.ok(isTerminating(markedAndStored));
  assert.equal(isTerminating(unmarked), false);
  assert.equal(isTerminating(marked.subarray(0, 20)), false);
});

test("a list of revisions must ascend", () => {
  const set = RevisionSet.parse("7,8,10-12");
  assert.equal(String(set), "7-8,10-12");
  assert.equal(String(RevisionSet.parse("7\r\n8, 10-12\r\n")), "7-8,10-12");
  assert.deepEqual(
    [6, 7, 8, 9, 10, 12, 13].filter((it) => set?.has(it)),
    [7, 8, 10, 12],
  );
  for (const text of ["", "0", "3,2", "5-4", "1-3,3", "1,,2", "1e3"])
    assert.equal(RevisionSet.parse(text), undefined);
});

test("a state that is none of the forms gets the matching advice", () => {
  const parse = (text: string) => () => parseSource("to", text, () => undefined);
  assert.throws(parse("0"), /not a revision/);
  assert.throws(parse("2026-02-30 10:00"), /is not a time/);
  assert.throws(parse("missing.db"), /there is no file "missing.db"/);
  assert.throws(parse(""), /set --to to a revision/);
});
