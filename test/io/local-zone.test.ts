import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { localZone } from "../../src/io/index.ts";
import { parseTime } from "../../src/lib/moment.ts";

const text = "2025-07-26 14:05";
const read = (env: NodeJS.ProcessEnv) => parseTime(text, localZone(env), "");

function assertAsDate(TZ: string): void {
  const env = { TZ, PATH: process.env["PATH"] };
  const seconds = Number(execFileSync("date", ["-d", text, "+%s"], { env }));
  const found = read({ TZ });
  assert.equal(typeof found === "string" ? found : found.ms, 1000 * seconds, TZ);
}

test("a fixed offset in TZ means what it does to date", () => {
  for (const TZ of ["", ":", "UTC", "UTC0", "GMT+3", "JST-9", "<+0330>-3:30"]) assertAsDate(TZ);
});

test("a zone's name or file means what it does to date", {
  skip: !existsSync("/usr/share/zoneinfo/Asia/Tokyo") && "needs tzdata",
}, () => {
  const files = [":/usr/share/zoneinfo/Asia/Tokyo", "/usr/share/zoneinfo/Europe/Berlin"];
  for (const TZ of ["Asia/Kolkata", ":Asia/Tokyo", "Etc/GMT+3", ...files]) assertAsDate(TZ);
});

test("a zone's name works without the zones' files", () => {
  assert.equal(localZone({ TZ: "Asia/Tokyo", TZDIR: "/missing" }), "Asia/Tokyo");
});

test("any other TZ refuses a local time, and only that", () => {
  for (const TZ of ["CET-1CEST,M3.5.0,M10.5.0/3", "IST", "+03:00", "Nowhere/X", "Asia", "X+99"]) {
    assert.match(String(read({ TZ })), /^has no time zone, and TZ=".*" names none/, TZ);
    assert.equal(typeof parseTime(`${text}Z`, localZone({ TZ }), ""), "object");
  }
});
