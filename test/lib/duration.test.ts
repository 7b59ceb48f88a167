import assert from "node:assert/strict";
import { test } from "node:test";
import { inHours, parseDuration, parsePeriod } from "../../src/lib/text/duration.ts";

const hourMs = 3_600_000;

test("a period takes days and weeks, and a duration does not", () => {
  for (const [text, hours] of Object.entries({ "2d": 48, "1.5d": 36, "1w1d30m": 192.5 })) {
    assert.equal(parsePeriod(text), hours * hourMs, text);
    assert.equal(parseDuration(text), undefined, text);
  }
  for (const text of ["", "d", "2", "2 d", "2days", "1y", "2d3", "1.5.5d"])
    assert.equal(parsePeriod(text), undefined, text);
});

test("inHours changes only days and weeks", () => {
  assert.equal(inHours("7d"), "168h");
  assert.equal(inHours("0168h30m"), "0168h30m");
});
