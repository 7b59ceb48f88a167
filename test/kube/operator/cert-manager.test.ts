// Tests the operator's Certificates, first with cert-manager's definitions and then its
// controllers.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  applyObject,
  documents,
  edit,
  getCluster,
  make,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { buildCertificate, leavesOf } from "../../../src/operator/cluster/objects/index.ts";
import { isNotFound } from "../../../src/operator/runtime/index.ts";
import { type KubeObject, resources, type Secret } from "../../../src/operator/types/index.ts";
import { isIssuedBy, readCertificate } from "../../../src/pki/index.ts";
import { Issuer } from "../../operator/tls/issuers.ts";
import { admittedClients } from "../rig/admitted-clients.ts";
import {
  createAuthority,
  defineCertManager,
  definitions,
  noCertManager,
  noDefinition,
  startCertManager,
} from "../rig/cert-manager.ts";
import "../rig/server.ts";

const field = async (secret: string, key: string): Promise<string> => {
  const { data } = await api.get<Secret>(resources.secrets, "default", secret);
  return Buffer.from(data?.[key] ?? "", "base64").toString("utf8");
};

test("cert-manager's definition takes the Certificates, and their Secrets are used", {
  skip: skip || noDefinition,
}, async () => {
  for (const object of definitions("certificates")) await applyObject(object);
  await using _operator = startOperator(["--allowed-cluster-issuers=company"]);
  const issuerRef = { name: "company", kind: "ClusterIssuer" };
  const side = { mode: "CertManager", issuerRef };
  await api.create(resources.etcdClusters, make("managed", { tls: { client: side, peer: side } }));
  const issuer = new Issuer(Date.now());
  const names = ["managed-server", "managed-operator", "managed-client-tls", "managed-peer"];
  for (const name of names) {
    const order = await until(`Certificate ${name}`, () => certificate(name));
    const cluster = await getCluster("managed");
    const wanted = (["client", "peer"] as const)
      .flatMap((s) => leavesOf(cluster, s))
      .find((leaf) => leaf.secret === name);
    assert.ok(wanted);
    // The API server would have dropped any field that the definition does not know.
    assert.deepEqual(order.spec, buildCertificate(cluster, wanted).spec);
    const secret = issuer.fulfil(order, Date.now());
    await api.create(resources.secrets, { ...secret, metadata: { name, namespace: "default" } });
  }
  await settled("managed", 1);
  const cert = await field("managed-client-tls", "tls.crt");
  assert.equal(await field("managed-client", "tls.crt"), cert);
  await api.delete(resources.etcdClusters, "default", "managed");
  for (const name of names) await api.delete(resources.secrets, "default", name);
});

test("cert-manager's own controllers issue what a cluster orders, and renew it", {
  skip: skip || noCertManager,
}, async (t) => {
  await defineCertManager();
  await using _manager = startCertManager();
  await using _operator = startOperator();
  await createAuthority("clients");
  await createAuthority("peers");
  const by = (name: string) => ({ mode: "CertManager", issuerRef: { name } });
  const tls = { client: by("clients"), peer: by("peers") };
  await api.create(resources.etcdClusters, make("issued", { tls }));
  const cluster = await settled("issued", 1);
  const { status } = cluster;
  assert.equal(status?.tls?.peerHostname, "member.issued-peer.default.svc");
  for (const endpoint of status?.endpoints ?? [""]) assert.match(endpoint, /^https:/);

  const orders = (["client", "peer"] as const).flatMap((s) => leavesOf(cluster, s));
  for (const { secret, commonName, hosts, side } of orders) {
    const cert = await field(secret, "tls.crt");
    const facts = readCertificate(cert);
    assert.equal(facts.commonName, commonName);
    assert.deepEqual([...facts.hosts].map(plain).sort(), hosts.map(plain).sort(), secret);
    assert.ok(isIssuedBy(cert, await field(`${side}s-root`, "tls.crt")), secret);
  }
  assert.equal(
    await field("issued-client", "tls.crt"),
    await field("issued-client-tls", "tls.crt"),
  );

  const former = await field("issued-client-tls", "tls.crt");
  await api.delete(resources.secrets, "default", "issued-client-tls");
  // cert-manager decides from its caches, so it may issue more than once.
  const issued = new Set<string>();
  await until("the copy of cert-manager's next certificate", async () => {
    const cert = await fieldIfAny("issued-client-tls", "tls.crt");
    if (!cert || cert === former) return false;
    if (!issued.has(cert)) {
      issued.add(cert);
      // Secrets are not watched, so an edit must wake the operator.
      await edit("issued", { repair: { gracePeriod: `${10 + issued.size}m` } });
    }
    return (await field("issued-client", "tls.crt")) === cert;
  });
  t.diagnostic(`cert-manager issued ${issued.size} certificate(s)`);
  await api.delete(resources.etcdClusters, "default", "issued");
});

test("the cert-manager example refuses the other services that a company's issuer admits", {
  skip: skip || noCertManager,
}, async () => {
  await defineCertManager();
  await using _manager = startCertManager();
  await using _operator = startOperator();
  await createAuthority("company");
  const issuerRef = { name: "company" };
  await applyObject({
    apiVersion: "cert-manager.io/v1",
    kind: "Certificate",
    metadata: { name: "billing", namespace: "default" },
    spec: {
      secretName: "billing",
      commonName: "billing",
      usages: ["digital signature", "client auth"],
      issuerRef,
    },
  });
  const shared = { mode: "CertManager", issuerRef };
  await applyObject(make("vault", { tls: { client: shared, peer: shared } }));
  await settled("vault", 1);
  await until("the other service's certificate", () => field("billing", "tls.crt"));
  const clients = ["vault-client-tls", "vault-operator", "vault-peer", "billing"];
  assert.deepEqual(await admittedClients("vault", clients), clients);

  for (const object of documents("manifests/examples/cert-manager.yaml")) {
    await applyObject({ ...object, metadata: { ...object.metadata, namespace: "default" } });
  }
  await edit("vault", { tls: { client: { issuerOverlap: "0s" } } });
  const cluster = await settled("vault", 3);
  const [serving = "", operator = "", application = "", peer = ""] = (["client", "peer"] as const)
    .flatMap((side) => leavesOf(cluster, side))
    .map((leaf) => leaf.secret);
  const company = await field("company-root", "tls.crt");
  for (const secret of [serving, operator, peer, "vault-client"]) {
    assert.ok(!isIssuedBy(await field(secret, "tls.crt"), company), secret);
  }
  const all = [application, operator, peer, ...clients];
  assert.deepEqual(await admittedClients("vault", all), [application, operator]);
  await api.delete(resources.etcdClusters, "default", "vault");
});

/** Addresses are written in more than one way. */
const plain = (host: string): string => (host === "0:0:0:0:0:0:0:1" ? "::1" : host);

const fieldIfAny = async (secret: string, key: string): Promise<string | undefined> => {
  try {
    return await field(secret, key);
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
};

const certificate = async (name: string): Promise<KubeObject | undefined> => {
  try {
    return await api.get(resources.certificates, "default", name);
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
};
