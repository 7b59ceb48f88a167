// The S3 destination against MinIO, SeaweedFS and Ceph, in a plain bucket and in one with Object Lock.

import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import {
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  PutObjectLockConfigurationCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { lacksConda } from "../../../rigs/ready-made.ts";
import { lacksApt, minioKmsKey } from "../../../rigs/storage/s3-programs.ts";
import { S3Server } from "../../../rigs/storage/s3-server.ts";
import { claimEpoch } from "../../../src/backup/epochs/claim.ts";
import { addressMistakes } from "./address-mistakes.ts";
import {
  destinationContract,
  failsAs,
  get,
  listed,
  lockForAnHour,
  openByFlags,
  put,
} from "./contract.ts";

for (const program of ["minio", "seaweedfs", "ceph"] as const) {
  const skip = program === "ceph" ? lacksApt() : lacksConda();
  describe(program, () => {
    let server: S3Server;
    before(async () => {
      if (skip) return;
      server = await S3Server.start({ program });
      await server.createBucket("backups");
      await server.createBucket("locked", { objectLock: true });
    });
    after(() => server?.[Symbol.asyncDispose]());

    const open = (bucket: string, prefix: string, signal?: AbortSignal, more = {}) => {
      const flags = { "s3-endpoint": server.endpoint, "s3-bucket": bucket, "s3-prefix": prefix };
      return openByFlags({ ...flags, ...more }, server.env, signal);
    };
    const openFor = async (t: TestContext, prefix: string, more = {}) => {
      const destination = await open("backups", prefix, undefined, more);
      t.after(() => destination.close());
      return destination;
    };

    destinationContract(program, { skip, open: (...at) => open("backups", ...at) });
    destinationContract(`${program} with Object Lock`, {
      skip,
      open: (...at) => open("locked", ...at),
      versions: true,
      locks: true,
      hold: (folder, key, isHeld) => server.hold("locked", `${folder}/${key}`, isHeld),
    });
    addressMistakes(program, () => server, { hosts: true, skip });

    for (const bucket of ["backups", "locked"]) {
      test(`${program}: races of two claims in ${bucket} have one winner`, { skip }, async () => {
        for (let race = 0; race < 25; race++) {
          const claim = async (side: string, otherSide: string): Promise<boolean> => {
            const destination = await open(bucket, `race-${race}`);
            const request = { id: `${side}-${race}`, bump: 0, mayFollow: () => false };
            const claiming = claimEpoch({ destination, side, otherSide }, request, Date.now);
            return (await claiming.finally(() => destination.close())).hasEpoch;
          };
          const won = await Promise.all([claim("shop/a", "dr/a"), claim("dr/a", "shop/a")]);
          assert.deepEqual(won.sort(), [false, true], `race ${race}`);
        }
      });
    }

    if (program === "minio") {
      test("minio: all objects get the KMS key, and snapshots the class", { skip }, async (t) => {
        const settings = { "s3-kms-key-id": minioKmsKey, "s3-storage-class": "REDUCED_REDUNDANCY" };
        const destination = await openFor(t, "kms", settings);
        await put(destination, "large", Buffer.alloc(9 << 20));
        await put(destination, "little", Buffer.from("x"));
        await destination.writeSmall("record", Buffer.from("x"));
        for (const key of ["large", "little", "record"]) {
          const head = new HeadObjectCommand({ Bucket: "backups", Key: `kms/${key}` });
          const { SSEKMSKeyId, StorageClass } = await server.client.send(head);
          assert.equal(SSEKMSKeyId, `arn:aws:kms:${minioKmsKey}`);
          assert.equal(StorageClass, key === "record" ? undefined : "REDUCED_REDUNDANCY");
        }
        assert.equal((await get(destination, "large")).length, 9 << 20);
        const sizes = await Array.fromAsync(destination.list(""), (it) => it.sizeBytes);
        assert.deepEqual(sizes, [9 << 20, 1, 1]);
      });

      test("minio: an unknown KMS key or class stores nothing", { skip }, async (t) => {
        for (const [more, advice] of [
          [{ "s3-kms-key-id": "unknown" }, /KMS/],
          [{ "s3-storage-class": "UNKNOWN" }, /storageClass/],
        ] as const) {
          const destination = await openFor(t, "unknown", more);
          await assert.rejects(
            put(destination, "k", Buffer.from("x")),
            failsAs("InvalidConfig", advice),
          );
          assert.deepEqual(await listed(destination, ""), []);
        }
      });
    } else if (program === "seaweedfs") {
      test("seaweedfs: an upload without a time is swept by its key's", { skip }, async (t) => {
        const keys = ["20200101", "29990101"].map((day) => `a/b/${day}T000000Z-00000000.db`);
        for (const Key of keys) {
          await server.client.send(new CreateMultipartUploadCommand({ Bucket: "backups", Key }));
        }
        assert.equal(await (await openFor(t, "")).sweep("a/b/", 3_600_000), 1);
        const left = (await server.uploads("backups")).filter((key) => keys.includes(key));
        assert.deepEqual(left, keys.slice(1));
      });
    } else {
      test("ceph: a default retention does not replace an upload's lock", { skip }, async (t) => {
        await server.createBucket("retained", { objectLock: true });
        await server.client.send(
          new PutObjectLockConfigurationCommand({
            Bucket: "retained",
            ObjectLockConfiguration: {
              ObjectLockEnabled: "Enabled",
              Rule: { DefaultRetention: { Mode: "GOVERNANCE", Days: 1 } },
            },
          }),
        );
        const destination = await open("retained", "locks");
        t.after(() => destination.close());
        const large = Buffer.alloc(9 << 20);
        const until = new Date(Math.ceil(Date.now() / 1000 + 30 * 86_400) * 1000).toISOString();
        await put(destination, "longer", large, { mode: "Governance", until });
        const head = new HeadObjectCommand({ Bucket: "retained", Key: "locks/longer" });
        const { ObjectLockRetainUntilDate } = await server.client.send(head);
        assert.equal(ObjectLockRetainUntilDate?.toISOString(), until);
        await assert.rejects(
          put(destination, "stronger", large, { mode: "Compliance", until }),
          failsAs("InvalidConfig", /as GOVERNANCE .* default retention/),
        );
        assert.deepEqual(await listed(destination, ""), ["longer"]);
      });

      test("ceph: a refusal without a reason names the settings to check", { skip }, async (t) => {
        for (const [more, lock, advice] of [
          [{}, lockForAnHour(), /Object Lock/],
          [{ "s3-kms-key-id": "unknown" }, undefined, /kmsKeyID/],
          [{ "s3-storage-class": "UNKNOWN" }, undefined, /storageClass/],
        ] as const) {
          const destination = await openFor(t, "refused", more);
          await assert.rejects(
            put(destination, "k", Buffer.from("x"), lock),
            failsAs("InvalidConfig", advice),
          );
          assert.deepEqual(await listed(destination, ""), []);
        }
      });
    }

    test(`${program}: listings of objects and versions go on over pages`, { skip }, async (t) => {
      const destination = await open("locked", "pages");
      t.after(() => destination.close());
      // At the end of a page of versions, SeaweedFS skips a key with which the one before it begins.
      const deleted = [program === "seaweedfs" ? "a/0" : "a/1", "a/1.json", "a/3", "b/5"];
      const kept = ["a/2", "a/2.json", "a/4", "b/6"];
      for (const words of ["old", "newest"]) {
        for (const key of [...deleted, ...kept]) {
          await put(destination, key, Buffer.from(words));
          if (words === "old" || deleted.includes(key)) await destination.delete(key);
        }
      }
      const { send } = S3Client.prototype;
      let MaxKeys = 0;
      const sent = t.mock.method(
        S3Client.prototype,
        "send",
        function (this: S3Client, ...args: Parameters<typeof send>) {
          Object.assign(args[0].input, { MaxKeys });
          return send.apply(this, args);
        },
      );
      for (MaxKeys of [1, 2, 3]) {
        assert.deepEqual(await listed(destination, ""), kept);
        assert.deepEqual(await destination.folders(""), ["a/", "b/"]);
        const shallow = (prefix: string): Promise<string[]> =>
          Array.fromAsync(destination.list(prefix, { isShallow: true }), (it) => it.key);
        assert.deepEqual(await shallow(""), []);
        assert.deepEqual(await shallow("a/"), await listed(destination, "a/"));
        const hidden = await Array.fromAsync(destination.listHidden(""), (it) => [
          it.key,
          it.sizeBytes,
        ]);
        assert.deepEqual(
          hidden,
          deleted.map((key) => [key, 6]),
        );
      }
      assert(sent.mock.callCount() > 30);
    });
  });
}
