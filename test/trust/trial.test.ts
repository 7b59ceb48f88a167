// Tests which failed handshakes the trial counts as a difference from Go.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  byOpenssl,
  needsOpenssl,
  recipes,
  weakAuthority,
} from "../../rigs/tls/certificate-recipes.ts";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import type { Issued } from "../../src/pki/index.ts";
import { tryCertificate } from "../../src/trust/index.ts";

const ca = authority("ca");
const elliptic = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";

async function assertTrial(
  pair: Issued,
  cas: Issued[],
  server: RegExp,
  client = server,
  protocol = {},
) {
  const files = { ...pair, ca: cas.map(({ cert }) => cert).join(""), protocol };
  const outcome = async (usage: "server" | "client") =>
    Object.values(await tryCertificate({ ...files, usage })).join(": ");
  assert.match(await outcome("server"), server);
  assert.match(await outcome("client"), client);
}

test("what Go refuses too is no difference", async () => {
  await assertTrial(leaf(ca, { expired: true }), [ca], /^failed: .*expired/);
  await assertTrial(leaf(ca, { usages: ["server"] }), [ca], /^passed/, /^failed: .*usage/);
  await assertTrial(leaf(ca, { usages: ["client"] }), [ca], /^failed: .*usage/, /^passed/);
  await assertTrial(leaf(ca), [authority("ca")], /^unknown-authority/);
  await assertTrial(leaf(ca), [], /^unknown-authority/);
  await assertTrial({ ...leaf(ca), key: ca.key }, [ca], /^failed/);
  await assertTrial({ cert: "", key: "" }, [ca], /^failed/);
});

test("a chain passes if either OpenSSL or Go's rules accept it", needsOpenssl, async () => {
  await assertTrial(recipes.openssl.leaf(ca, ["a"]), [ca], /^passed/);
  const bound = byOpenssl(`${elliptic} -subj /CN=bound -addext 'nameConstraints=permitted;DNS:a'`);
  await assertTrial(leaf(bound, { hosts: ["a"] }), [bound], /^passed/);
  const odd = recipes.openssl.leaf(bound, ["a"]);
  await assertTrial(odd, [bound], /^passed/, /^difference: .*name constraints/);
});

test("a weak key is a difference only where it matters", needsOpenssl, async () => {
  const weak = weakAuthority();
  await assertTrial(leaf(weak), [ca, weak], /^difference: .*CN=weak.*1024 bits/);
  await assertTrial(leaf(ca), [weak], /^difference: .*CN=weak/);
  await assertTrial(leaf(ca), [weak, ca], /^passed/);
  await assertTrial(leaf(ca), [weak, authority("other")], /^unknown-authority/);
  await assertTrial(leaf(weak, { expired: true }), [weak], /^failed: .*expired/);
  const middle = byOpenssl(`${elliptic} -subj /CN=middle -addext basicConstraints=CA:TRUE`, weak);
  await assertTrial(leaf(middle), [middle, weak], /^passed/);
  const namesake = byOpenssl("-newkey rsa:2048 -subj /CN=weak");
  const vague = byOpenssl(`${elliptic} -subj /CN=a -addext authorityKeyIdentifier=none`, namesake);
  await assertTrial(vague, [weak, namesake], /^difference: .*1024 bits/);
  const small = byOpenssl("-newkey rsa:1024 -subj /CN=small", ca);
  await assertTrial(small, [], /^difference: .*CN=small.*1024 bits/);
});

test("a key that OpenSSL does not serve TLS 1.2 with is a difference", needsOpenssl, async () => {
  const pair = byOpenssl(`${elliptic} -subj /CN=a -addext keyUsage=keyEncipherment`, ca);
  const tls12 = { maxVersion: "TLSv1.2" };
  await assertTrial(pair, [ca], /^passed/);
  await assertTrial(pair, [ca], /^difference: .*digitalSignature/, /^passed/, tls12);
  const forRsa = { ...tls12, ciphers: "ECDHE-RSA-AES128-GCM-SHA256" };
  await assertTrial(leaf(ca), [ca], /^failed/, /^passed/, forRsa);
});
