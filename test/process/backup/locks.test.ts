// Jobs with a lock period, against a bucket on loopback that denies one permission.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { createMembers, quoin } from "../../../rigs/members/member.ts";
import { startJobWith, tempDir } from "./backup-rig.ts";

const until = "x-amz-object-lock-retain-until-date";
const env = {
  AWS_ACCESS_KEY_ID: "id",
  AWS_SECRET_ACCESS_KEY: "secret",
  AWS_EC2_METADATA_DISABLED: "true",
};

test("a save that may not read its lock leaves no locked snapshot", async () => {
  await using dir = await tempDir();
  await using member = (await createMembers(quoin, dir.path, 1))[0]!;
  member.start();
  await member.ready();
  let denied = "";
  const objects = new Map<string, { body: Buffer; lock: unknown }>();
  await using bucket = createServer(async (request, response) => {
    const { method, headers } = request;
    const { pathname, searchParams } = new URL(request.url ?? "", "http://bucket");
    const body = await buffer(request);
    const refuse = (status: number, code: string) =>
      response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    if (method === "PUT") objects.set(pathname, { body, lock: headers[until] });
    const found = objects.get(pathname);
    if (method === "DELETE" && !found?.lock) objects.delete(pathname);
    if (method === "PUT" || method === "DELETE") return response.end();
    const needs = searchParams.has("retention") ? "GetObjectRetention" : "GetObject";
    if (searchParams.has("prefix") || denied === needs || (!found && denied === "ListBucket"))
      return refuse(403, "AccessDenied");
    if (found === undefined) return refuse(404, "NoSuchKey");
    if (found.lock && denied !== "GetObjectRetention") response.setHeader(until, `${found.lock}`);
    return response.end(found.body);
  });
  await once(bucket.listen(0, "127.0.0.1"), "listening");
  const outcomes = {
    GetObjectRetention: ["AccessDenied", "storing.json"],
    GetObject: ["AccessDenied", "storing.json"],
    ListBucket: ["Succeeded", "storing.json", "db.zst", "manifest.json"],
    nothing: ["Succeeded", "db.zst", "manifest.json"],
  };
  for (const [permission, expected] of Object.entries(outcomes)) {
    denied = permission;
    objects.clear();
    const { report } = await startJobWith(
      env,
      ...["save", "--cluster=ns/c", "--lineage=l", "--backup=ns/b", "--lock-period=1h"],
      ...[`--endpoints=${member.endpoint}`, "--s3-bucket=b"],
      `--s3-endpoint=http://127.0.0.1:${(bucket.address() as AddressInfo).port}`,
    ).ended;
    const left = [...objects.keys()].map((key) => key.split(".").slice(-2).join("."));
    assert.deepEqual([report?.reason ?? report?.outcome, ...left], expected, permission);
  }
});
