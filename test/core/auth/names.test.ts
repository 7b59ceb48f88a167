import assert from "node:assert/strict";
import { test } from "node:test";
import { hasEscapedByte, meantName, shownName, sortedNames } from "../../../src/core/auth/index.ts";
import { bytesOfText, textOfBytes } from "../../../src/lib/bytes/byte-text.ts";

const pieces = ["a", "\\", "\\xfc", "\xfc", "\x80", "\xc3\xbc", "\xef\xbf\xbd", "\xf0\x9f\x92\x80"];
const longer = (names: string[]) => names.flatMap((name) => pieces.map((piece) => name + piece));
const allBytes = [...pieces, ...longer(longer(pieces))].map((name) => Buffer.from(name, "latin1"));
const all = allBytes.map(textOfBytes);

test("names are sorted by their bytes", () => {
  assert.deepEqual(sortedNames(all).map(bytesOfText), allBytes.toSorted(Buffer.compare));
});

test("a name in UTF-8 is shown as it is, and means itself", () => {
  for (const name of all.filter((it) => it.isWellFormed())) {
    assert.equal(shownName(name), name);
    assert.equal(meantName(name, all), name);
  }
});

test("any other name is shown in UTF-8, and is found by that form", () => {
  const others = all.filter((name) => !name.isWellFormed());
  for (const name of others) {
    const shown = shownName(name);
    assert.ok(shown.isWellFormed() && hasEscapedByte(shown), shown);
    assert.equal(meantName(shown, others), name);
  }
  assert.equal(shownName("dom\\m\udcfcller"), "dom\\x5cm\\xfcller");
});
