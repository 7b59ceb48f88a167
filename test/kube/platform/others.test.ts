// Tests objects that someone else has written too: admission, another controller, an older operator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  applyAll,
  applyObject,
  condition,
  edit,
  make,
  noElection,
  owned,
  passOver,
  podUids,
  settled,
  skip,
  startOperator,
  wake,
} from "../../../rigs/kube/environment.ts";
import { unpack } from "../../../rigs/members/member.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { RpcError } from "../../../src/client/index.ts";
import { createClock } from "../../../src/io/index.ts";
import type { AuthAdmin } from "../../../src/operator/etcd/index.ts";
import {
  apiVersion,
  type EtcdUser,
  type KubeObject,
  resources,
  type Secret,
} from "../../../src/operator/types/index.ts";
import { isIssuedBy } from "../../../src/pki/index.ts";
import { tempDir } from "../../process/backup/backup-rig.ts";
import { filesOf } from "../rig/admitted-clients.ts";
import {
  createAuthority,
  defineCertManager,
  noCertManager,
  startCertManager,
} from "../rig/cert-manager.ts";
import "../rig/server.ts";

const options = { skip: skip || noCertManager };
test("objects that admission changes are not written again and again", options, leavesOverrides);
test("an issuer that was changed under an older operator starts no switch", options, keepsIssuer);

const issuedBy = (name: string) => ({ mode: "CertManager", issuerRef: { name } });

async function leavesOverrides(): Promise<void> {
  await defineCertManager();
  await using _manager = startCertManager();
  await createAuthority("bent");
  await applyAll("test/kube/testdata/overrides.yaml");
  await until("the policy to be in force", async () => {
    const metadata = {
      name: "trial",
      namespace: "default",
      labels: { "quoin.dev/cluster": "bent" },
    };
    const secret: Secret = { apiVersion: "v1", kind: "Secret", metadata, data: { a: "eA==" } };
    return (await api.create(resources.secrets, secret, undefined, "dryRun")).data?.["added"];
  });
  await using operator = startOperator([noElection], createClock(), operatorToken, unreachable);
  await applyObject(make("bent", { tls: { client: issuedBy("bent") } }));
  const metadata = { name: "bent-app", namespace: "default" };
  await applyObject({
    apiVersion,
    kind: "EtcdUser",
    metadata,
    spec: { clusterRef: { name: "bent" } },
  });
  await settled("bent", 1);
  const userIsSeen = (generation: number) =>
    until("the user's Secret", async () => {
      const user = await api.get<EtcdUser>(resources.etcdUsers, "default", "bent-app");
      return user.status?.observedGeneration === generation && user.status.secretName;
    });
  await userIsSeen(1);
  const peers = await api.get(resources.services, "default", "bent-peer");
  const { uid = "" } = (await api.get(resources.secrets, "default", "bent-root")).metadata;
  const second = { apiVersion: "v1", kind: "Secret", name: "bent-root", uid };
  await api.patch(resources.services, "default", "bent-peer", {
    metadata: { ownerReferences: [...(peers.metadata.ownerReferences ?? []), second] },
  });

  const writes = () =>
    operator.log.filter((line) => line.includes('"msg":"acting') && line.includes("default/bent"));
  const before = writes();
  assert.match(before.join(), /writing Secret bent-app-credentials/);
  await api.patch(resources.etcdUsers, "default", "bent-app", {
    spec: { deletionPolicy: "Retain" },
  });
  await userIsSeen(2);
  await passOver("bent");
  assert.equal(condition(await settled("bent", 1), "Ready"), "True Serving");
  assert.deepEqual(writes(), before);
  await until("the warning", async () => {
    const { items } = await api.list(resources.events, { namespace: "default" });
    return /check Service bent-peer, .*Certificate bent-server/.test(JSON.stringify(items));
  });
  await api.delete(resources.etcdUsers, "default", "bent-app");
  await api.delete(resources.etcdClusters, "default", "bent");
}

/** The simulated members have no Auth service. */
const unreachable: AuthAdmin = {
  page: async () => undefined,
  connect: () => {
    throw new RpcError(14, "no member answers", "");
  },
};

async function keepsIssuer(): Promise<void> {
  await defineCertManager();
  await using _manager = startCertManager();
  await using dir = await tempDir();
  const home = `${unpack(commitOf["0.1"], dir.path)}/src/operator`;
  const older = {
    ...(await import(`${home}/operator.ts`)),
    ...(await import(`${home}/options.ts`)),
    ...(await import(`${home}/runtime/index.ts`)),
  };
  await createAuthority("first");
  await createAuthority("second");
  {
    await using _older = startOperator(
      [noElection],
      createClock(),
      operatorToken,
      undefined,
      older,
    );
    await applyObject(
      make("moved", { tls: { client: issuedBy("first"), peer: issuedBy("first") } }),
    );
    await settled("moved", 1);
    await edit("moved", { tls: { client: issuedBy("second"), peer: issuedBy("second") } });
    for (const role of ["server", "operator", "peer", "client-tls"])
      await isOfSecond(`moved-${role}`);
    await wake("moved");
    await isOfSecond("moved-client");
    assert.equal((await settled("moved", 1)).status?.tlsPorts, undefined);
  }
  const identities = (objects: readonly KubeObject[]) =>
    objects.map(({ metadata: { name, uid, generation } }) => [name, uid, generation]);
  const state = async () => ({
    pods: await podUids("moved"),
    sets: identities(await owned(resources.statefulSets, "moved")),
    certificates: identities(await owned(resources.certificates, "moved")),
    secrets: identities(await owned(resources.secrets, "moved")),
    published: await filesOf("moved-client"),
  });
  const before = await state();
  await using _operator = startOperator([noElection]);
  await passOver("moved");
  await passOver("moved");
  const { status } = await settled("moved", 1);
  assert.equal(status?.tlsPorts?.client?.source.issuerRef?.name, "second");
  assert.deepEqual(await state(), before);
  await api.delete(resources.etcdClusters, "default", "moved");
}

const isOfSecond = (secret: string): Promise<boolean> =>
  until(`a certificate of the second issuer in ${secret}`, async () => {
    const leaf = await filesOf(secret);
    const authority = await filesOf("second-root");
    return isIssuedBy(String(leaf.cert), String(authority.cert));
  });
