import assert from "node:assert/strict";
import crypto from "node:crypto";
import { test } from "node:test";
import { certificatesIn, normalizePem, pemBlocks, secretText } from "../../src/lib/secrets/pem.ts";
import { loadKeyPair } from "../../src/trust/index.ts";

test("a Secret's PEM may be UTF-16, and nothing else in it is changed", () => {
  const read = (field: string, text: string, encoding: BufferEncoding): string =>
    secretText({ [field]: Buffer.from(text, encoding).toString("base64") }, field);
  assert.equal(read("ca.crt", "\ufeff-----BEGIN\r\n", "utf16le"), "-----BEGIN\n");
  assert.equal(read("ca.crt", "-----BEGIN\r\n", "utf8"), "-----BEGIN\r\n");
  assert.equal(read("password", "a\0b ", "utf8"), "a\0b ");
  assert.equal(secretText(undefined, "tls.key"), "");
});

const certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

test("a certificate in UTF-16 is read in both byte orders, with or without a mark", () => {
  for (const mark of ["", "\ufeff"]) {
    const text = `${mark}${certificate}# grün\n`.replaceAll("\n", "\r\n");
    for (const bytes of [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]) {
      assert.deepEqual(certificatesIn(bytes), [certificate]);
      const inSecret = secretText({ "ca.crt": bytes.toString("base64") }, "ca.crt");
      assert.ok(inSecret.startsWith(certificate), inSecret);
    }
  }
});

test("a certificate that Windows PowerShell has appended to a bundle in UTF-8 is found", () => {
  const appended = Buffer.from(certificate.replaceAll("\n", "\r\n"), "utf16le");
  const bundle = Buffer.concat([Buffer.from(certificate), appended]);
  assert.deepEqual(certificatesIn(bundle), [certificate, certificate]);
});

test("blank lines, spaces and headers inside a block do not count", () => {
  for (const content of ["\nAA\n\nAA\n", " A A\tAA ", "Comment: ours\n\nAAAA"]) {
    assert.equal(normalizePem(certificate.replace("AAAA", content)), certificate);
  }
});

test("a block that is commented out, damaged or cut off does not hide the next one", () => {
  const commented = certificate.replace(/^(?=.)/gm, "# ");
  for (const first of [commented, certificate.replace("AAAA", "AA?A"), certificate.slice(0, 33)]) {
    assert.deepEqual(certificatesIn(first + certificate), [certificate]);
  }
});

test("a bundle may join its certificates without a newline", () => {
  assert.deepEqual(certificatesIn(certificate.trim().repeat(2)), [certificate, certificate]);
});

test("blocks of all labels are returned in their order", () => {
  const labels = ["EC PARAMETERS", "X509 CRL", "CERTIFICATE", "X509 CRL"];
  const file = labels.map((label) => certificate.replaceAll("CERTIFICATE", label)).join("text\n");
  assert.deepEqual(
    pemBlocks(file).map(({ label }) => label),
    labels,
  );
});

test("a key with a passphrase is named as such", () => {
  const { privateKey } = crypto.generateKeyPairSync("ec", { namedCurve: "P-256" });
  for (const type of ["pkcs8", "sec1"] as const) {
    const key = privateKey.export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "a" });
    assert.throws(
      () => loadKeyPair(Buffer.from(certificate), Buffer.from(key)),
      /tls: failed to parse private key: .*passphrase/,
    );
  }
});
