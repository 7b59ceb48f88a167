// Random stories of backups, damage, checks and retention, compared with a model of what is known.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { fc } from "../../rigs/fast-check.ts";
import { hasManifest, readCatalog } from "../../src/backup/catalog/catalog.ts";
import { Keyring } from "../../src/backup/encryption/keyring.ts";
import { isDamage } from "../../src/backup/errors.ts";
import type { RetentionRules } from "../../src/backup/options.ts";
import { prune } from "../../src/backup/retention/prune.ts";
import { verifyKey } from "../../src/backup/verify/command.ts";
import type { VerifyMethod } from "../../src/backup/verify/verify.ts";
import {
  jobOn,
  lineage,
  madeManifest,
  prefix,
  schedule,
  store,
  unverified,
} from "./made-manifest.ts";
import { MemoryDestination } from "./memory-destination.ts";

const hourMs = 3_600_000;
const sha256 = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();
const flipped = (bytes: Buffer, at: number): Buffer =>
  Buffer.from(bytes).fill(bytes.readUInt8(at) ^ 1, at, at + 1);

const identity = await generateX25519Identity();
const recipient = await identityToRecipient(identity);
const keyring = new Keyring({
  recipients: [recipient],
  identities: new Map([[recipient, identity]]),
});
const snapshot = Buffer.concat([Buffer.alloc(1024), sha256(Buffer.alloc(1024))]);
const sealed = Buffer.concat(
  await Array.fromAsync(keyring.encrypt(ReadableStream.from([snapshot]))),
);

interface Modelled {
  readonly key: string;
  /** What the manifest describes. */
  readonly bytes: Buffer;
  readonly opens: boolean;
  isChanged: boolean;
  known: "nothing" | "passed" | "changed" | "does not open";
}

const which = fc.nat(3);
const steps = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant("save"), opens: fc.boolean(), isVerified: fc.boolean() }),
    fc.record({ kind: fc.constant("change"), which }),
    {
      weight: 2,
      arbitrary: fc.record({ kind: fc.constant("check"), which, hasKey: fc.boolean() }),
    },
    fc.record({ kind: fc.constant("prune"), aheadHours: fc.constantFrom(0, -100, 10_000) }),
  ),
  { minLength: 20, maxLength: 40 },
);
const someRules = fc.record(
  { keepLast: fc.nat(3), keepDaily: fc.nat(2), maxAgeMs: fc.constant(12 * hourMs) },
  { requiredKeys: [] },
);

function save(destination: MemoryDestination, opens: boolean, isVerified: boolean): Modelled {
  const bytes = opens ? sealed : flipped(sealed, 400);
  const manifest = madeManifest(destination.nowMs, {
    sizeBytes: bytes.byteLength,
    sha256: sha256(bytes).toString("hex"),
    snapshotBytes: snapshot.byteLength,
    encryption: { recipients: [recipient] },
  });
  const known = opens && isVerified ? "passed" : "nothing";
  store(destination, known === "passed" ? manifest : unverified(manifest), bytes);
  return { key: manifest.key, bytes, opens, isChanged: false, known };
}

async function check(
  destination: MemoryDestination,
  backup: Modelled,
  hasKey: boolean,
): Promise<void> {
  if (backup.known !== "does not open") {
    backup.known = backup.isChanged
      ? "changed"
      : hasKey && !backup.opens
        ? "does not open"
        : "passed";
  }
  const job = jobOn(destination, hasKey ? keyring : undefined);
  const checking = verifyKey(backup.key, job, { kind: "Checksum" } as VerifyMethod);
  await (backup.known === "passed" ? checking : assert.rejects(checking, isDamage));
}

/** `backups` is newest first. */
function mustStay(backups: readonly Modelled[], { keepLast = 0 }: RetentionRules): Modelled[] {
  const intact = backups.filter(({ known }) => known === "nothing" || known === "passed");
  const passed = intact.filter(({ known }) => known === "passed");
  return [...passed.slice(0, 1), ...intact.slice(0, Math.max(1, keepLast))];
}

test("damage stays known until a check disproves it, and pushes no intact backup out", async () => {
  const story = fc.property(steps, someRules, async (all, rules) => {
    const destination = new MemoryDestination();
    destination.nowMs = Date.parse("2026-05-01T00:00:00Z");
    let backups: Modelled[] = [];
    for (const step of all) {
      destination.nowMs += 2 * hourMs;
      if (step.kind === "save") backups.unshift(save(destination, step.opens, step.isVerified));
      else if (step.kind === "prune") {
        const nowMs = destination.nowMs + step.aheadHours * hourMs;
        await prune(destination, { prefix, lineage, schedule }, rules, nowMs);
        for (const { key } of mustStay(backups, rules)) assert(destination.objects.has(key), key);
        backups = backups.filter(({ key }) => destination.objects.has(key));
        const { keepLast = 0, keepDaily, maxAgeMs } = rules;
        if (keepLast > 0 && !keepDaily && !maxAgeMs) assert(backups.length <= 2 * keepLast + 1);
      } else {
        const backup = backups[step.which % backups.length];
        if (backup === undefined) continue;
        if (step.kind === "check") await check(destination, backup, step.hasKey);
        else {
          backup.isChanged = !backup.isChanged;
          destination.plant(
            backup.key,
            backup.isChanged ? flipped(backup.bytes, 500) : backup.bytes,
          );
        }
      }
    }
    const stored = (await readCatalog(destination, prefix)).filter(hasManifest).reverse();
    assert.deepEqual(
      stored.map(({ manifest }) => manifest.verified !== undefined),
      backups.map(({ known }) => known === "passed"),
    );
  });
  await fc.assert(story, { numRuns: 100 });
});
