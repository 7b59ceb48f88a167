// The API server, operator and helpers that the tests of one process share.

import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { createClock, createLogger, createRandom } from "../../src/io/index.ts";
import type { AuthAdmin } from "../../src/operator/etcd/index.ts";
import { Operator } from "../../src/operator/operator.ts";
import { parseOptions } from "../../src/operator/options.ts";
import { KubeApi, type Resource } from "../../src/operator/runtime/index.ts";
import {
  type EtcdCluster,
  type KubeObject,
  resourceOf,
  resources,
} from "../../src/operator/types/index.ts";
import type { Clock } from "../../src/ports/index.ts";
import { root } from "../checkout.ts";
import { quoin } from "../members/member.ts";
import { until } from "../until.ts";
import {
  type ApiServer,
  admin,
  missingTools,
  operatorToken,
  type Release,
  startApiServer,
} from "./api-server.ts";
import { FakeEtcd, runKubelet } from "./kubelet.ts";

const testPath = relative(root, process.argv[1] ?? root);
/** A file of tests runs on one release: the newest, unless its path has the word `oldest` or `next`. */
const release: Release =
  (["oldest", "next"] as const).find((word) => testPath.includes(word)) ?? "newest";
export const skip = missingTools(release);

/** Registers tests by their titles. They are skipped without the API server. */
export function register(tests: Readonly<Record<string, () => Promise<void>>>): void {
  for (const [title, body] of Object.entries(tests)) test(title, { skip }, body);
}

export let server: ApiServer;
export let api: KubeApi;
export const etcd = new FakeEtcd();
const nodes = new AbortController();
let kubelet: Promise<void>;

const extra: Record<string, Resource> = {
  CustomResourceDefinition: {
    group: "apiextensions.k8s.io",
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    plural: "customresourcedefinitions",
  },
  Namespace: { group: "", apiVersion: "v1", kind: "Namespace", plural: "namespaces" },
  ServiceAccount: {
    group: "",
    apiVersion: "v1",
    kind: "ServiceAccount",
    plural: "serviceaccounts",
  },
  StorageClass: {
    group: "storage.k8s.io",
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    plural: "storageclasses",
  },
  Issuer: { ...resources.certificates, kind: "Issuer", plural: "issuers" },
  Deployment: { group: "apps", apiVersion: "apps/v1", kind: "Deployment", plural: "deployments" },
};
for (const [kind, plural] of [
  ["ClusterRole", "clusterroles"],
  ["ClusterRoleBinding", "clusterrolebindings"],
  ["Role", "roles"],
  ["RoleBinding", "rolebindings"],
] as const) {
  const group = "rbac.authorization.k8s.io";
  extra[kind] = { group, apiVersion: `${group}/v1`, kind, plural };
}
for (const [kind, plural] of [
  ["MutatingAdmissionPolicy", "mutatingadmissionpolicies"],
  ["MutatingAdmissionPolicyBinding", "mutatingadmissionpolicybindings"],
  ["ValidatingAdmissionPolicy", "validatingadmissionpolicies"],
  ["ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings"],
] as const) {
  const group = "admissionregistration.k8s.io";
  extra[kind] = { group, apiVersion: `${group}/v1`, kind, plural };
}

/** Starts the API server, applies install.yaml, and starts the stand-in for nodes. */
export async function setUp(beforeInstall: readonly (() => Promise<void>)[] = []): Promise<void> {
  // A new release may ask new things of its store, so Quoin is that store.
  server = await startApiServer(release, release === "next" ? quoin : undefined);
  api = server.api(admin);
  for (const step of beforeInstall) await step();
  await applyAll("manifests/install.yaml");
  await until("the new definition to be served", async () => {
    const object = make("probe", { paused: true, repair: { automatic: true } });
    const { spec } = await api.create(resources.etcdClusters, object);
    await api.delete(resources.etcdClusters, "default", "probe");
    return spec.repair?.automatic === true;
  });
  kubelet = runKubelet(api, etcd, nodes.signal);
}

export function documents(path: string): KubeObject[] {
  const text = readFileSync(join(root, path), "utf8");
  return parseAllDocuments(text)
    .map((document) => document.toJS() as KubeObject | null)
    .filter((object) => object !== null);
}

/** Applies a manifest as kubectl would. */
export async function applyAll(path: string): Promise<void> {
  for (const object of documents(path)) await applyObject(object);
}

export async function applyObject(object: KubeObject): Promise<void> {
  const resource = extra[object.kind] ?? resourceOf(object.kind);
  await until(`${object.kind} to be accepted`, () => api.apply(resource, object, { force: true }));
}

export async function stopNodes(): Promise<void> {
  nodes.abort();
  await kubelet;
}

export async function tearDown(): Promise<void> {
  await stopNodes();
  await server?.[Symbol.asyncDispose]();
}

export const make = (name: string, spec: object, namespace = "default"): EtcdCluster =>
  ({
    apiVersion: "quoin.dev/v1alpha1",
    kind: "EtcdCluster",
    metadata: { name, namespace },
    spec: { replicas: 1, storage: { size: "1Gi" }, ...spec },
  }) as EtcdCluster;

