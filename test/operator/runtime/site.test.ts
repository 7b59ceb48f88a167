import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { siteOf } from "../../../src/operator/site.ts";
import { makeAuthority } from "../../../src/pki/index.ts";

const server = "https://10.96.0.1:443";
const authority = (): string =>
  makeAuthority({ commonName: "kubernetes", notBefore: new Date(0), notAfter: new Date(1e9) }).cert;
const withData = (pem: string, address = server): Promise<string> =>
  siteOf({ server: address, caData: Buffer.from(pem).toString("base64") });

test("two Kubernetes with one address and one CA name are two sites", async () => {
  assert.notEqual(await withData(authority()), await withData(authority()));
});

test("a site is the same from a pod and from a kubeconfig, and follows a rotated CA", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "site-"));
  const caFile = join(folder.path, "ca.crt");
  const first = authority();
  const second = authority();
  writeFileSync(caFile, first + second);
  const site = await siteOf({ server, caFile });
  const saved = (second + first).replaceAll("\n", "\r\n");
  assert.equal(await withData(saved, "https://kubernetes.example"), site);
  writeFileSync(caFile, second);
  assert.notEqual(await siteOf({ server, caFile }), site);
});

test("API servers without a CA of their own differ by their addresses", async () => {
  assert.notEqual(await siteOf({ server }), await siteOf({ server: "https://other.example" }));
});
