import assert from "node:assert/strict";
import { test } from "node:test";
import { recording } from "../recording.ts";

test("a recording escapes markup, and wraps a long line without losing text", () => {
  const svg = recording([{ text: `<a> &\x07\n${"x".repeat(114)}`, atMs: 0 }]);
  assert.deepEqual(svg.match(/[^>]+(?=<\/text>)/g), [
    "&#60;a&#62; &#38; ",
    "x".repeat(108),
    "        xxxxxx",
  ]);
});

test("a recording breaks no word or number", () => {
  const url = "https://127.0.0.1:17812,";
  const svg = recording([{ text: `    $ quoin ${url.repeat(5)} end`, atMs: 0 }]);
  const rows = svg.match(/[^>]+(?=<\/text>)/g)?.map((it) => it.trim());
  assert.deepEqual(rows, ["$ quoin", url.repeat(4), `${url} end`]);
});

test("a recording keeps a short wait, and cuts a long one", () => {
  const svg = recording([9000, 9500, 99_000].map((atMs) => ({ text: "a", atMs })));
  assert.match(svg, /animation:cover 8000ms/);
  assert.match(svg, /cover{0.00%{[^}]+\(18px\)}6.25%{[^}]+\(36px\)}25.00%{[^}]+\(54px\)}}/);
});
