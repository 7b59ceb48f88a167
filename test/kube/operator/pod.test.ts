// Tests the rules of spec.pod and of every job, and what the API server says about their open objects.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  edit,
  getCluster,
  make,
  podUids,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { makeBackup } from "../rig/objects.ts";
import "../rig/server.ts";

const container = (more: object = {}) => ({ name: "side", image: "i", ...more });
const mount = (mountPath: string, name = "v") => [{ name, mountPath }];
const volumes = [{ name: "v", emptyDir: {} }];
const secretRef = { name: "s" };

type Refusal = [what: string, settings: object, message: RegExp];

const everywhere: Refusal[] = [
  [
    "Quoin's container name",
    { initContainers: [container({ name: "quoin" })] },
    /other than quoin/,
  ],
  ["a container without an image", { initContainers: [{ name: "a" }] }, /image: Required/],
  ["a container twice", { initContainers: [container(), container()] }, /Duplicate value/],
  ["the volume data", { volumes: [{ name: "data" }] }, /volume name other than/],
  ["a certificate's volume", { volumes: [{ name: "tls-peer" }] }, /volume name other than/],
  [
    "a mount in the data",
    { volumes, volumeMounts: mount("/var/lib/quoin/x") },
    /mountPath outside/,
  ],
  ["a mount by way of dots", { volumes, volumeMounts: mount("/tmp/../scratch") }, /should match/],
  ["a second mount of the data", { volumeMounts: mount("/x", "data") }, /your own volumes/],
  ["a mount without a volume", { volumeMounts: mount("/x") }, /add .*volume .*volumeMounts/],
  [
    "a container's mount without a volume",
    { initContainers: [container({ volumeMounts: mount("/x") })] },
    /add .*volume .*initContainers/,
  ],
  ["a variable without a value", { env: [{ name: "A" }] }, /value .*valueFrom/],
  ["a server's variable", { env: [{ name: "ETCD_NAME", valueFrom: {} }] }, /ETCD_\*/],
  ["a server's prefix", { envFrom: [{ prefix: "ETCD_", secretRef }] }, /not start with ETCD_/],
  ["no source of variables", { envFrom: [{}] }, /secretRef .*configMapRef/],
  ["root with runAsNonRoot", { securityContext: { runAsUser: 0 } }, /other than 0/],
  ["no time to stop", { terminationGracePeriodSeconds: 0 }, /greater than or equal to 1/],
];

const ofMembers: Refusal[] = [
  ["a member's port", { containers: [container({ ports: [{ containerPort: 2381 }] })] }, /listens/],
  [
    "a member's port name",
    { containers: [container({ ports: [{ name: "metrics", containerPort: 80 }] })] },
    /port name other than/,
  ],
  [
    "one name in both lists",
    { containers: [container()], initContainers: [container()] },
    /different names/,
  ],
  ["a probe without a period", { probes: { startup: { periodSeconds: 0 } } }, /periodSeconds/],
];

const ofJobs: Refusal[] = [
  ["a backup's variable", { env: [{ name: "BACKUP_NAME", value: "x" }] }, /BACKUP_NAME/],
];

const tryCluster = (spec: object) =>
  api.create(resources.etcdClusters, make("tried", spec), undefined, "strictDryRun");
const tryBackup = (spec: object) =>
  api.create(resources.etcdBackups, makeBackup("tried", spec), undefined, "strictDryRun");

test("the API server refuses pod settings that collide with the operator's", {
  skip,
}, async () => {
  for (const [what, pod, message] of [...everywhere, ...ofMembers]) {
    await assert.rejects(tryCluster({ pod }), message, `spec.pod: ${what}`);
  }
  for (const [what, job, message] of [...everywhere, ...ofJobs]) {
    await assert.rejects(tryCluster({ job }), message, `spec.job: ${what}`);
    await assert.rejects(tryBackup({ job }), message, `a backup: ${what}`);
  }
});

test("the API server accepts settings that only resemble the operator's", { skip }, async () => {
  const volumeMounts = [...mount("/etc/quoin-extra"), ...mount("/home/nonroot/.aws/")];
  const securityContext = { runAsUser: 0, runAsNonRoot: false };
  const job = { volumes, volumeMounts, securityContext, env: [{ name: "A", value: "" }] };
  const containers = [container({ volumeMounts: mount("/var/lib/quoin", "data") })];
  await tryCluster({ pod: { ...job, containers }, job });
  await tryBackup({ job });
});

test("a misspelt field of a container is reported and restarts no member", { skip }, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  await api.create(resources.etcdClusters, make("misspelt", { replicas: 1 }));
  await settled("misspelt", 1);
  const before = await podUids("misspelt");
  await edit("misspelt", { pod: { containers: [container({ comand: ["x"] })] } });
  await until("the field to be named", async () => {
    const { conditions = [] } = (await getCluster("misspelt")).status ?? {};
    return conditions.some((c) => c.reason === "StepFailed" && c.message.includes("comand"));
  });
  assert.deepEqual(await podUids("misspelt"), before);
  await api.delete(resources.etcdClusters, "default", "misspelt");
});
