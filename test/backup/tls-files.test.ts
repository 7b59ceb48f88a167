import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readTlsFiles } from "../../src/backup/cluster/choose-member.ts";

const block = (label: string): string => `-----BEGIN ${label}-----\nAAAA\n-----END ${label}-----\n`;

test("a TLS file of the wrong kind is refused with its flag", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-tls-"));
  const fileOf = (name: string, content: string | Uint8Array): string => {
    writeFileSync(join(folder.path, name), content);
    return join(folder.path, name);
  };
  const certFile = fileOf("cert", block("CERTIFICATE"));
  const keyFile = fileOf("key", block("EC PRIVATE KEY"));
  const locked = fileOf("locked", block("ENCRYPTED PRIVATE KEY"));
  for (const [files, message] of [
    [{ caFile: fileOf("der", Buffer.of(0x30, 0x82, 1)) }, /^--cacert=\S+ holds no certificate/],
    [{ certFile: keyFile, keyFile: certFile }, /^--cert=\S+ holds no certificate/],
    [{ certFile, keyFile: certFile }, /^--key=\S+ holds no private key/],
    [{ certFile, keyFile: locked }, /^--key=\S+ .*passphrase/],
  ] as const) {
    assert.throws(() => readTlsFiles(files), { code: "InvalidConfig", message });
  }
  assert.equal(String(readTlsFiles({ certFile, keyFile }).key), block("EC PRIVATE KEY"));
});
