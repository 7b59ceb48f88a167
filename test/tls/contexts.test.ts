import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  asPem,
  authority,
  leaf,
  revocationList,
  writePair,
  writeText,
} from "../../rigs/tls/certificates.ts";
import { TlsContexts } from "../../src/tls/index.ts";
import { silent } from "../server/rig.ts";
import { files, recordingLogger } from "./rig.ts";

test("expectName() has whoever is dialled show a certificate for that name", () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-contexts-"));
  try {
    const ca = authority("ca");
    const domain = leaf(ca, { hosts: ["cluster.test"] });
    const trustedCaFile = writeText(folder, "ca.crt", ca.cert);
    const pair = writePair(folder, "member", domain);
    const contexts = new TlsContexts({ files: files({ ...pair, trustedCaFile }), logger: silent });
    const shown = { raw: new X509Certificate(domain.cert).raw };
    const problemAt = (host: string): Error | undefined => {
      const { checkServerIdentity } = contexts.dialOptions(host);
      return checkServerIdentity?.(host, shown as never);
    };
    assert.equal(contexts.dialOptions("a.test").servername, "a.test");
    assert.match(`${problemAt("10.0.0.1")}`, /cannot validate certificate for 10\.0\.0\.1/);
    contexts.expectName("cluster.test");
    assert.equal(contexts.dialOptions("10.0.0.1").servername, "cluster.test");
    assert.equal(problemAt("10.0.0.1"), undefined);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

const rsaKey = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({
  type: "pkcs8",
  format: "pem",
});

test("TlsContexts refuses a key that is not the certificate's, of whatever type", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-contexts-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const ca = authority("ca");
  const { certFile, keyFile } = writePair(folder, "member", leaf(ca));
  const open = (keyText: string | Buffer, certText?: string): TlsContexts => {
    const given = { certFile, keyFile: writeText(folder, "other.key", keyText) };
    if (certText !== undefined) given.certFile = writeText(folder, "other.crt", certText);
    return new TlsContexts({ files: files(given), logger: silent });
  };
  assert.throws(() => open(rsaKey), {
    message: "tls: private key type does not match public key type",
  });
  const mismatch = { message: "tls: private key does not match public key" };
  assert.throws(() => open(leaf(ca).key), mismatch);
  // A chain in the wrong order: the first certificate counts.
  const [cert, key] = [certFile, keyFile].map((path) => readFileSync(path, "utf8")) as [
    string,
    string,
  ];
  assert.throws(() => open(key, ca.cert + cert), mismatch);
  assert.ok(open(key, cert + ca.cert).canServe);
  // As `openssl ecparam -genkey` writes it, and with the certificate in the same file.
  const sec1 = createPrivateKey(key).export({ type: "sec1", format: "pem" });
  const parameters =
    "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
  assert.ok(open(parameters + sec1).canServe);
  assert.ok(open(cert + key).canServe);
});

test("a renewal in two steps keeps the last pair that fits, and says so", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-contexts-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const ca = authority("ca");
  const pair = writePair(folder, "member", leaf(ca));
  const { logger, lines } = recordingLogger();
  const contexts = new TlsContexts({ files: files(pair), logger });
  const before = contexts.serverContext();
  writeFileSync(pair.keyFile, rsaKey);
  contexts.refresh();
  contexts.refresh();
  assert.equal(contexts.serverContext(), before);
  const warnings = lines.filter(({ level }) => level === "warn");
  assert.equal(warnings.length, 1);
  assert.match(`${warnings[0]?.fields["error"]}`, /key type does not match/);
  const renewed = leaf(ca);
  writeFileSync(pair.keyFile, renewed.key);
  contexts.refresh();
  assert.equal(contexts.serverContext(), before);
  writeFileSync(pair.certFile, renewed.cert);
  contexts.refresh();
  assert.notEqual(contexts.serverContext(), before);
});

test("TlsContexts reads PEM as editors on Windows save it", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-contexts-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const ca = authority("ca");
  const { cert, key } = leaf(ca);
  const forms: Record<string, (text: string) => Buffer> = {
    "UTF-8 with a mark": (text) => Buffer.from(`\ufeff${text}`),
    "UTF-16": (text) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le"),
    "CR alone": (text) => Buffer.from(text.replaceAll("\n", "\r")),
  };
  for (const [name, save] of Object.entries(forms)) {
    const contexts = new TlsContexts({
      files: files({
        certFile: writeText(folder, "a.crt", save(cert)),
        keyFile: writeText(folder, "a.key", save(key)),
        trustedCaFile: writeText(folder, "ca.crt", save(ca.cert)),
        crlFile: writeText(folder, "crl.pem", save(asPem(revocationList(ca, [])))),
      }),
      logger: silent,
    });
    assert.ok(contexts.canServe, name);
    assert.equal(contexts.refusal([new X509Certificate(cert)]), undefined, name);
  }
});
