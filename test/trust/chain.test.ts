// What the comparison with Go cannot show: refusals that differ from Go or that it cannot provoke, and odd input that must not throw.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import {
  allowsUsage,
  loadKeyPair,
  matchesHost,
  namesOf,
  serverNameOf,
  verifyChain,
} from "../../src/trust/index.ts";
import { caseNamed } from "../compat/tls/drawn/cases.ts";
import { type Certificate, encodeCertificate, ipAddress } from "../compat/tls/drawn/certificate.ts";
import { keyBlock, pem, Setup } from "../compat/tls/drawn/setup.ts";

const parsed = (cert: Certificate): X509Certificate => new X509Certificate(encodeCertificate(cert));

function verdictOn(name: string): string | undefined {
  const { leaf, presented, trusted } = new Setup(caseNamed(name));
  const chain = [leaf, ...presented].map(parsed);
  return verifyChain(chain, trusted.map(parsed), "client", Date.now())?.message;
}

const refusals = {
  "leaf: RSA-1024 key": /CN=leaf.*1024 bits/,
  "intermediate: RSA-1024 key": /CN=intermediate.*1024 bits/,
  "root: RSA-1024 key": /CN=root.*1024 bits/,
  "leaf: signed with sha1": /CN=leaf.*SHA-1/,
  "intermediate: signed with sha1": /CN=intermediate.*SHA-1/,
  "root: permits the name": /CN=root.*name constraints/,
  "intermediate: maps policies": /CN=intermediate.*policy mappings/,
  "leaf: Ed448 key": /CN=leaf.*unsupported type of key/,
  "16 strangers presented": /more than 16/,
  "four expired copies of three intermediates": /limit reached/,
  // Only a path without another fault counts as a difference, because that stops a conversion.
  "root: RSA-1024 key + leaf: expired": /expired/,
};

for (const [name, reason] of Object.entries(refusals)) {
  test(`the refusal names its reason: ${name}`, () =>
    assert.match(String(verdictOn(name)), reason));
}

test("a key pair with a weak intermediate is refused by name", () => {
  const { leaf, presented } = new Setup(caseNamed("intermediate: RSA-1024 key"));
  const chain = Buffer.from([leaf, ...presented].map(parsed).join(""));
  const key = Buffer.from(pem(keyBlock(leaf)));
  assert.throws(() => loadKeyPair(chain, key), /CN=intermediate.*1024 bits/);
});

test("the operator reads the usages of a certificate that only OpenSSL accepts", () => {
  const { leaf } = new Setup(caseNamed("leaf: negative serial + leaf: only for servers"));
  assert.ok(allowsUsage(parsed(leaf), "server"));
  assert.ok(!allowsUsage(parsed(leaf), "client"));
});

test("a certificate with malformed names has none", () => {
  const { leaf } = new Setup(caseNamed("leaf: malformed names"));
  assert.deepEqual(namesOf(parsed(leaf)), { dns: [], ips: [] });
});

test("an address with a zone matches nothing", () => {
  const { leaf } = new Setup(caseNamed('"00000000000000000000000000000001" dialled as ::1'));
  assert.ok(matchesHost(parsed(leaf), "::1"));
  assert.ok(!matchesHost(parsed(leaf), "::1%lo"));
});

test("no address is sent as a server name, even with a final dot", () => {
  assert.deepEqual(["127.0.0.1", "127.0.0.1.", "a.test."].map(serverNameOf), ["", "", "a.test"]);
});

test("an IPv4-mapped address in a certificate matches its IPv4 address, as before Go 1.27", () => {
  const { leaf } = new Setup([]);
  leaf.alternativeNames[0] = ipAddress("00000000000000000000ffff0a000001");
  assert.ok(matchesHost(parsed(leaf), "10.0.0.1"));
  assert.ok(!matchesHost(parsed(leaf), "10.0.0.2"));
});
