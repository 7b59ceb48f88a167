// Where the gRPC proxy connects, and with which certificate.

import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createServer } from "node:tls";
import { quoin } from "../../../rigs/members/member.ts";
import {
  authority,
  clientTls,
  leaf,
  serialOf,
  writePair,
  writeText,
} from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { ours, scratch, startCluster, startProxy } from "./rig.ts";

test("the proxy does not follow the member list to itself, or to a name that may be its own", async (t) => {
  const [member = assert.fail()] = await startCluster(t, quoin);
  const flags = ["--endpoints-auto-sync-interval=50ms"];
  const { url, output } = await startProxy(t, ours, "grpc-proxy", [member.endpoint], flags);
  await member.stop();
  // With an empty label, the lookup fails without a query.
  const unresolved = `http://no..name:${new URL(url).port}`;
  member.start({ flags: [`--advertise-client-urls=${url},${unresolved}`] });
  await until("the new list", () => output().includes(unresolved));
  assert.match(output(), /no usable client URL/);
  using client = new Client({ endpoints: [url], requestTimeoutMs: 30_000 });
  await client.kv.put("k", "v");
});

test("a renewed certificate is used, and a damaged one is reported once", async (t) => {
  const folder = scratch(t);
  const ca = authority("ca");
  const first = leaf(ca, { commonName: "" });
  const second = leaf(ca, { commonName: "" });
  const member = createServer({ ...clientTls(ca, leaf(ca)), requestCert: true }, (socket) => {
    const serial = socket.getPeerX509Certificate()?.serialNumber;
    socket.on("error", () => undefined);
    socket.once("data", () => socket.end(`HTTP/1.0 200 OK\r\n\r\n${serial}`));
  }).listen(0, "127.0.0.1");
  t.after(() => void member.close());
  await once(member, "listening");
  const endpoint = `https://127.0.0.1:${(member.address() as AddressInfo).port}`;
  const { certFile, keyFile } = writePair(folder, "proxy", first);
  const caFile = writeText(folder, "ca.crt", ca.cert);
  const flags = [`--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`];
  const { url, output, child } = await startProxy(t, ours, "grpc-proxy", [endpoint], flags);
  const shown = async (): Promise<string> => (await fetch(`${url}/metrics`)).text();
  assert.equal(await shown(), serialOf(first));
  // A block that is cut off after an intact one would be no damage, because Go skips it too.
  writePair(folder, "proxy", { ...second, cert: second.cert.slice(0, 100) });
  assert.deepEqual([await shown(), await shown()], [serialOf(first), serialOf(first)]);
  writePair(folder, "proxy", second);
  assert.equal(await shown(), serialOf(second));
  child.kill();
  await once(child, "close");
  assert.equal(output().match(/the former ones stay in use/g)?.length, 1);
});
