import assert from "node:assert/strict";
import { test } from "node:test";
import { isRelative, parseMoment } from "../../src/lib/text/moment.ts";

const nowMs = Date.parse("2026-12-27T12:00:00Z");

function read(text: string, zone = "Europe/Berlin"): string {
  const found = parseMoment(text, nowMs, zone);
  if ("problem" in found) return found.problem;
  assert.equal(Date.parse(found.text.split(" ")[0] ?? ""), found.ms);
  return found.text;
}

test("a moment is a duration, a local time or RFC 3339", () => {
  assert.match(read("1h30m"), /^2026-12-27T10:30:00Z \(1h30m ago .*clock/);
  assert.match(read("2d"), /^2026-12-25T12:00:00Z \(2d ago .*clock/);
  assert.match(read("1w ago"), /^2026-12-20T12:00:00Z \(1w ago .*clock/);
  assert.equal(
    read("2026-12-26 14:05"),
    "2026-12-26T13:05:00Z (2026-12-26 14:05 in the time zone Europe/Berlin)",
  );
  assert.match(read("2026-07-01T14:05:09"), /^2026-07-01T12:05:09Z /);
  assert.match(read("2026-12-26 14:05", "America/St_Johns"), /^2026-12-26T17:35:00Z /);
  assert.match(read("2026-12-26 14:05", "UTC"), /^2026-12-26T14:05:00Z /);
  assert.equal(read("2026-12-26T14:05:30.123999-05:00"), "2026-12-26T19:05:30.123Z");
  assert.equal(read("2026-12-26 14:05 UTC"), "2026-12-26T14:05:00Z");
});

test("each unambiguous form is read", () => {
  for (const text of [
    "2026-01-05 10:19:52.000000+00",
    "2026-01-05T19:19:52+0900",
    "2026-01-05 19:19:52 +09:00",
    "2026-01-05T06:49:52,000000000-03:30",
    " 2026-01-05t10:19:52z\n",
    "2026-01-05 10:19:52 +0000 UTC",
    "2026-01-05 19:19:52 +0900 JST",
    "2026-01-05 13:19:52 +0300 +03",
    "20260105T101952Z",
    "20260105T101952000Z",
    "Mon, 05 Jan 2026 11:19:52 +0100",
    "Mon, 5 Jan 2026 10:19:52 GMT",
    "Mon Jan  5 10:19:52 UTC 2026",
    "Mon Jan  5 10:19:52 AM UTC 2026",
    "Mon Jan  5 01:19:52 PM +03 2026",
    "Mon Jan  5 12:19:52 PM +02 2026",
    "Mon Jan  5 12:19:52 AM -10 2026",
    "Mon 2026-01-05 10:19:52 UTC",
    "Mon Jan 5 11:19:52 2026 +0100",
    "2026-01-05 9:19:52-01",
  ])
    assert.equal(read(text), "2026-01-05T10:19:52Z", text);
});

test("a local time that the clocks skip or repeat is refused", () => {
  assert.match(read("2026-03-29 02:30"), /not exist.* Europe\/Berlin/);
  assert.match(read("2026-03-29 03:00"), /^2026-03-29T01:00:00Z /);
  assert.match(read("2026-10-25 02:30"), /write 2026-10-25T00:30:00Z or 2026-10-25T01:30:00Z$/);
  assert.match(read("2026-10-25 03:00"), /^2026-10-25T02:00:00Z /);
});

test("the future and anything that is no time are refused", () => {
  assert.match(read("2026-12-27 13:01"), /future.* 2026-12-27T12:01:00Z/);
  for (const text of ["-10m", "0", "9999999999h"]) assert.match(read(text), /\bpast\b/);
  for (const text of [
    "",
    "10",
    "2y",
    "ago",
    "14:05",
    "2026-12-26",
    "2026-02-30 10:00",
    "2026-12-26 24:00",
    "2026-12-26 14:05 CST",
    "2026-12-26 14:05 UTC+3",
    "2026-12-26 02:05 PM",
    "Mon Jan  5 13:19:52 AM UTC 2026",
    "Mon 2026-01-05 10:19:52 CST",
    "01/02/2026 14:05",
    "Mon, 05 Foo 2026 11:19:52 +0100",
  ])
    assert.match(read(text), /is not a time/, text);
});

test("isRelative() knows every form of a duration ago, so that undo can pin it", () => {
  for (const text of ["40s", "2d", "1w12h", " 2d ago"]) assert.ok(isRelative(text), text);
  for (const text of ["2026-12-26T14:05:00Z", "57", "backup:newest"])
    assert.ok(!isRelative(text), text);
});
