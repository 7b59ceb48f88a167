import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { authority, leaf, writePair, writeText } from "../../rigs/tls/certificates.ts";
import { askPeer } from "../../src/peer/index.ts";
import { TlsContexts } from "../../src/tls/index.ts";
import { files } from "../tls/rig.ts";
import { one, quiet, Rig, testCluster } from "./rig.ts";

test("PeerListener serves plain text and TLS on one port, and still checks certificates", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-shared-port-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const ca = authority("members");
  const trustedCaFile = writeText(folder, "ca.crt", ca.cert);
  const contexts = (name: string, by: typeof ca) => {
    const pair = writePair(folder, name, leaf(by, { commonName: name }));
    return new TlsContexts({ files: files({ ...pair, trustedCaFile }), logger: quiet });
  };
  const tls = contexts("member", ca);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const routes = { version: () => ({ status: 200, contentType: "text/plain", body: "here" }) };
  const rig = new Rig(one, testCluster, [], { tls, routes });
  t.after(() => rig.close());
  await rig.listen(`http://${address}`, `https://${address}`);

  const status = async (scheme: string, tls?: TlsContexts) =>
    (await askPeer(`${scheme}://${address}`, { path: "/version", timeoutMs: 60_000, tls })).status;
  assert.equal(await status("http"), 200);
  assert.equal(await status("https", tls), 200);
  const refused = await status("https", contexts("other", authority("others"))).catch(String);
  assert.notEqual(refused, 200);
});
