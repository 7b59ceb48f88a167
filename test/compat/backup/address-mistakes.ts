// Addresses through which an S3 server stores objects, but cannot list them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { s3Domain } from "../../../rigs/storage/s3-programs.ts";
import type { S3Server } from "../../../rigs/storage/s3-server.ts";
import { failsAs, get, listed, openByFlags, put } from "./contract.ts";

/** The server has the bucket "backups". With `hosts`, it also takes a bucket from the host's name. */
export function addressMistakes(
  name: string,
  started: () => S3Server,
  { hosts = false, skip = false as string | false } = {},
): void {
  test(`${name}: a bucket in the endpoint is named, and its objects stay readable`, {
    skip,
  }, async (t) => {
    const server = started();
    const open = async (endpoint: string, bucket: string, prefix: string, pathStyle = true) => {
      const flags = { "s3-endpoint": endpoint, "s3-bucket": bucket, "s3-prefix": prefix };
      // As its own proxy, the server gets requests for hosts that have no address.
      const env = { ...server.env, HTTP_PROXY: server.endpoint, NO_PROXY: "127.0.0.1" };
      const destination = await openByFlags(
        { ...flags, "s3-force-path-style": `${pathStyle}` },
        env,
      );
      t.after(() => destination.close());
      return destination;
    };
    const domain = server.endpoint.replace("127.0.0.1", s3Domain);
    const mistakes = [
      [`${server.endpoint}/backups`, "backups", true],
      [`${server.endpoint}/backups/`, "backups", true],
      [`${server.endpoint}/backups`, "folder", true],
      [domain.replace("//", "//backups."), "backups", true],
      [`${domain}/backups`, "backups", false],
    ] as const;
    for (const [n, [endpoint, bucket, pathStyle]] of mistakes.entries()) {
      if (endpoint.includes(s3Domain) && !hosts) continue;
      const wrong = await open(endpoint, bucket, `mistake${n}`, pathStyle);
      const folder = `${bucket}/mistake${n}`;
      const isNamed = failsAs(
        "InvalidConfig",
        new RegExp(`without a bucket's name.* to ${folder} `),
      );
      await assert.rejects(listed(wrong, "a/"), isNamed);
      await put(wrong, "a/k", Buffer.from("kept"));
      await assert.rejects(listed(wrong, "a/"), isNamed);
      await assert.rejects(Array.fromAsync(wrong.listHidden("a/")), isNamed);
      await assert.rejects(wrong.folders("a/"), isNamed);
      assert.equal(String(await get(wrong, "a/k")), "kept");
      assert.deepEqual(await listed(await open(server.endpoint, "backups", folder), "a/"), ["a/k"]);
    }
    if (hosts) assert.deepEqual(await listed(await open(domain, "backups", "none", false), ""), []);
    const withFolder = await open(server.endpoint, "backups/folder", "");
    await assert.rejects(listed(withFolder, ""), { code: "InvalidConfig" });
    const missing = await open(server.endpoint, "missing", "");
    await assert.rejects(listed(missing, ""), { code: "BucketMissing" });
    await assert.rejects(missing.folders(""), { code: "BucketMissing" });
  });
}
