// Whole Jobs, with one member, on MinIO, Ceph and the emulators of Google and Azure.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { DeleteObjectCommand, ListObjectVersionsCommand } from "@aws-sdk/client-s3";
import { createMembers, quoin } from "../../../rigs/members/member.ts";
import { lacksConda } from "../../../rigs/ready-made.ts";
import { startAzurite, startGcs } from "../../../rigs/storage/cloud-emulators.ts";
import { lacksApt } from "../../../rigs/storage/s3-programs.ts";
import { S3Server } from "../../../rigs/storage/s3-server.ts";
import type { ListedBackup } from "../../../src/backup/look-up/list-result.ts";
import type { JobReport, Manifest } from "../../../src/backup/types.ts";
import { Client } from "../../../src/client/index.ts";
import { startJobWith, tempDir } from "../../process/backup/backup-rig.ts";

const Bucket = "locked";
const owner = ["--cluster=shop/orders", "--schedule=shop/nightly", "--lineage=one"];
const stack = new AsyncDisposableStack();
let folder: string;
let endpoint: string;

before(async () => {
  folder = stack.use(await tempDir()).path;
  for (const member of await createMembers(quoin, join(folder, "members"), 1)) {
    stack.use(member).start();
    await member.ready();
    endpoint = member.endpoint;
  }
  using client = new Client({ endpoints: [endpoint], requestTimeoutMs: 60_000 });
  await client.kv.put("greeting", "hello");
  // A snapshot of over 8 MiB is uploaded in parts.
  for (let n = 0; n < 9; n++) await client.kv.put(`large${n}`, randomBytes(1 << 20));
});
after(() => stack.disposeAsync());

const argsOf = (flags: object, side = ""): string[] =>
  Object.entries(flags).map(([name, value]) => `--${side}${name}=${value}`);

let restores = 0;

/** The Jobs of one storage. Each must succeed. */
function jobsOn(flags: object, env: NodeJS.ProcessEnv) {
  const start = (...args: string[]) => startJobWith(env, ...args, ...argsOf(flags));
  const run = async (...args: string[]): Promise<JobReport> => {
    const { code, report, log } = await start(...args).ended;
    assert(code === 0 && report, `${report?.message}\n${log}`);
    return report;
  };
  return {
    run,
    async save(...args: string[]) {
      const from = [`--endpoints=${endpoint}`, "--backup=shop/b", `--scratch-dir=${folder}`];
      const { manifest, pruned } = await run("save", ...owner, ...from, ...args);
      return { ...(manifest as Manifest), pruned };
    },
    async list(): Promise<string[]> {
      const { child, ended } = start("list", "--output=json");
      let text = "";
      child.stdout?.on("data", (more: string) => {
        text += more;
      });
      const { code, log } = await ended;
      assert.equal(code, 0, log);
      const { backups } = JSON.parse(text) as { backups: ListedBackup[] };
      return backups.map((it) => `${it.key} ${it.state}${it.hidden ? " hidden" : ""}`).sort();
    },
    /** Resolves to the key of the backup that was restored. */
    async restore(source: string): Promise<string | undefined> {
      const peer = "http://127.0.0.1:2380";
      const { manifest } = await run(
        ...["restore", source, `--data-dir=${join(folder, `restored-${restores++}`)}`, "--name=m"],
        ...[
          `--initial-cluster=m=${peer}`,
          `--initial-advertise-peer-urls=${peer}`,
          "--initial-cluster-token=restored",
        ],
      );
      return manifest?.key;
    },
  };
}

const flagsOf = (server: S3Server, prefix: string) => ({
  "s3-endpoint": server.endpoint,
  "s3-bucket": Bucket,
  "s3-prefix": prefix,
});

