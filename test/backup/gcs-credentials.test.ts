import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { Agent } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { JWT } from "google-auth-library";
import { googleClient } from "../../src/backup/storage/gcs/credentials.ts";
import type { Variables } from "../../src/backup/storage/kind.ts";

const clientOf = (env: Variables) =>
  googleClient({ kind: "gcs", bucket: "b" }, env, () => new Agent());

test("Google's key is read as PowerShell saves it, and a bad one is named by its variable", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-gcs-"));
  const key = { type: "service_account", client_email: "a@example.test", private_key: "fake" };
  const text = `\ufeff${JSON.stringify(key)}\r\n`;
  const file = join(folder.path, "key.json");
  const assertRead = (env: Variables): void => {
    const client = clientOf(env);
    assert.equal(client instanceof JWT && client.email, key.client_email);
  };
  assertRead({ GOOGLE_CREDENTIALS: text });
  for (const saved of [text, text.slice(1)]) {
    for (const bytes of [Buffer.from(saved, "utf16le"), Buffer.from(saved, "utf16le").swap16()]) {
      writeFileSync(file, bytes);
      assertRead({ GOOGLE_APPLICATION_CREDENTIALS: file });
    }
  }
  assert.throws(() => clientOf({ GOOGLE_CREDENTIALS: "{" }), /in GOOGLE_CREDENTIALS must be/);
});
