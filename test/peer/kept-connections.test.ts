import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createPlainServer } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { TLSSocket } from "node:tls";
import { authority, leaf, writePair, writeText } from "../../rigs/tls/certificates.ts";
import { askPeer, PeerAgents } from "../../src/peer/index.ts";
import { TlsContexts } from "../../src/tls/index.ts";
import { tempDir } from "../server/rig.ts";
import { files } from "../tls/rig.ts";
import { quiet } from "./rig.ts";

test("requests with TLS share a connection, but not across names or a renewal", async (t) => {
  await using dir = await tempDir();
  const ca = authority("members");
  const own = files({
    ...writePair(dir.path, "own", leaf(ca, { commonName: "first" })),
    trustedCaFile: writeText(dir.path, "ca.crt", ca.cert),
    clientCertAuth: true,
  });
  const { cert, key } = leaf(ca, { hosts: ["127.0.0.1"] });
  await using server = createServer({ cert, key, ca: ca.cert, requestCert: true }, (_, response) =>
    response.end(),
  );
  const shown: unknown[] = [];
  server.on("secureConnection", (it: TLSSocket) => shown.push(it.getPeerCertificate().subject.CN));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const agents = new PeerAgents(1, 60_000);
  t.after(() => agents.destroy());
  const tls = new TlsContexts({ files: own, logger: quiet });
  const ask = (host = "127.0.0.1"): Promise<unknown> =>
    askPeer(`https://${host}:${port}`, { path: "/", timeoutMs: 60_000, tls, agents });

  await ask();
  await ask();
  assert.deepEqual(shown, ["first"]);
  writePair(dir.path, "own", leaf(ca, { commonName: "renewed" }));
  await ask();
  assert.deepEqual(shown, ["first", "renewed"]);
  await assert.rejects(ask("localhost"), /failed to verify certificate/);
});

test("a request that the peer holds delays no other", async () => {
  await using server = createPlainServer((asked, response) => {
    if (asked.url !== "/held") response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const agents = new PeerAgents(1, 60_000);
  const ask = (path: string): Promise<string> =>
    askPeer(url, { path, timeoutMs: 60_000, agents }).then(() => path);
  assert.equal(await Promise.race([ask("/held"), ask("/other")]), "/other");
  agents.destroy();
});