for (const program of ["minio", "ceph"] as const) {
  describe(program, { skip: program === "ceph" ? lacksApt() : lacksConda() }, () => {
    let server: S3Server;
    before(async () => {
      server = await S3Server.start({ program });
      await server.createBucket(Bucket, { objectLock: true });
    });
    after(() => server?.[Symbol.asyncDispose]());
    const jobsIn = (prefix: string) => jobsOn(flagsOf(server, prefix), server.env);

    test(`${program}: retention keeps a locked backup, and a delete marker does not lose it`, async () => {
      const jobs = jobsIn("lock");
      const first = await jobs.save("--lock-period=1h", "--lock-mode=Compliance");
      const second = await jobs.save("--keep-last=1");
      assert(first.sizeBytes > 8 << 20);
      await jobs.run("verify", `--key=${first.key}`, "--verify=Restore", `--scratch-dir=${folder}`);
      assert.deepEqual([first.lock?.mode, second.pruned], ["Compliance", { deleted: 0, kept: 2 }]);
      for (const Key of await server.keys(Bucket, "lock/")) {
        await server.client.send(new DeleteObjectCommand({ Bucket, Key }));
      }
      assert.deepEqual(
        await jobs.list(),
        [first, second].map((it) => `${it.key} Verified hidden`).sort(),
      );
      assert.equal(await jobs.restore(`--key=${first.key}`), first.key);
      await assert.rejects(jobs.run("newest", "--cluster=shop/orders"), /keeps deleted objects/);
    });

    test(`${program}: retention goes past a held backup, and an undeleted one stays`, async () => {
      const jobs = jobsIn("hold");
      const held = await jobs.save();
      const deleted = await jobs.save();
      await server.hold(Bucket, `hold/${held.key}`, true);
      const { pruned } = await jobs.save("--keep-last=1");
      assert.deepEqual([pruned?.deleted, pruned?.kept], [1, 2]);
      assert.match(pruned?.problem ?? "", /under a legal hold/);

      const versions = new ListObjectVersionsCommand({ Bucket, Prefix: `hold/${deleted.key}` });
      for (const { Key, VersionId } of (await server.client.send(versions)).DeleteMarkers ?? []) {
        await server.client.send(new DeleteObjectCommand({ Bucket, Key, VersionId }));
      }
      assert.deepEqual((await jobs.save("--keep-last=100")).pruned, { deleted: 0, kept: 4 });
      assert.deepEqual(
        (await jobs.list()).map((it) => it.replace(/^\S+ /, "")),
        Array(4).fill("Verified"),
      );
    });

    test(`${program}: a copy goes to a server with other keys, and is locked there`, async () => {
      await using other = await S3Server.start({ program, secretAccessKey: "another-secret" });
      await other.createBucket(Bucket, { objectLock: true });
      const { key } = await jobsIn("copy").save();
      const prefixed = (side: string, { env }: S3Server) =>
        Object.entries(env).map(([name, value]) => [side + name, value]);
      const env = Object.fromEntries([...prefixed("FROM_", server), ...prefixed("TO_", other)]);
      const to = [...argsOf(flagsOf(other, "second"), "to-"), "--lock-period=1h"];
      const { copied } = await jobsOn(flagsOf(server, "copy"), env).run("copy", ...owner, ...to);
      assert.deepEqual(copied, { count: 1, present: 0 });
      const second = jobsOn(flagsOf(other, "second"), other.env);
      await assert.rejects(second.run("delete", `--key=${key}`, "--lineage=one"), /locked until/);
      assert.equal(await second.restore("--cluster=shop/orders"), key);
    });
  });
}

for (const [kind, start] of Object.entries({ gcs: startGcs, azure: startAzurite })) {
  test(`${kind}: a backup is saved, pruned, listed and restored`, async () => {
    await using emulator = await start();
    const jobs = jobsOn({ ...emulator.flags, [`${kind}-prefix`]: "prod" }, emulator.env);
    await jobs.save();
    const { key, pruned } = await jobs.save("--keep-last=1");
    assert.deepEqual(pruned, { deleted: 1, kept: 1 });
    assert.deepEqual(await jobs.list(), [`${key} Verified`]);
    assert.equal(await jobs.restore("--cluster=shop/orders"), key);
  });
}
