// Tests which backup decides whether a name may get plain text.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readCatalog } from "../../../src/backup/catalog/catalog.ts";
import { newestIfEncrypted, newestKeyIfEncrypted } from "../../../src/backup/catalog/plain-text.ts";
import { BackupError } from "../../../src/backup/errors.ts";
import { madeManifest, prefix, storeSound } from "../made-manifest.ts";
import { MemoryDestination } from "../memory-destination.ts";

const encryptedKey = (time: string): string => `${madeManifest(time).key}.age`;

test("the newest backup decides by its sequence, whatever its Job's clock said", async () => {
  const storage = new MemoryDestination();
  const newest = async () => newestIfEncrypted(await readCatalog(storage, prefix));
  storeSound(storage, "2030-01-01T00:00:00Z", { origin: { sequence: 1 } });
  assert.equal(await newest(), undefined);
  const time = "2026-01-01T00:00:00Z";
  const key = encryptedKey(time);
  storeSound(storage, time, {
    key,
    origin: { sequence: 2 },
    encryption: { recipients: ["age1a"] },
  });
  assert.equal(await newest(), key);
  storeSound(storage, "2025-01-01T00:00:00Z", { origin: { sequence: 3 } });
  assert.equal(await newest(), undefined);
});

test("without a manifest the key decides, and a refused listing stops nothing", async (t) => {
  const storage = new MemoryDestination();
  storeSound(storage, "2026-01-01T00:00:00Z");
  const key = encryptedKey("2026-01-02T00:00:00Z");
  storage.plant(key, new Uint8Array(3));
  assert.equal(newestIfEncrypted(await readCatalog(storage, prefix)), key);
  assert.equal(await newestKeyIfEncrypted(storage, prefix), key);
  t.mock.method(storage, "list", () => {
    throw new BackupError("AccessDenied", "no listing");
  });
  assert.equal(await newestKeyIfEncrypted(storage, prefix), undefined);
});
