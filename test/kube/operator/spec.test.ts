// Tests the validation rules of EtcdCluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, edit, getCluster, make, skip } from "../../../rigs/kube/environment.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

const windows = (change: object) => ({
  maintenanceWindows: [{ start: "02:00", end: "04:00", ...change }],
});

const template = (clientSecretTemplate: object): object => ({ clientSecretTemplate });
const refusals: [what: string, name: string, spec: object, message: RegExp][] = [
  ["no replicas", "bad", { replicas: 0 }, /delete the EtcdCluster/],
  ["eight replicas", "bad", { replicas: 8 }, /at most 7/],
  ["a long name", `a${"b".repeat(40)}`, {}, /shorten metadata.name/],
  ["a name with a dot", "a.b", {}, /use only a-z/],
  ["no storage size", "bad", { storage: {} }, /size/],
  ["a zero size", "bad", { storage: { size: "0" } }, /above 0/],
  ["an operator's flag", "bad", { extraArgs: ["--initial-cluster=x"] }, /operator sets itself/],
  ["a typed flag as extra", "bad", { extraArgs: ["--snapshot-count=5"] }, /spec.etcdOptions/],
  ["what is no flag", "bad", { extraArgs: ["rm -rf"] }, /extraArgs/],
  ["ETCD_ variables", "bad", { pod: { env: [{ name: "ETCD_NAME", value: "x" }] } }, /ETCD_\*/],
  ["a short election", "bad", { etcdOptions: { electionTimeout: 200 } }, /5 times/],
  ["a retention alone", "bad", { etcdOptions: { autoCompactionRetention: "1h" } }, /together/],
  ["our labels", "bad", { pod: { labels: { "quoin.dev/x": "y" } } }, /outside quoin.dev/],
  [
    "our labels on the Secret",
    "bad",
    template({ labels: { "quoin.dev/x": "y" } }),
    /outside quoin.dev/,
  ],
  ["a key with a space", "bad", template({ annotations: { "a b": "c" } }), /write each key as/],
  ["a hasty repair", "bad", { repair: { gracePeriod: "5s" } }, /at least 10s/],
  ["a period that is none", "bad", { repair: { gracePeriod: "soon" } }, /gracePeriod/],
  [
    "an issuer for none",
    "bad",
    { tls: { client: { issuerRef: { name: "a" } } } },
    /mode to CertManager/,
  ],
  ["no issuer", "bad", { tls: { peer: { mode: "CertManager" } } }, /name the issuer/],
  [
    "half a pair of Secrets",
    "bad",
    { tls: { client: { mode: "Secret", secretRef: { name: "a" } } } },
    /needs both/,
  ],
  [
    "a certificate for applications in another mode",
    "bad",
    { tls: { client: { mode: "Operator", applicationSecretRef: { name: "a" } } } },
    /mode .*Secret.*remove .*applicationSecretRef/,
  ],
  [
    "the operator's identity for applications",
    "bad",
    {
      tls: {
        client: {
          mode: "Secret",
          secretRef: { name: "a" },
          clientSecretRef: { name: "b" },
          applicationSecretRef: { name: "b" },
        },
      },
    },
    /invalid.*: [^;\]]*tls.client.applicationSecretRef [^;\]]*identity$/,
  ],
  ["certificates for minutes", "bad", { tls: { certificateDuration: "1m" } }, /at least 10m/],
  ["an authority for no days", "bad", { tls: { authorityDuration: "0d" } }, /at least 24h/],
  ["a long overlap", "bad", { tls: { client: { issuerOverlap: "4w2d1s" } } }, /at most 30d/],
  ["a grace period in days", "bad", { repair: { gracePeriod: "1d" } }, /gracePeriod/],
  ["a restart without a time", "bad", { restart: { requestedAt: "now" } }, /date-time/],
  ["a leader change without a time", "bad", { leaderChange: { member: "a" } }, /requestedAt/],
  ["a blanket approval", "bad", { updateStrategy: { approved: "yes" } }, /awaitingApproval/],
  ["a window's bad start", "bad", windows({ start: "2am" }), /write start as HH:MM/],
  ["a window's bad end", "bad", windows({ end: "24:00" }), /for midnight use 00:00/],
  ["a window's bad day", "bad", windows({ days: ["Monday"] }), /"Mon", "Tue"/],
  ["a window's bad zone", "bad", windows({ timeZone: "Europe/Nowhere" }), /IANA name/],
  [
    "a last backup by no schedule",
    "bad",
    { hibernation: { backup: { scheduleRef: { name: "A/b" } } } },
    /name of an EtcdBackupSchedule/,
  ],
  ["a bad version", "bad", { version: "latest" }, /version/],
];

for (const [what, name, spec, message] of refusals) {
  test(`the API server refuses ${what}`, { skip }, async () => {
    await assert.rejects(api.create(resources.etcdClusters, make(name, spec)), (error) => {
      assert.ok(error instanceof KubeError);
      assert.equal(error.status, 422);
      assert.match(error.message, message);
      return true;
    });
  });
}

test("the durations of TLS take days and weeks", { skip }, async () => {
  for (const period of ["1d", "4w2d", "1d12h", "720h"]) {
    const client = { issuerOverlap: period };
    const tls = { certificateDuration: period, authorityDuration: period, client };
    const cluster = make("days", { tls });
    const made = await api.create(resources.etcdClusters, cluster, undefined, "strictDryRun");
    assert.partialDeepStrictEqual(made.spec.tls, tls);
  }
});

test("the API server accepts another mode of TLS, and refuses settings that contradict it", {
  skip,
}, async () => {
  const tls = { client: { mode: "Operator" } };
  await api.create(resources.etcdClusters, make("sealed", { tls, paused: true }));
  await edit("sealed", { tls: { client: { mode: "Disabled" } } });
  const closed = edit("sealed", { tls: { client: { mode: "Disabled", allowPlaintext: false } } });
  await assert.rejects(closed, /remove tls.client.allowPlaintext/);
  const long = edit("sealed", { tls: { client: { issuerOverlap: "721h" } } });
  await assert.rejects(long, /issuerOverlap to at most 30d/);
  await api.delete(resources.etcdClusters, "default", "sealed");
});

test("the API server accepts another size or class and serves scale", {
  skip,
}, async () => {
  const storage = { size: "2Gi", storageClassName: "fast" };
  await api.create(resources.etcdClusters, make("storage", { storage, paused: true }));
  const status = { clusterID: "1" };
  await api.patch({ ...resources.etcdClusters, subresource: "status" }, "default", "storage", {
    status,
  });
  const other = { size: "1Gi", storageClassName: "slow" };
  await edit("storage", { storage: other });
  assert.deepEqual((await getCluster("storage")).spec.storage, other);
  const scale = { ...resources.etcdClusters, subresource: "scale" };
  await api.patch(scale, "default", "storage", { spec: { replicas: 3 } });
  assert.equal((await getCluster("storage")).spec.replicas, 3);
  await api.delete(resources.etcdClusters, "default", "storage");
});
