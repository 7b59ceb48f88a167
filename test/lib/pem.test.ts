import assert from "node:assert/strict";
import { test } from "node:test";
import { secretText } from "../../src/lib/pem.ts";

test("a Secret's PEM may be UTF-16, and nothing else in it is changed", () => {
  const read = (field: string, text: string, encoding: BufferEncoding): string =>
    secretText({ [field]: Buffer.from(text, encoding).toString("base64") }, field);
  assert.equal(read("ca.crt", "\ufeff-----BEGIN\r\n", "utf16le"), "-----BEGIN\n");
  assert.equal(read("ca.crt", "-----BEGIN\r\n", "utf8"), "-----BEGIN\r\n");
  assert.equal(read("password", "a\0b ", "utf8"), "a\0b ");
  assert.equal(secretText(undefined, "tls.key"), "");
});
