import assert from "node:assert/strict";
import crypto from "node:crypto";
import { test } from "node:test";
import { certificatesIn, checkKeyPair, readPem, secretText } from "../../src/lib/secrets/pem.ts";

test("a Secret's PEM may be UTF-16, and nothing else in it is changed", () => {
  const read = (field: string, text: string, encoding: BufferEncoding): string =>
    secretText({ [field]: Buffer.from(text, encoding).toString("base64") }, field);
  assert.equal(read("ca.crt", "\ufeff-----BEGIN\r\n", "utf16le"), "-----BEGIN\n");
  assert.equal(read("ca.crt", "-----BEGIN\r\n", "utf8"), "-----BEGIN\r\n");
  assert.equal(read("password", "a\0b ", "utf8"), "a\0b ");
  assert.equal(secretText(undefined, "tls.key"), "");
});

const certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";

test("a certificate that Windows PowerShell has appended to a bundle in UTF-8 is found", () => {
  const appended = Buffer.from(`${certificate}\n`.replaceAll("\n", "\r\n"), "utf16le");
  const bundle = Buffer.concat([Buffer.from(`${certificate}\n`), appended]);
  assert.deepEqual(certificatesIn(readPem(bundle)), [certificate, certificate]);
});

test("a key with a passphrase is named as such", () => {
  const { privateKey } = crypto.generateKeyPairSync("ec", { namedCurve: "P-256" });
  for (const type of ["pkcs8", "sec1"] as const) {
    const key = privateKey.export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "a" });
    assert.throws(
      () => checkKeyPair(Buffer.from(certificate), Buffer.from(key), crypto),
      /tls: failed to parse private key: .*passphrase/,
    );
  }
});
