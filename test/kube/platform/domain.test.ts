// The DNS domain in certificates.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  dropStatus,
  edit,
  make,
  passOver,
  podUids,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import { resources, type Secret } from "../../../src/operator/types/index.ts";
import { readCertificate } from "../../../src/pki/index.ts";
import "../rig/server.ts";

const operatorIn = (domain: string) =>
  startOperator(["--leader-elect=false", `--cluster-domain=${domain}`]);

/** The members' certificates, after a pass of the current operator. */
async function certificatesOf(name: string): Promise<string[]> {
  await passOver(name);
  await settled(name, 1);
  const read = async (secret: string) =>
    textOf(await api.get<Secret>(resources.secrets, "default", secret), "tls.crt");
  return [await read(`${name}-server`), await read(`${name}-peer`)];
}

const fullNames = (certificates: string[]): string[] =>
  certificates.flatMap((pem) => readCertificate(pem).hosts).filter((h) => h.includes(".svc."));

const namesIn = (name: string, domain: string): string[] =>
  [`${name}-client`, `*.${name}-peer`, `*.${name}-peer`].map((h) => `${h}.default.svc.${domain}`);

async function create(name: string, domain: string): Promise<string[]> {
  await using _operator = operatorIn(domain);
  await api.create(resources.etcdClusters, make(name, {}));
  return await certificatesOf(name);
}

test("a new cluster's certificates have the DNS domain, and keep it under another operator", {
  skip,
}, async () => {
  const issued = await create("named", "Corp.Test.");
  assert.deepEqual(fullNames(issued), namesIn("named", "corp.test"));
  await using _operator = operatorIn("other.test");
  assert.deepEqual(await certificatesOf("named"), issued);
  await api.delete(resources.etcdClusters, "default", "named");
});

test("an older cluster gets the DNS domain on request only, without a restart", {
  skip,
}, async () => {
  const issued = await create("older", "cluster.local");
  const pods = await podUids("older");
  await dropStatus("older", "clusterDomain");
  await using _operator = operatorIn("corp.test");
  assert.deepEqual(await certificatesOf("older"), issued);
  await edit("older", { tls: { clusterDomain: "corp.test" } });
  assert.deepEqual(fullNames(await certificatesOf("older")), namesIn("older", "corp.test"));
  assert.deepEqual(await podUids("older"), pods);
  await api.delete(resources.etcdClusters, "default", "older");
});
