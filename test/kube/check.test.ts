// Tests `kubectl quoin check` with a real API server and operator. Each mend runs in a shell, as printed.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { symlinkSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { root } from "../../rigs/checkout.ts";
import { admin, operatorToken, scopedToken } from "../../rigs/kube/api-server.ts";
import {
  api,
  applyObject,
  edit,
  getCluster,
  make,
  noElection,
  skip as noServer,
  owned,
  server,
  settled,
  startOperator,
} from "../../rigs/kube/environment.ts";
import { pathWithKubectl } from "../../rigs/kube/kubectl.ts";
import { endings } from "../../rigs/kube/kubelet.ts";
import { type CheckReport, mendIn } from "../../rigs/kube/mends.ts";
import type { Member } from "../../rigs/members/member.ts";
import { NotYet, until } from "../../rigs/until.ts";
import { archiverStatusMessage } from "../../src/backup/index.ts";
import { RpcError } from "../../src/client/index.ts";
import { createClock } from "../../src/io/index.ts";
import { labelMember, labelZone } from "../../src/operator/cluster/objects/index.ts";
import { type AuthAdmin, authAdmin } from "../../src/operator/etcd/index.ts";
import { Operator } from "../../src/operator/operator.ts";
import { parseOptions } from "../../src/operator/options.ts";
import { KubeApi, resource } from "../../src/operator/runtime/index.ts";
import { type Deployment, type Pod, resources } from "../../src/operator/types/index.ts";
import { rules } from "../../src/plugin/check/rules.ts";
import { runPlugin } from "../../src/plugin/index.ts";
import { helmPath, noHelm } from "../charts/helm.ts";
import { tempDir } from "../process/backup/backup-rig.ts";
import { startRealMember } from "./rig/admitted-clients.ts";
import { says } from "./rig/backup-jobs.ts";
import { kubectl } from "./rig/deletions.ts";
import { makeSchedule } from "./rig/objects.ts";
import "./rig/server.ts";

const skip = noServer || noHelm;
const zones = ["east", "north", "west"];

async function quoin(command: string, token = admin): Promise<{ code: number; text: string }> {
  let text = "";
  const print = (more: string): void => {
    text += more;
  };
  const code = await runPlugin(command.split(" "), {
    clock: createClock(),
    signal: new AbortController().signal,
    connect: () => ({ api: server.api(token), namespace: "default" }),
    stdout: print,
    stderr: print,
  });
  return { code, text };
}

async function reportOf(cluster: string, token = admin): Promise<CheckReport> {
  const { text } = await quoin(
    `check ${cluster} -o json --kubeconfig=${server.kubeconfig(admin)}`,
    token,
  );
  return JSON.parse(text).clusters[0];
}

const namesWith = ({ checks }: CheckReport, result: string): string[] =>
  checks.filter((it) => it.result === result).map((it) => it.name);

/** The node of each member. This API server has no scheduler, and no kubelet that ends a bound pod. */
const nodeOf = new Map<string, string>();

async function tendPods(cluster: string): Promise<void> {
  for (const { metadata, spec } of await owned<Pod>(resources.pods, cluster)) {
    const { name, labels = {}, deletionTimestamp } = metadata;
    if (labels["quoin.dev/component"] !== "member") continue;
    const node = nodeOf.getOrInsert(labels[labelMember] ?? "", zones[nodeOf.size % 3] ?? "");
    const binding = {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name, namespace: "default" },
      target: { name: node },
    };
    if (!spec?.nodeName) await api.create(resource("v1", "Binding", "bindings"), binding);
    else if (deletionTimestamp) await kubectl("delete", "pod", name, "--force", "--wait=false");
  }
}

const reaches = (cluster: string, name: string, result: string): Promise<string> =>
  until(
    `${name} to be ${result}`,
    async () => {
      await tendPods(cluster);
      const found = (await reportOf(cluster)).checks.find((it) => it.name === name);
      if (found?.result === result) return found.message;
      throw new NotYet(JSON.stringify(found));
    },
    60,
    500,
  );

const allPass = (cluster: string): Promise<unknown> =>
  until(
    "all checks to pass",
    async () => {
      await tendPods(cluster);
      const left = (await reportOf(cluster)).checks.filter((it) => it.result !== "passed");
      if (left.length > 0) throw new NotYet(JSON.stringify(left));
      return true;
    },
    60,
    500,
  );

