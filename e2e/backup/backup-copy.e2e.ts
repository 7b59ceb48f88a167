// Tests an encrypted schedule with a second storage and a check of its stored backups.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { NotYet } from "../../rigs/until.ts";
import { conditionOf, type EtcdBackupSchedule } from "../../src/operator/types/index.ts";
import {
  Backups,
  execute,
  kubectlQuoin,
  on,
  TestCluster,
  TestS3,
  useNamespace,
} from "../rig/index.ts";
import { untilLasting } from "../rig/until-lasting.ts";

const namespace = useNamespace("backup-copy", prepare);
const cluster = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, "orders");
let s3: TestS3;

async function prepare(): Promise<void> {
  s3 = await TestS3.start(["first", "second"]);
  await s3.putSecret(namespace);
  await cluster.apply({ replicas: 1, storage: { size: "1Gi" } });
  await cluster.settled(1);
}
after(() => s3?.stop());

const scheduleWith = (
  type: "Copied" | "BackupsIntact",
  reason: string,
): Promise<EtcdBackupSchedule> =>
  untilLasting(
    `condition ${type} to have reason ${reason}`,
    async () => {
      const schedule = await backups.schedule("sealed");
      const found = conditionOf(schedule, type);
      if (found?.reason === reason) return schedule;
      throw new NotYet(`${found?.reason}: ${found?.message}`);
    },
    150,
  );

test(
  "an encrypted backup is drilled, copied after a failure, and found damaged",
  on(cluster, async () => {
    const recipients = [await identityToRecipient(await generateX25519Identity())];
    const never = "0 3 29 2 *";
    const copyTo = (bucket: string) =>
      backups.makeSchedule("sealed", {
        schedule: never,
        immediate: true,
        destination: s3.destination("first"),
        verify: "Restore",
        encryption: { recipients },
        reverify: { schedule: never },
        copy: { destination: s3.destination(bucket) },
      });
    await copyTo("missing");
    const { status } = await backups.succeeded("sealed-immediate");
    assert.partialDeepStrictEqual(status, {
      artifact: { recipients },
      verified: { kind: "Restore", decryption: "FileKey" },
    });
    const key = status?.artifact?.uri.replace("s3://first/", "") ?? "";
    const bytes = readFileSync(s3.server.fileOf("first", key));
    assert.match(bytes.toString("latin1"), /^age-encryption.org\/v1\n/);

    const failed = await scheduleWith("Copied", "CopyFailed");
    assert.match(failed.status?.copy?.message ?? "", /BucketMissing/);
    await backups.readiness("sealed", "True UpToDate");
    await copyTo("second");
    await scheduleWith("Copied", "CopyComplete");
    assert.deepEqual(readFileSync(s3.server.fileOf("second", key)), bytes);

    await s3.put("first", key, Buffer.from(bytes).fill(0, bytes.length - 16));
    await backups.kubectl("create", "job", "check", "--from=cronjob/sealed-verify");
    const damaged = await scheduleWith("BackupsIntact", "BackupDamaged");
    assert.deepEqual(damaged.status?.reverify?.damagedKeys, [key]);
    assert.equal(damaged.status?.lastVerifiedBackup, undefined);
    assert.equal((await backups.of("sealed")).length, 1);

    const plugin = [kubectlQuoin, "-n", namespace] as const;
    const listed = await execute([...plugin, "backup", "list", "orders"]);
    assert.match(listed, new RegExp(`Damaged.* ${key} +${recipients[0]}`));
  }),
);
