// Tests EtcdUser and EtcdRole on a real API server, with cert-manager and a real member.

import assert from "node:assert/strict";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  applyObject,
  documents,
  edit,
  getCluster,
  make,
  noElection,
  register,
  server,
  settled,
  skip,
  startOperator,
  wake,
  withoutRight,
} from "../../../rigs/kube/environment.ts";
import type { Member } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { NotYet, until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { createClock } from "../../../src/io/index.ts";
import { type AuthAdmin, authAdmin } from "../../../src/operator/etcd/index.ts";
import {
  apiVersion,
  conditionOf,
  type EtcdUser,
  resourceOf,
  resources,
  type Secret,
} from "../../../src/operator/types/index.ts";
import { readCertificate } from "../../../src/pki/index.ts";
import { tempDir } from "../../process/backup/backup-rig.ts";
import { filesOf, startRealMember } from "../rig/admitted-clients.ts";
import {
  createAuthority,
  defineCertManager,
  noCertManager,
  startCertManager,
} from "../rig/cert-manager.ts";
import "../rig/server.ts";

const object = (kind: string, name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name, namespace: "default" },
  spec: { clusterRef: { name: "quickstart" }, ...spec },
});

test("EtcdUser and EtcdRole refuse bad specs and say what to do", { skip }, refusesBadSpecs);
test(
  "EtcdUser: cert-manager's certificates work, and a gateway client holds up authentication",
  {
    skip: skip || noCertManager,
  },
  issuesAndEnables,
);
register({
  "EtcdUser: a due certificate is renewed, and the user keeps client TLS on": renewsAndHolds,
});
test(
  "an operator without the rights for EtcdUser is ready, and manages clusters",
  {
    skip,
  },
  servesWithoutRights,
);

async function refusesBadSpecs(): Promise<void> {
  const create = (kind: string, name: string, spec: object) =>
    api.create(resourceOf(kind), object(kind, name, spec));
  for (const [kind, name, spec, message] of [
    ["EtcdUser", "root", {}, /put root into spec.roles/],
    ["EtcdUser", "a", { name: "root" }, /another name than root/],
    ["EtcdUser", "a", { name: "a\nb" }, /spec.name/],
    ["EtcdUser", "a".repeat(65), {}, /at most 64 characters/],
    ["EtcdUser", "a", { authentication: { passwordSecretRef: { name: "s" } } }, /type to Password/],
    ["EtcdRole", "root", {}, /built in/],
    ["EtcdRole", "a", { permissions: [{ access: "Read" }] }, /exactly one of/],
    ["EtcdRole", "a", { permissions: [{ access: "Read", key: "a", prefix: "" }] }, /exactly one/],
    [
      "EtcdRole",
      "a",
      { permissions: [{ access: "Read", range: { from: "b", to: "a" } }] },
      /after/,
    ],
  ] as const) {
    await assert.rejects(create(kind, name, spec), message);
  }
  await create("EtcdUser", "fixed", {});
  const change = (spec: object) => api.patch(resources.etcdUsers, "default", "fixed", { spec });
  await assert.rejects(change({ name: "other" }), /cannot rename/);
  await assert.rejects(change({ clusterRef: { name: "other" } }), /clusterRef cannot change/);
  await assert.rejects(change({ secretName: "other" }), /secretName cannot change/);
  await assert.rejects(change({ authentication: { type: "Password" } }), /cannot add a password/);
  await change({ authentication: { type: "ExternalCertificate" }, roles: ["root"] });
  await api.delete(resources.etcdUsers, "default", "fixed");
}

async function issuesAndEnables(): Promise<void> {
  await defineCertManager();
  await using _manager = startCertManager();
  await createAuthority("users");
  const example = documents("manifests/examples/users.yaml");
  for (const it of example) {
    await applyObject({ ...it, metadata: { ...it.metadata, namespace: "default" } });
  }
  {
    await using _operator = operatorWith(leadingTo(undefined));
    await userReaches("ClusterNotFound");
  }
  {
    await using _operator = startOperator([noElection]);
    const client = { mode: "CertManager", issuerRef: { name: "users" } };
    await applyObject(make("quickstart", { tls: { client } }));
    await settled("quickstart", 1);
  }
  await using dir = await tempDir();
  await using member = await startRealMember("quickstart", dir.path);
  await member.ready();
  await using _operator = operatorWith(leadingTo(member));
  assert.equal((await userReaches("Applied")).status?.secretName, "shop-credentials");

  assert.match(await ask(member, "shop-credentials", "/v3/kv/range", '{"key":"YQ=="}'), /header/);
  await edit("quickstart", { auth: { enabled: true } });
  await authReaches("quickstart", "GatewayClients");
  await edit("quickstart", { auth: { ignoredClients: ["shop"] } });
  await authReaches("quickstart", "enabled");
  const tls = await filesOf("shop-credentials");
  using shop = new Client({ endpoints: [member.endpoint], tls, requestTimeoutMs: 60_000 });
  await shop.kv.put("/shop/a", "1");
  await assert.rejects(shop.kv.put("/stock/b", "1"), /permission denied/);
  assert.match(
    await ask(member, "quickstart-operator", "/quoin/auth"),
    /"name":"shop"[^}]*"gatewayIdleSeconds":\d+/,
  );
  assert.match(await ask(member, "shop-credentials", "/quoin/auth"), /^[^[]*"revision":\d+}$/);

  // The operator has only its certificate, and sets the password that it is to log in with.
  const stringData = { username: "root", password: "given later" };
  const metadata = { name: "quickstart-root", namespace: "default" };
  const secret = { apiVersion: "v1", kind: "Secret", metadata, stringData };
  await applyObject(secret);
  await edit("quickstart", { auth: { secretRef: { name: metadata.name } } });
  const user = { name: "root", password: stringData.password };
  using root = new Client({ endpoints: [member.endpoint], tls, user });
  await until("the password of root", () => root.auth.userList());

  // cert-manager issues again when its Secret is deleted, as it does for a renewal.
  await api.delete(resources.secrets, "default", "shop-credentials-tls");
  await renewal("shop-credentials-tls", tls.cert);
  await wake("quickstart");
  const renewed = await renewal("shop-credentials", tls.cert);
  using again = new Client({
    endpoints: [member.endpoint],
    tls: renewed,
    requestTimeoutMs: 60_000,
  });
  await again.kv.put("/shop/b", "1");

  await root.auth.userRevokeRole("shop", "shop", { timeoutMs: 60_000 });
  await wake("quickstart");
  await until("the role to be back", () => shop.kv.put("/shop/a", "2"));
  for (const it of example) await api.delete(resourceOf(it.kind), "default", it.metadata.name);
  await api.delete(resources.etcdClusters, "default", "quickstart");
}