class WithArchiverLog extends KubeApi {
  override async *logs(): AsyncGenerator<string> {
    const status = { state: "Archiving", history: "h", completeTime: new Date().toISOString() };
    yield JSON.stringify({ msg: archiverStatusMessage, status });
  }
}

/** No controller of Deployments runs here. */
async function startArchiver(schedule: string): Promise<void> {
  const name = `${schedule}-archiver`;
  const { spec } = await until(name, () =>
    api.get<Deployment>(resources.deployments, "default", name),
  );
  const metadata = { name, namespace: "default", labels: spec?.template.metadata?.labels ?? {} };
  await api.create(resources.pods, {
    apiVersion: "v1",
    kind: "Pod",
    metadata,
    spec: spec?.template.spec,
  });
  const container = { name: "quoin", image: "x", imageID: "x", ready: true, restartCount: 0 };
  const status = {
    phase: "Running",
    containerStatuses: [{ ...container, state: { running: {} } }],
  };
  await api.patch({ ...resources.pods, subresource: "status" }, "default", name, { status });
}

/** The simulated members have no Auth service, so a real member answers for them once it runs. */
function operatorWith(real: () => Member | undefined) {
  const auth: AuthAdmin = {
    async page(at, signal) {
      const endpoint = real()?.endpoint;
      return endpoint ? authAdmin.page({ ...at, endpoint }, signal) : undefined;
    },
    connect(at, user) {
      const endpoint = real()?.endpoint;
      if (endpoint === undefined) throw new RpcError(14, "no member answers", "");
      return authAdmin.connect({ ...at, endpoint }, user);
    },
  };
  const program = { Operator, parseOptions, KubeApi: WithArchiverLog };
  return startOperator([noElection], undefined, operatorToken, auth, program);
}

const setReadyOperators = (readyReplicas: number): Promise<unknown> =>
  api.patch({ ...resources.deployments, subresource: "status" }, "quoin-system", "quoin-operator", {
    status: { replicas: 1, readyReplicas },
  });

async function addNodes(): Promise<void> {
  for (const name of zones) {
    const node = {
      apiVersion: "v1",
      kind: "Node",
      metadata: { name, labels: { [labelZone]: name } },
    };
    await api.apply(resource("v1", "Node", "nodes"), node, { force: true });
  }
}

/** Runs a line in `folder`, with the tools that a mend may name. */
async function paste(line: string, folder: string): Promise<void> {
  const PATH = [dirname(helmPath ?? ""), pathWithKubectl].join(delimiter);
  const env = { PATH, HOME: folder, KUBECONFIG: server.kubeconfig(admin) };
  await promisify(execFile)("bash", ["-o", "pipefail", "-c", line], { cwd: folder, env });
}

test("no cluster and a wrong argument are refused", { skip }, async () => {
  for (const command of ["check", "check -A", "check absent", "check -o json"])
    assert.equal((await quoin(command)).code, 1, command);
  assert.equal((await quoin("check a -A")).code, 2);
  const { code, text } = await quoin("check --skip=zone");
  assert.equal(code, 2);
  for (const [name] of rules) assert.ok(text.includes(name), name);
});

