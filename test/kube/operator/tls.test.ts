// Tests certificates on a real API server, with the permissions of install.yaml.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { root } from "../../../rigs/checkout.ts";
import { admin } from "../../../rigs/kube/api-server.ts";
import {
  api,
  edit,
  getCluster,
  make,
  server,
  settled,
  skip,
  startOperator,
  wake,
} from "../../../rigs/kube/environment.ts";
import { pathWithKubectl } from "../../../rigs/kube/kubectl.ts";
import { until } from "../../../rigs/until.ts";
import { labelCluster } from "../../../src/operator/cluster/objects/index.ts";
import { resources, type Secret } from "../../../src/operator/types/index.ts";
import { isIssuedBy, readCertificate } from "../../../src/pki/index.ts";
import { describeCluster } from "../../../src/plugin/status/describe.ts";
import { Issuer } from "../../operator/tls/issuers.ts";
import { kubectl } from "../rig/deletions.ts";
import "../rig/server.ts";

const field = async (secret: string, key: string): Promise<string> => {
  const { data } = await api.get<Secret>(resources.secrets, "default", secret);
  return Buffer.from(data?.[key] ?? "", "base64").toString("utf8");
};

test("a cluster has authorities and certificates of its own; a deleted one is made again", {
  skip,
}, async () => {
  await using _operator = startOperator();
  const tls = { client: { mode: "Operator" }, peer: { mode: "Operator" } };
  await api.create(resources.etcdClusters, make("secured", { tls }));
  const { status } = await settled("secured", 1);
  const peerHostname = "member.secured-peer.default.svc";
  assert.deepEqual(status?.tls, { client: "Operator", peer: "Operator", peerHostname });
  for (const endpoint of status?.endpoints ?? [""]) assert.match(endpoint, /^https:/);
  const server = await field("secured-server", "tls.crt");
  assert.ok(isIssuedBy(server, await field("secured-ca", "tls.crt")));
  assert.equal(isIssuedBy(server, await field("secured-peer-ca", "tls.crt")), false);
  assert.equal(readCertificate(await field("secured-client", "tls.crt")).isAuthority, false);
  const text = describeCluster(
    { cluster: await getCluster("secured"), schedules: [], backups: [], restores: [] },
    Date.now(),
  );
  assert.match(text, /TLS +clients Operator, peers Operator; Secret secured-client/);
  assert.match(await field("secured-client", "endpoints"), /^https:\/\/secured-client\.default/);
  await api.delete(resources.secrets, "default", "secured-server");
  await edit("secured", { repair: { automatic: true } }); // Secrets are not watched: this wakes it.
  const again = await until("another certificate", async () => {
    const cert = await field("secured-server", "tls.crt");
    return cert !== server && cert;
  });
  assert.ok(isIssuedBy(again, await field("secured-ca", "ca.crt")));
  await api.delete(resources.etcdClusters, "default", "secured");
});

/** Runs the block of docs/tls.md#keep-the-ca. Resolves to the file that it writes. */
async function saveAsManualSays(): Promise<string> {
  const page = readFileSync(join(root, "docs/tls.md"), "utf8");
  const [, script = ""] = /### Keep the CA\n.*?```sh\n(.*?)```/s.exec(page) ?? [];
  const env = { PATH: pathWithKubectl, HOME: server.folder, KUBECONFIG: server.kubeconfig(admin) };
  await promisify(execFile)("bash", ["-eo", "pipefail", "-c", script], { cwd: server.folder, env });
  return join(server.folder, "vault-ca.yaml");
}

test("a CA that is kept as the manual says is used before or after the cluster, and outlives it", {
  skip,
}, async () => {
  await using _operator = startOperator();
  const secret = (name: string) => api.get<Secret>(resources.secrets, "default", name);
  const create = async (): Promise<void> => {
    const tls = { client: { mode: "Operator" } };
    await api.create(resources.etcdClusters, make("vault", { tls }));
    await settled("vault", 1);
  };
  const lose = async (): Promise<void> => {
    await kubectl("delete", "etcdcluster", "vault", "--cascade=foreground");
    await kubectl("delete", "pvc", "-l", `${labelCluster}=vault`);
  };
  await create();
  const file = await saveAsManualSays();
  const kept = await field("vault-ca", "tls.crt");
  await lose();

  await create();
  assert.match(await kubectl("replace", "--force", "-f", file), /replaced/);
  await wake("vault");
  await until("the kept CA to be trusted", async () =>
    (await field("vault-server", "ca.crt")).startsWith(kept),
  );
  const before = await secret("vault-ca");
  await lose();

  await create();
  assert.ok(isIssuedBy(await field("vault-server", "tls.crt"), kept));
  assert.deepEqual(await secret("vault-ca"), before);
  await lose();
  await api.delete(resources.secrets, "default", "vault-ca");
});

test("a Secret of the same name that is not ours stops the cluster", { skip }, async () => {
  const metadata = { name: "guarded-ca", namespace: "default" };
  await api.create(resources.secrets, { apiVersion: "v1", kind: "Secret", metadata });
  await using _operator = startOperator();
  await api.create(
    resources.etcdClusters,
    make("guarded", { tls: { client: { mode: "Operator" } } }),
  );
  await until("NameConflict", async () => {
    const { status } = await getCluster("guarded");
    return status?.conditions?.some((c) => /rename Secret guarded-ca/.test(c.message));
  });
  await api.delete(resources.etcdClusters, "default", "guarded");
  await api.delete(resources.secrets, "default", "guarded-ca");
});

test("given Secrets: applications get the certificate that is named for them, and no other", {
  skip,
}, async () => {
  const issuer = new Issuer(Date.now());
  const given = ["shop-web", "shop-admin", "shop-peers", "shop-apps"];
  for (const name of given) {
    const secret = issuer.issue(name, ["*.shop-peer.default.svc"], Date.now());
    await api.create(resources.secrets, { ...secret, metadata: { name, namespace: "default" } });
  }
  await using _operator = startOperator();
  const ref = (name: string) => ({ name });
  const refs = { secretRef: ref("shop-web"), clientSecretRef: ref("shop-admin") };
  const client = { mode: "Secret", ...refs };
  const peer = { mode: "Secret", secretRef: ref("shop-peers") };
  await api.create(resources.etcdClusters, make("shop", { tls: { client, peer } }));
  await settled("shop", 1);
  const published = async (wanted: string) => {
    const { data = {} } = await api.get<Secret>(resources.secrets, "default", "shop-client");
    const is = Object.keys(data).filter((key) => data[key] !== "");
    return is.sort().join() === wanted;
  };
  await until("no certificate", () => published("ca.crt,endpoints"));
  const whole = "ca.crt,endpoints,tls.crt,tls.key";
  await edit("shop", { tls: { client: { applicationSecretRef: ref("shop-apps") } } });
  await until("the applications' certificate", () => published(whole));
  assert.equal(await field("shop-client", "tls.crt"), await field("shop-apps", "tls.crt"));

  // The Secret comes back with a type that requires a certificate.
  await api.delete(resources.secrets, "default", "shop-client");
  await until("the applications' certificate again", async () => {
    const { type } = await api.get<Secret>(resources.secrets, "default", "shop-client");
    return type === "kubernetes.io/tls";
  });
  await edit("shop", { tls: { client: { applicationSecretRef: null } } });
  await until("no certificate any more", () => published("ca.crt,endpoints"));
  await api.delete(resources.etcdClusters, "default", "shop");
  for (const secret of given) await api.delete(resources.secrets, "default", secret);
});
