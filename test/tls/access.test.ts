// Who gets in: several revocation lists, and clients whose chain only Go accepts.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import tls from "node:tls";
import {
  asPem,
  authority,
  leaf,
  leafOnlyGoAccepts,
  revocationList,
  serialOf,
  writePair,
  writeText,
} from "../../rigs/tls/certificates.ts";
import type { Issued } from "../../src/pki/index.ts";
import { isRevoked, readRevocationLists } from "../../src/tls/crl.ts";
import { askFor, Rig } from "./rig.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-access-"));
after(() => folder.remove());
const first = authority("first");
const second = authority("second CA");
const serving = {
  ...writePair(folder.path, "server", leaf(first)),
  trustedCaFile: writeText(folder.path, "ca.crt", first.cert + second.cert),
};
const as = ({ cert, key }: Issued) => ({ ca: first.cert, cert, key });
const emptyList = revocationList(first, []);

test("a further revocation list applies to its own issuer, in PEM and in DER", async () => {
  const revoked = leaf(second);
  const ofOtherIssuer = leaf(first);
  const lists = [emptyList, revocationList(second, [revoked, ofOtherIssuer].map(serialOf))];
  for (const content of [lists.map(asPem).join(""), Buffer.concat(lists)]) {
    const crlFile = writeText(folder.path, "lists", content);
    await using rig = await Rig.start({ ...serving, crlFile });
    assert.equal(await rig.ask(as(revoked)), "refused");
    assert.equal(await rig.ask(as(ofOtherIssuer)), "served");
    assert.equal(await rig.ask(as(leaf(second))), "served");
  }
});

test("the first list applies to every issuer, and a further one to each spelling of its own", () => {
  const revoked = leaf(second);
  const listOf = (name: string) => revocationList(authority(name), [serialOf(revoked)]);
  for (const file of [listOf("another"), Buffer.concat([emptyList, listOf("SECOND  ca")])]) {
    assert.ok(isRevoked(new X509Certificate(revoked.cert), readRevocationLists(file)));
  }
});

test("a malformed list is never skipped", () => {
  const pem = asPem(emptyList);
  const broken = [
    [pem, pem.slice(0, 60)],
    [pem, pem.slice(30)],
    [pem, asPem(emptyList.subarray(0, -5))],
    [pem, asPem(Buffer.of())],
    [pem, asPem(new X509Certificate(first.cert).raw)],
    [pem, emptyList],
    [emptyList, emptyList.subarray(0, 2)],
    [emptyList, emptyList.subarray(1)],
  ].map((parts) => parts.map((part) => Buffer.from(part)));
  for (const parts of [...broken, ...broken.map((parts) => parts.toReversed())]) {
    assert.throws(() => readRevocationLists(Buffer.concat(parts)), /malformed crl/);
  }
});

test("a revoked certificate counts wherever the client puts it in its chain", async () => {
  const revoked = leaf(first);
  const crlFile = writeText(folder.path, "list", revocationList(first, [serialOf(revoked)]));
  await using rig = await Rig.start({ ...serving, crlFile });
  const client = as(leaf(first));
  const cert = client.cert + first.cert + revoked.cert;
  assert.equal(await rig.ask({ ...client, cert }), "refused");
});

for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
  test(`allowed names and revocation hold for a chain that only Go accepts, with ${maxVersion}`, async () => {
    const crlFile = writeText(folder.path, "list", emptyList);
    await using rig = await Rig.start({ ...serving, crlFile, maxVersion, allowedCns: ["test"] });
    assert.equal(await rig.ask(as(leafOnlyGoAccepts(first, { commonName: "other" }))), "refused");
    assert.equal(await rig.ask(as(leaf(authority("first")))), "refused");

    const client = leafOnlyGoAccepts(first);
    const socket = tls.connect({ host: "127.0.0.1", port: rig.port, ...as(client) });
    assert.ok(await askFor(socket));
    const session = socket.getSession();
    socket.destroy();
    assert.equal(await rig.ask({ ca: first.cert, session }), "refused");
    assert.equal(await rig.ask({ ...as(client), session }), "served");
    writeText(folder.path, "list", revocationList(first, [serialOf(client)]));
    assert.equal(await rig.ask({ ...as(client), session }), "refused");
  });
}

test("a client without a certificate gets TLS's alert", async () => {
  await using rig = await Rig.start(serving);
  const socket = tls.connect({ host: "127.0.0.1", port: rig.port, ca: first.cert });
  const [error] = await once(socket.resume(), "error");
  assert.equal(error.code, "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED");
});

test("a client cannot renegotiate", async () => {
  await using rig = await Rig.start({ ...serving, maxVersion: "TLSv1.2" });
  const socket = tls.connect({ host: "127.0.0.1", port: rig.port, ...as(leaf(first)) });
  assert.ok(await askFor(socket));
  const outcome = await new Promise((resolve) => {
    socket.on("error", resolve).renegotiate({}, resolve);
  });
  assert.match(String(outcome), /no renegotiation/);
});