test("each mend makes its check pass", { skip }, async (t) => {
  await using dir = await tempDir();
  await using members = new AsyncDisposableStack();
  symlinkSync(join(root, "charts"), join(dir.path, "charts"));
  await addNodes();
  const overNodes = {
    maxSkew: 1,
    topologyKey: "kubernetes.io/hostname",
    whenUnsatisfiable: "ScheduleAnyway",
  };
  const spec = {
    tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } },
    etcdOptions: { quotaBackendBytes: 300 << 20 },
    resources: { limits: { cpu: "1" } },
    pod: { topologySpreadConstraints: [overNodes] },
  };
  await api.create(resources.etcdClusters, make("a", spec));
  await api.create(resources.etcdBackupSchedules, makeSchedule("nightly", { suspend: true }));
  await setReadyOperators(1);
  assert.ok(namesWith(await reportOf("a"), "unknown").includes("tls"), "without a status");

  let real: Member | undefined;
  await using _operator = operatorWith(() => real);
  await settled("a", 1);
  const mended = new Set<string>();
  const follow = async (name: string): Promise<void> => {
    // The cluster's status follows that of its schedule, so a mend may appear a moment later.
    const line = await until(`a mend for ${name}`, async () =>
      mendIn(await reaches("a", name, "failed"), "kubectl"),
    );
    t.diagnostic(line);
    await paste(line, dir.path);
    mended.add(name);
  };
  const mend = async (...names: string[]): Promise<void> => {
    for (const name of names) {
      await follow(name);
      await reaches("a", name, "passed");
    }
  };
  await mend("bucket", "backup-ready", "after-loss", "verify", "retention", "continuous");
  await startArchiver("nightly");
  await mend("rpo", "encryption", "version", "compaction", "memory", "priority", "network-policy");
  // The first mend lets clients go on without TLS, and the second refuses them.
  await follow("tls");
  await mend("tls", "replicas", "zones", "deletion-protection");
  await kubectl("delete", "validatingadmissionpolicybinding", "namespace-deletion.quoin.dev");
  await mend("deletion-protection");
  real = members.use(await startRealMember("a", dir.path));
  await mend("auth", "disk");
  await allPass("a");
  // These two have no mend that a shell could run.
  assert.deepEqual(
    rules.map(([name]) => name).filter((it) => !mended.has(it)),
    ["placement", "allow-lists"],
  );
  const { spec: last } = await edit("a", {});
  assert.deepEqual(last.pod?.topologySpreadConstraints?.[0], overNodes);
  const { code, text } = await quoin("check -A");
  assert.equal(code, 0, text);
  assert.match(text, /a-backup-key: .*\n {2}a-ca: .*\n$/);

  await edit("a", { clientService: { type: "NodePort" } });
  await reaches("a", "allow-lists", "failed");
  assert.equal((await quoin("check a")).code, 1);
  assert.equal((await quoin("check a --skip=allow-lists --skip=after-loss,backup-ready")).code, 0);
  await edit("a", { clientService: null });
  await reaches("a", "allow-lists", "passed");
});

test("production.yaml passes", { skip }, async () => {
  await using dir = await tempDir();
  await using members = new AsyncDisposableStack();
  let real: Member | undefined;
  await addNodes();
  await setReadyOperators(1);
  await kubectl("delete", "etcdbackupschedule/nightly", "pod/nightly-archiver");
  await using _operator = operatorWith(() => real);
  endings.set("look-up-job", () =>
    says({ outcome: "Succeeded", message: "Nothing.", empty: true, seconds: {} }),
  );
  const secrets =
    "age-keygen -o identity && kubectl create secret generic backup-key --from-file=identity && kubectl create secret generic s3-keys";
  await paste(
    `${secrets} && kubectl apply -f ${root}/manifests/examples/production.yaml`,
    dir.path,
  );
  // The cluster settles only once authentication is on, which needs the real member.
  await until("three voters", async () => (await getCluster("orders")).status?.readyReplicas === 3);
  real = members.use(await startRealMember("orders", dir.path));
  await startArchiver("nightly");
  await allPass("orders");
  const kept = (await reportOf("orders")).secrets.map((it) => it.name);
  assert.deepEqual(kept.toSorted(), ["backup-key", "orders-ca", "s3-keys"]);
});

test("a missing permission or operator gives unknown, and no failure", { skip }, async () => {
  const group = "rbac.authorization.k8s.io";
  const common = { apiVersion: `${group}/v1`, metadata: { name: "reader", namespace: "default" } };
  const role = {
    rules: [{ apiGroups: ["quoin.dev"], resources: ["etcdclusters"], verbs: ["get"] }],
  };
  const subjects = [{ kind: "ServiceAccount", name: "quoin-operator", namespace: "scoped" }];
  const binding = { subjects, roleRef: { apiGroup: group, kind: "Role", name: "reader" } };
  assert.equal((await quoin("check orders", scopedToken)).code, 1);
  await applyObject({ ...common, kind: "Role", ...role });
  await applyObject({ ...common, kind: "RoleBinding", ...binding });
  const report = await until("the Role", () => reportOf("orders", scopedToken));
  const known = [
    "replicas",
    "version",
    "disk",
    "memory",
    "compaction",
    "after-loss",
    "tls",
    "auth",
  ];
  assert.deepEqual(namesWith(report, "passed"), known);
  assert.deepEqual(namesWith(report, "failed"), []);
  assert.ok("secretsProblem" in report);
  assert.equal((await quoin("check orders", scopedToken)).code, 0);

  await setReadyOperators(0);
  const stale = ["placement", "disk", "backup-ready", "after-loss", "tls", "auth"];
  assert.deepEqual(namesWith(await reportOf("orders"), "unknown"), stale);
});
