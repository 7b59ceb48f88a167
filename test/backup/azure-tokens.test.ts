// Azure's tokens, against one fake that is both the token service and the storage.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { authority, leaf, writeText } from "../../rigs/tls/certificates.ts";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { listed } from "../compat/backup/contract.ts";

test("a pod's token and a principal's secret are exchanged, and a wrong one is denied", async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-azure-"));
  const ca = authority("fake");
  const { cert, key } = leaf(ca);
  const troubles: [status: number, body: string][] = [];
  const server = createServer({ cert, key }, async (request, response) => {
    const json = (status: number, body: object) =>
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    const base = `https://${request.headers.host}/tenant`;
    if (request.url?.includes("openid-configuration")) {
      json(200, {
        issuer: `${base}/v2.0`,
        token_endpoint: `${base}/token`,
        authorization_endpoint: base,
        jwks_uri: base,
      });
    } else if (request.method === "POST") {
      const isRight = /client_(assertion|secret)=right/.test(await text(request));
      const trouble = troubles.shift();
      if (trouble) response.writeHead(trouble[0]).end(trouble[1]);
      else if (isRight) json(200, { access_token: "fake", token_type: "Bearer", expires_in: 3600 });
      else json(401, { error: "invalid_client" });
    } else {
      response.writeHead(request.headers.authorization === "Bearer fake" ? 200 : 403, {
        "content-type": "application/xml",
      });
      response.end('<EnumerationResults ContainerName="c"><Blobs/></EnumerationResults>');
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const caFile = writeText(folder.path, "ca.crt", ca.cert);
  const list = async (inheritFromAzureAD: boolean, proof: Record<string, string>) => {
    const destination = await openDestination(
      {
        kind: "azure",
        storageAccount: "fake",
        container: "c",
        endpoint,
        caFile,
        inheritFromAzureAD,
      },
      AbortSignal.timeout(60_000),
      {
        AZURE_AUTHORITY_HOST: endpoint,
        AZURE_TENANT_ID: "tenant",
        AZURE_CLIENT_ID: "id",
        ...proof,
      },
    );
    return listed(destination, "").finally(() => destination.close());
  };
  const AZURE_FEDERATED_TOKEN_FILE = writeText(folder.path, "token", "right");
  assert.deepEqual(await list(true, { AZURE_FEDERATED_TOKEN_FILE }), []);
  assert.deepEqual(await list(false, { AZURE_CLIENT_SECRET: "right" }), []);
  await assert.rejects(list(false, { AZURE_CLIENT_SECRET: "wrong" }), { code: "AccessDenied" });
  await assert.rejects(list(true, {}), /set .*AZURE_FEDERATED_TOKEN_FILE/);
  const pod = { KUBERNETES_SERVICE_HOST: "127.0.0.1" };
  await assert.rejects(list(true, pod), /azure.workload.identity\/use/);

  await t.test("a busy token service is asked again", async () => {
    troubles.push([503, ""], [429, ""], [502, "<p/>"], [500, '{"error":"server_error"}']);
    assert.deepEqual(await list(false, { AZURE_CLIENT_SECRET: "right" }), []);
  });

  await t.test("the libraries do not parse the process's proxy", async (t) => {
    t.mock.property(process, "env", { ...process.env, HTTPS_PROXY: "127.0.0.1:1" });
    assert.deepEqual(await list(true, { AZURE_FEDERATED_TOKEN_FILE }), []);
    assert.deepEqual(await list(false, { AZURE_CLIENT_SECRET: "right" }), []);
  });
});
