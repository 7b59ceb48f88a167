// A cluster with a ClusterIssuer and load balancers, which today's operator allows no new cluster.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { buildTools } from "../../rigs/commands.ts";
import { resources, type Service } from "../../src/operator/types/index.ts";
import { isIssuedBy } from "../../src/pki/index.ts";
import {
  api,
  applySecretsAndUsers,
  condition,
  execute,
  kubectl,
  secretField,
  type TestCluster,
  until,
} from "../rig/index.ts";

const fromCompany = { mode: "CertManager", issuerRef: { kind: "ClusterIssuer", name: "company" } };

export const unlistedSpec = {
  tls: { client: fromCompany, peer: fromCompany },
  clientService: { type: "LoadBalancer" },
  memberServices: { type: "LoadBalancer" },
};

/** e2e/tools/cert-manager looks for a ClusterIssuer's Secret in this namespace. */
const authorityNamespace = "default";
const authority = "company-root";

/** Runs cert-manager's controllers with the ClusterIssuer `company`, until it is disposed. */
export async function startCompanyIssuer(): Promise<AsyncDisposable> {
  const [tools = ""] = await buildTools(["cert-manager"]);
  const module = ["-json", "github.com/cert-manager/cert-manager"];
  const found = await execute(["go", "-C", "e2e/tools/cert-manager", "mod", "download", ...module]);
  const definitions = ["certificates", "certificaterequests", "issuers", "clusterissuers"].map(
    (plural) => `--filename=${JSON.parse(found).Dir}/deploy/crds/cert-manager.io_${plural}.yaml`,
  );
  await kubectl(["apply", "--server-side", ...definitions]);
  await kubectl(["wait", "--for=condition=Established", ...definitions]);
  const child = spawn(join(tools, "cert-manager"), [process.env["KUBECONFIG"] ?? ""], {
    stdio: "ignore",
  });
  const exit = once(child, "exit");
  process.once("exit", () => child.kill("SIGKILL"));
  const object = (kind: string, name: string, spec: object): object => ({
    apiVersion: "cert-manager.io/v1",
    kind,
    metadata: { name },
    spec,
  });
  const items = [
    object("Issuer", "self", { selfSigned: {} }),
    object("Certificate", authority, {
      isCA: true,
      secretName: authority,
      commonName: "company",
      privateKey: { algorithm: "ECDSA", size: 256 },
      issuerRef: { name: "self" },
    }),
    object("ClusterIssuer", "company", { ca: { secretName: authority } }),
  ];
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await kubectl(["-n", authorityNamespace, "apply", "-f", "-"], list);
  return {
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await exit;
      await kubectl(["delete", ...definitions]);
      await kubectl(["-n", authorityNamespace, "delete", "secret", authority]);
    },
  };
}

const loadBalancersOf = async (cluster: TestCluster): Promise<Service[]> =>
  (await cluster.owned<Service>(resources.services)).filter(
    ({ spec }) => spec?.type === "LoadBalancer",
  );

/** The cluster has `unlistedSpec` and one member, and an earlier operator has created it. */
export async function keepsGrants(cluster: TestCluster): Promise<void> {
  const { namespace, name } = cluster;
  const { status } = await cluster.reaches("Degraded", "True");
  assert.partialDeepStrictEqual(status?.problems, [
    { reason: "ManifestNotAllowed", severity: "Warning" },
  ]);
  assert.match(status?.problems?.[0]?.message ?? "", /allowedClusterIssuers.*allowedServiceTypes/);

  await applySecretsAndUsers(cluster, {}, { shop: { roles: ["app"] } });
  const ofUser = await until("the user's certificate", () =>
    secretField(namespace, "shop-credentials", "tls.crt"),
  );
  assert.ok(isIssuedBy(ofUser, await secretField(authorityNamespace, authority, "tls.crt")));

  await cluster.scale(2);
  assert.equal(condition(await cluster.settled(2), "Ready"), "True Serving");
  const services = await loadBalancersOf(cluster);
  assert.deepEqual(
    services.map(({ metadata }) => metadata.name).sort(),
    ["client", "member-0", "member-1"].map((it) => `${name}-${it}`),
  );

  // Does the work of a load balancer's controller. Nothing dials the address.
  const ip = "192.0.2.7";
  const added = await api.get<Service>(resources.services, namespace, `${name}-member-1`);
  const loadBalancer = { ingress: [{ ip }] };
  await api.replaceStatus(resources.services, { ...added, status: { loadBalancer } });
  await until("a certificate with the new load balancer's address", async () =>
    new X509Certificate(await secretField(namespace, `${name}-server`, "tls.crt")).checkIP(ip),
  );
}

/** Deletes the cluster, and applies its manifest again. */
export async function losesGrants(cluster: TestCluster): Promise<void> {
  // The user's Certificate belongs to the EtcdUser, and would outlive the cluster.
  await cluster.kubectl("delete", "etcduser", "shop");
  await cluster.delete();
  await cluster.gone(resources.services, resources.certificates, resources.pods);
  const bootstrap = { existingVolumes: "Adopt" };
  await cluster.apply({ replicas: 2, storage: { size: "1Gi" }, bootstrap, ...unlistedSpec });
  const { status } = await cluster.statusShows("the refusal", ({ problems }) =>
    (problems ?? []).some(({ reason }) => reason === "CertificateUnusable"),
  );
  assert.deepEqual(status?.grants, []);
  assert.deepEqual(await cluster.owned(resources.certificates), []);
  assert.deepEqual(await loadBalancersOf(cluster), []);
}