export interface Running extends AsyncDisposable {
  readonly outcome: Promise<string>;
  readonly log: string[];
}

/** An operator with the rights of install.yaml, or with those of another token. */
export function startOperator(
  args: string[] = [],
  clock = createClock(),
  token = operatorToken,
  auth?: AuthAdmin,
  program = { Operator, parseOptions, KubeApi },
): Running {
  const stop = new AbortController();
  const options = program.parseOptions(
    ["--metrics-bind-address=127.0.0.1:0", "--health-probe-bind-address=127.0.0.1:0", ...args],
    {},
  );
  const log: string[] = [];
  const write = (line: string) => log.push(line);
  const logger = createLogger({ level: "debug", write });
  const operator = new program.Operator(options, {
    api: server.api(token, program.KubeApi),
    etcd,
    ...(auth ? { auth } : {}),
    clock,
    random: createRandom(),
    logger,
    endpointOf: (pod) =>
      pod.status?.phase === "Running"
        ? `http://${pod.metadata.labels?.["quoin.dev/member"]}`
        : undefined,
  });
  const outcome = operator.run(stop.signal);
  return {
    outcome,
    log,
    async [Symbol.asyncDispose]() {
      stop.abort();
      await outcome;
      if (process.env["OPERATOR_LOG"]) process.stderr.write(log.join(""));
    },
  };
}

/** A busy machine could cost an operator its lease. */
export const noElection = "--leader-elect=false";

interface Rule {
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

/** Takes verbs on one resource from the operator, until the result is disposed. */
export async function withoutRight(plural: string, ...verbs: string[]): Promise<AsyncDisposable> {
  const role = documents("manifests/install.yaml").find(
    ({ kind, metadata }) => kind === "ClusterRole" && metadata.name === "quoin-operator",
  ) as KubeObject & { rules: Rule[] };
  const rules = role.rules.map((rule) =>
    rule.resources.includes(plural)
      ? { ...rule, verbs: rule.verbs.filter((verb) => !verbs.includes(verb)) }
      : rule,
  );
  const narrowed = { ...role, rules: rules.filter((rule) => rule.verbs.length > 0) };
  await applyObject(narrowed);
  return { [Symbol.asyncDispose]: () => applyObject(role) };
}

export const getCluster = (name: string): Promise<EtcdCluster> =>
  api.get(resources.etcdClusters, "default", name);

export const condition = (c: EtcdCluster, type: string): string | undefined => {
  const found = c.status?.conditions?.find((x) => x.type === type);
  return found && `${found.status} ${found.reason}`;
};

export async function settled(name: string, replicas: number): Promise<EtcdCluster> {
  return until(`${name} to have ${replicas} members`, async () => {
    const c = await getCluster(name);
    const current = c.status?.observedGeneration === c.metadata.generation;
    const stable = condition(c, "Progressing") === "False Stable";
    return current && stable && c.status?.members?.length === replicas && c;
  });
}

export const edit = (name: string, spec: object): Promise<EtcdCluster> =>
  api.patch(resources.etcdClusters, "default", name, { spec });

export const owned = async <T extends KubeObject>(
  resource: Resource,
  name: string,
): Promise<readonly T[]> =>
  (
    await api.list<T>(resource, {
      namespace: "default",
      labelSelector: `quoin.dev/cluster=${name}`,
    })
  ).items;

export const podUids = async (name: string): Promise<unknown[]> =>
  (await owned(resources.pods, name)).filter(isMemberPod).map((pod) => pod.metadata.uid);

const isMemberPod = ({ metadata }: KubeObject): boolean =>
  metadata.labels?.["quoin.dev/component"] === "member";

/** Forces a new pass and waits for it. It changes a field that restarts no member. */
export async function passOver(name: string): Promise<EtcdCluster> {
  const { generation = 0 } = (await getCluster(name)).metadata;
  const { metadata } = await edit(name, { repair: { gracePeriod: `${600 + generation}s` } });
  return until(`a reconcile of ${name}`, async () => {
    const cluster = await getCluster(name);
    return cluster.status?.observedGeneration === metadata.generation && cluster;
  });
}

/** Makes the operator read the cluster's Secrets now. */
export const wake = (name: string): Promise<unknown> =>
  api.patch(resources.etcdClusters, "default", name, {
    metadata: { annotations: { "quoin.dev/refresh": crypto.randomUUID() } },
  });

/** A clock whose timers are twenty times as fast, and whose time moves only by `skip`. */
export function hastyClock(): Clock & { skip(ms: number): void } {
  const clock = createClock();
  let nowMs = 0;
  return {
    ...clock,
    nowMs: () => nowMs,
    after: (ms, f) => clock.after(ms / 20, f),
    skip: (ms) => {
      nowMs += ms;
    },
  };
}

/** Removes a field of status, which is then as an older operator left it. */
export const dropStatus = (name: string, field: string, namespace = "default"): Promise<unknown> =>
  api.patch({ ...resources.etcdClusters, subresource: "status" }, namespace, name, {
    status: { [field]: null },
  });
