// An archiver beside log that another one has encrypted for another key.

import assert from "node:assert/strict";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import {
  endOfHistory,
  readArchive,
  readSealed,
  writeSegment,
} from "../../../src/backup/archive/index.ts";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { Archiver, startCluster } from "./archiver-rig.ts";

const newRecipient = async (): Promise<string> =>
  identityToRecipient(await generateX25519Identity());

test("a new archiver finds an old key's segment after its base, and no later one forgets it", async () => {
  await using cluster = await startCluster(1);
  const old = await newRecipient();
  const present = await newRecipient();
  const history = async () => (await readArchive(cluster.store)).histories[0]!;
  /** Runs an archiver until it has stored one more write. */
  const archive = async () => {
    await using archiver = new Archiver([...cluster.flags, `--encrypt-to=${present}`]);
    await archiver.complete();
    await cluster.client.kv.put("key", "value");
    return await archiver.complete();
  };
  const first = await archive();
  for (const recipient of [old, present]) {
    const keys = new Keyring({ recipients: [recipient], identities: new Map() });
    const after = (await endOfHistory(cluster.store, await history()))!;
    const end = { last: after.last, revision: after.revision, endMs: after.endMs + 1 };
    const segment = { after: end, batches: [], dueMs: end.endMs, compression: "none" } as const;
    await writeSegment({ ...cluster.store, keys }, await history(), segment);
  }
  const { last } = (await history()).runs[0]!;

  const second = await archive();
  assert.ok(second.firstRestorableTime! > first.firstRestorableTime!);
  assert.deepEqual(await readSealed(cluster.store, await history()), [
    { index: last, encryption: { recipients: [old] } },
  ]);
  assert.equal((await archive()).firstRestorableTime, second.firstRestorableTime);
  assert.equal((await history()).bases.length, 2, "a restart alone takes no base");
});
