import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { KubeConfig } from "@kubernetes/client-node";
import { authority, leaf } from "../../../rigs/tls/certificates.ts";
import { KubeApi } from "../../../src/operator/runtime/kube-api.ts";
import { builtIn } from "../../../src/operator/runtime/resource.ts";

test("KubeApi verifies a tls-server-name that is an IP address, and keeps the connection", async (t) => {
  const ca = authority("ca");
  const { cert, key } = leaf(ca, { hosts: ["127.0.0.2"] });
  const https = createServer({ cert, key }, (_, response) => response.end("{}"));
  t.after(() => https.close());
  await once(https.listen(0, "127.0.0.1"), "listening");
  const server = `https://127.0.0.1:${(https.address() as AddressInfo).port}`;
  let connections = 0;
  https.on("connection", () => connections++);
  const get = async (tlsServerName: string) => {
    const config = new KubeConfig();
    const caData = Buffer.from(ca.cert).toString("base64");
    const cluster = { name: "c", server, caData, tlsServerName, skipTLSVerify: false };
    config.loadFromClusterAndUser(cluster, { name: "u" });
    const api = new KubeApi(config);
    t.after(() => api.close());
    await api.get(builtIn.pods, "default", "pod");
    return await api.get(builtIn.pods, "default", "pod");
  };
  assert.deepEqual(await get("127.0.0.2"), {});
  assert.equal(connections, 1);
  await assert.rejects(get("127.0.0.3"), /127\.0\.0\.3 is not in the cert's list/);
});