async function renewsAndHolds(): Promise<void> {
  const clock = createClock();
  const earlier = { ...clock, wallMs: () => clock.wallMs() - 76 * 86_400_000 };
  const user = object("EtcdUser", "shop", { clusterRef: { name: "aged" }, roles: ["root"] });
  {
    await using _operator = startOperator([noElection], earlier);
    await applyObject(make("aged", {}));
    await settled("aged", 1);
  }
  await using dir = await tempDir();
  await using member = await startRealMember("aged", dir.path);
  await member.ready();
  {
    await using _operator = startOperator([noElection], earlier, operatorToken, leadingTo(member));
    await applyObject(user);
    await userReaches("Applied");
  }
  const old = await filesOf("shop-credentials");
  await api.patch(resources.secrets, "default", "shop-credentials", { data: { added: "eA==" } });

  await using _operator = operatorWith(leadingTo(member));
  const tls = await renewal("shop-credentials", old.cert);
  assert.ok(readCertificate(String(tls.cert)).notAfterMs > Date.now() + 89 * 86_400_000);
  assert.notDeepEqual(tls.key, old.key);
  await edit("aged", { auth: { enabled: true } });
  await authReaches("aged", "enabled");
  using shop = new Client({ endpoints: [member.endpoint], tls, requestTimeoutMs: 60_000 });
  assert.ok((await shop.auth.userList()).users.includes("shop"));
  const { data } = await api.get<Secret>(resources.secrets, "default", "shop-credentials");
  assert.equal(data?.["added"], "eA==");

  await edit("aged", { tls: { client: { mode: "Disabled" } } });
  await until("the switch to wait for the user", async () => {
    const { message = "" } = conditionOf(await getCluster("aged"), "Degraded") ?? {};
    return message.includes("replace EtcdUser shop by");
  });
  await api.delete(resources.etcdUsers, "default", "shop");
  await api.delete(resources.etcdClusters, "default", "aged");
}

async function servesWithoutRights(): Promise<void> {
  await using _limit = await withoutRight("etcdusers", "get", "list", "watch");
  const [port] = await freePorts(1);
  const flags = [`--health-probe-bind-address=127.0.0.1:${port}`];
  const limited = server.api(operatorToken);
  await until("the rights to be gone", () =>
    limited.list(resources.etcdUsers).then(
      () => false,
      () => true,
    ),
  );
  await using _operator = operatorWith(leadingTo(undefined), ...flags);
  await applyObject(make("older", { tls: { client: { mode: "Disabled" } } }));
  assert.equal((await settled("older", 1)).status?.auth, undefined);
  await until("readiness", async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok);
  await api.delete(resources.etcdClusters, "default", "older");
}

const operatorWith = (auth: AuthAdmin, ...flags: string[]) =>
  startOperator([noElection, ...flags], createClock(), operatorToken, auth);

/** The simulated members have no address, so these calls go to the real member or nowhere. */
function leadingTo(member: Member | undefined): AuthAdmin {
  const endpoint = member?.endpoint;
  return {
    page: async (at, signal) =>
      endpoint ? authAdmin.page({ ...at, endpoint }, signal) : undefined,
    connect: (at, user) => authAdmin.connect({ ...at, endpoint: endpoint ?? assert.fail() }, user),
  };
}

const renewal = (secret: string, old: Buffer) =>
  until(`another certificate in ${secret}`, async () => {
    const files = await filesOf(secret);
    return !files.cert.equals(old) && files;
  });

const userReaches = (reason: string): Promise<EtcdUser> =>
  until(`the user to be ${reason}`, async () => {
    const user = await api.get<EtcdUser>(resources.etcdUsers, "default", "shop");
    if (conditionOf(user, "Ready")?.reason === reason) return user;
    throw new NotYet(JSON.stringify(user.status));
  });

const authReaches = (cluster: string, state: string): Promise<boolean> =>
  until(`authentication to be ${state}`, async () => {
    const auth = (await getCluster(cluster)).status?.auth;
    if ((auth?.enabled ? "enabled" : auth?.reason) === state) return true;
    throw new NotYet(JSON.stringify(auth));
  });

/** An HTTP request with the certificate of this Secret. */
async function ask(member: Member, secret: string, path: string, body?: string): Promise<string> {
  const options = { ...(await filesOf(secret)), agent: false, method: body ? "POST" : "GET" };
  return new Promise((resolve, reject) => {
    request(member.endpoint + path, options, (response) => resolve(text(response)))
      .on("error", reject)
      .end(body);
  });
}
