// Clients that must neither get in nor harm the server, and those that only the second check admits.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import tls from "node:tls";
import { authority, leaf, writeMemberTls } from "../../rigs/tls/certificates.ts";
import { Authorities, acceptTls } from "../../src/trust/index.ts";
import { caseNamed } from "../compat/tls/drawn/cases.ts";
import { encodeCertificate } from "../compat/tls/drawn/certificate.ts";
import { keyBlock, pem, Setup } from "../compat/tls/drawn/setup.ts";
import { relayByRecords } from "../tls/records.ts";
import { Rig } from "../tls/rig.ts";

const ca = authority("ca");

test("a stranger's certificate with malformed names is refused, and the listener goes on", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-accept-"));
  const { certFile, keyFile, caFile } = writeMemberTls(folder.path, ca, leaf(ca));
  await using rig = await Rig.start({ certFile, keyFile, trustedCaFile: caFile });
  const stranger = new Setup(caseNamed("leaf: malformed names")).leaf;
  const cert = pem({ label: "CERTIFICATE", bytes: encodeCertificate(stranger) });
  assert.equal(await rig.ask({ ca: ca.cert, cert, key: pem(keyBlock(stranger)) }), "refused");
  assert.match(rig.rejections().join(), /unknown authority/);
  assert.equal(await rig.ask({ ca: ca.cert, ...leaf(ca) }), "served");
});

test("a client without a certificate does not get in by resuming its session", async () => {
  const options = {
    secureContext: tls.createSecureContext({ ...leaf(ca), ca: ca.cert, sessionIdContext: "test" }),
    authorities: new Authorities(() => [ca.cert]),
    alertsWithoutCertificate: false,
  };
  await using server = createServer((connection) => {
    const socket = acceptTls(connection, options, (problem) =>
      socket.end(`resumed ${socket.isSessionReused()}: ${problem?.message}`),
    );
    socket.resume();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  let session: Buffer | undefined;
  const ask = async (): Promise<string> => {
    const socket = tls.connect({ host: "127.0.0.1", port, ca: ca.cert, session });
    socket.on("session", (offered) => {
      session = offered;
    });
    return (await socket.toArray()).join("");
  };
  assert.match(await ask(), /resumed false.*didn't provide a certificate/);
  assert.match(await ask(), /resumed true.*didn't provide a certificate/);
});

for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
  test(`of two CAs with one name both count, with ${maxVersion} record by record`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-accept-"));
    const path = join(folder.path, "server");
    const relayPath = join(folder.path, "relay");
    await using _relay = await relayByRecords(relayPath, path);

    const verdictOn = async (setup: Setup): Promise<string> => {
      // Without a key's ID, OpenSSL tries only the first CA of that name.
      setup.leaf.extensions.authorityKeyId = undefined;
      const { holder, verifier } = setup.write(folder.path);
      const trusted = readFileSync(verifier.trustedCaFile, "utf8");
      const options = {
        secureContext: tls.createSecureContext({ ...leaf(ca), ca: trusted }),
        authorities: new Authorities(() => [trusted]),
        alertsWithoutCertificate: true,
      };
      await using server = createServer((connection) => {
        const socket = acceptTls(connection, options, (problem) =>
          socket.end(problem?.message ?? "served"),
        );
        socket.on("error", () => undefined).resume();
      });
      await once(server.listen(path), "listening");
      const identity = { cert: readFileSync(holder.certFile!), key: readFileSync(holder.keyFile!) };
      const settings = { path: relayPath, rejectUnauthorized: false, maxVersion };
      return (await tls.connect({ ...settings, ...identity }).toArray()).join("");
    };

    const stranger = new Setup(caseNamed("only the root's namesake trusted"));
    assert.match(await verdictOn(stranger), /unknown authority/);
    stranger.trusted.push(stranger.root);
    assert.equal(await verdictOn(stranger), "served");
  });
}
