// Tests that `kubectl quoin import` keeps network policies, and respects what the operator allows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { type KubeObject, type Labels, selects } from "../../../src/operator/types/index.ts";
import { FakeNamespace, object, oldEtcd, oldLabels, operatorIn } from "./namespace.ts";

const command = "import --from-statefulset db";

interface Peer {
  readonly podSelector?: object;
  readonly namespaceSelector?: object;
}
interface Rule {
  readonly from?: readonly Peer[];
  readonly to?: readonly Peer[];
  readonly ports?: readonly { port: number }[];
}
interface Policy {
  readonly podSelector: object;
  readonly policyTypes: readonly string[];
  readonly ingress?: readonly Rule[];
  readonly egress?: readonly Rule[];
}
type Pod = readonly [namespace: string, labels: Labels];

const member: Pod = ["shop", { "quoin.dev/cluster": "db-quoin", "quoin.dev/component": "member" }];
const old: Pod = ["shop", oldLabels];
const application: Pod = ["shop", { app: "shop" }];
const stranger: Pod = ["shop", { app: "other" }];
const backupJob: Pod = ["shop", { "quoin.dev/backup-of": "db-quoin" }];
const operatorOf = (namespace: string): Pod => [
  namespace,
  { "app.kubernetes.io/name": "quoin-operator" },
];
const fromApplication = [{ podSelector: { matchLabels: application[1] } }];

const isPeer = ({ podSelector = {}, namespaceSelector }: Peer, [namespace, labels]: Pod): boolean =>
  selects(podSelector, labels) &&
  (namespaceSelector
    ? selects(namespaceSelector, { "kubernetes.io/metadata.name": namespace })
    : namespace === "shop");

function openPorts(policies: readonly Policy[], from: Pod, to: Pod): number[] {
  const passes = (own: Pod, other: Pod, type: "Ingress" | "Egress", port: number): boolean => {
    const applied = policies.filter((it) => it.policyTypes.includes(type) && isPeer(it, own));
    const rules = applied.flatMap((it) => (type === "Ingress" ? it.ingress : it.egress) ?? []);
    const admits = ({ from, to = from, ports }: Rule): boolean =>
      (!ports?.length || ports.some((it) => it.port === port)) &&
      (!to?.length || to.some((it) => isPeer(it, other)));
    return applied.length === 0 || rules.some(admits);
  };
  return [2379, 2380, 2381].filter(
    (port) => passes(from, to, "Egress", port) && passes(to, from, "Ingress", port),
  );
}

const policy = (spec: object): KubeObject =>
  object("NetworkPolicy", "db", {
    spec: { podSelector: { matchLabels: oldLabels }, policyTypes: ["Ingress"], ...spec },
  });

/** The printed policies, by name. */
async function printed(shop: FakeNamespace, flags = ""): Promise<Map<string, Policy>> {
  const { code, text, errors } = await shop.run(`${command}${flags}`);
  assert.equal(code, 0, errors);
  const objects = parseAllDocuments(text).map((it) => it.toJS());
  return new Map(
    objects.filter((it) => it.kind === "NetworkPolicy").map((it) => [it.metadata.name, it.spec]),
  );
}

test("the new members admit whom the old ones did, and Quoin's own pods", async () => {
  assert.equal((await printed(new FakeNamespace(oldEtcd()))).size, 0);
  const theirs = policy({ ingress: [{ from: fromApplication, ports: [{ port: 2379 }] }] });
  const made = await printed(new FakeNamespace([...oldEtcd(), theirs]));
  const during = [theirs.spec as Policy, ...made.values()];
  const after = [made.get("db-quoin-imported") as Policy];
  for (const policies of [during, after]) {
    assert.deepEqual(openPorts(policies, application, member), [2379, 2381]);
    assert.deepEqual(openPorts(policies, member, member), [2380]);
    for (const own of [backupJob, operatorOf("quoin-system")])
      assert.deepEqual(openPorts(policies, own, member), [2379]);
    for (const other of [stranger, operatorOf("tenant")])
      assert.deepEqual(openPorts(policies, other, member), []);
    assert.deepEqual(openPorts(policies, member, stranger), [2379, 2380, 2381]);
  }
  assert.deepEqual(openPorts(during, old, member), [2379, 2380]);
  assert.deepEqual(openPorts(during, member, old), [2379, 2380]);
  assert.deepEqual(openPorts(during, operatorOf("quoin-system"), old), [2379]);
  assert.deepEqual(openPorts(during, operatorOf("tenant"), old), []);
  assert.deepEqual(openPorts(after, old, member), []);
});

test("a limit on outgoing traffic is kept, and restricts no incoming traffic", async () => {
  const theirs = policy({ policyTypes: ["Egress"], egress: [{ to: fromApplication }] });
  const made = await printed(new FakeNamespace([...oldEtcd(), theirs]));
  const policies = [theirs.spec as Policy, ...made.values()];
  assert.deepEqual(openPorts(policies, member, stranger), []);
  assert.deepEqual(openPorts(policies, member, member), [2380]);
  assert.deepEqual(openPorts(policies, member, old), [2379, 2380]);
  assert.deepEqual(openPorts(policies, old, member), [2379, 2380]);
  assert.deepEqual(openPorts(policies, member, application), [2379, 2380, 2381]);
  assert.deepEqual(openPorts(policies, stranger, member), [2379, 2380, 2381]);
});

test("a rule's ports become the members' ports", async () => {
  const container = {
    ports: [{ name: "api", containerPort: 4001 }],
    args: [
      "--listen-client-urls=http://0.0.0.0:4001",
      "--listen-peer-urls=http://0.0.0.0:7001",
      "--listen-metrics-urls=http://0.0.0.0:9090",
    ],
  };
  for (const [ports, expected] of [
    [[{ port: "api" }], [2379]],
    [[{ port: 9090 }], [2381]],
    [[{ port: 4000, endPort: 8000 }], [2379, 2380]],
    [[{ port: 2379 }, { port: "sidecar" }, { port: 4001, protocol: "UDP" }], []],
    [[{ protocol: "TCP" }], [2379, 2380, 2381]],
    [undefined, [2379, 2380, 2381]],
  ] as const) {
    const theirs = policy({ ingress: [{ from: fromApplication, ports }] });
    const made = await printed(new FakeNamespace([...oldEtcd(container), theirs]));
    assert.deepEqual(openPorts([...made.values()], application, member), expected);
  }
});

test("a policy that selects the old pods by name counts too", async () => {
  const podSelector = { matchLabels: { "statefulset.kubernetes.io/pod-name": "db-1" } };
  const made = await printed(new FakeNamespace([...oldEtcd(), policy({ podSelector })]));
  assert.deepEqual(openPorts([...made.values()], stranger, member), []);
});

test("the policies admit the operator that serves the namespace", async () => {
  const admitted = async (flags: string, ...operators: KubeObject[]): Promise<string[]> => {
    const made = await printed(new FakeNamespace([...oldEtcd(), policy({}), ...operators]), flags);
    return ["quoin-system", "a", "b"].filter(
      (it) => openPorts([...made.values()], operatorOf(it), member).length > 0,
    );
  };
  const a = operatorIn("a");
  const b = operatorIn("b");
  assert.deepEqual(await admitted("", a, operatorIn("b", "--watch-namespaces=b")), ["a"]);
  assert.deepEqual(await admitted("", a, operatorIn("quoin-system")), ["quoin-system"]);
  await assert.rejects(admitted("", a, b), /--operator-namespace/);
  assert.deepEqual(await admitted(" --operator-namespace=b", a, b), ["b"]);
});

test("an import that cannot see the policies is refused", async () => {
  const shop = new FakeNamespace(oldEtcd());
  shop.failures = { "list NetworkPolicy": 403 };
  const { code, errors } = await shop.run(`${command} --apply`);
  assert.deepEqual([code, shop.objects], [1, new FakeNamespace(oldEtcd()).objects]);
  assert.match(errors, /list networkpolicies/);
});

test("pods on the host's network are refused before any change, unless they are listed", async () => {
  const on = (...flags: string[]) =>
    new FakeNamespace([
      ...oldEtcd({}, { hostNetwork: true }),
      operatorIn("quoin-system", ...flags),
    ]);
  const shop = on("--untrusted-namespaces=true");
  const before = structuredClone(shop.objects);
  assert.match((await shop.run(command)).errors, /WOULD REFUSE.*allowedImportHosts/);
  const { code, errors } = await shop.run(`${command} --apply`);
  assert.deepEqual([code, shop.objects], [1, before]);
  const hosts = [...errors.matchAll(/have (\S+) added/g)].map(([, host]) => host);
  assert.equal(hosts.length, 3);
  for (const allowing of [
    on("--untrusted-namespaces=true", `--allowed-import-hosts=${hosts}`),
    on("--untrusted-namespaces=false"),
  ])
    assert.doesNotMatch((await allowing.run(command)).errors, /allowedImportHosts/);
  shop.failures = { "list Deployment": 403 };
  assert.match((await shop.run(command)).errors, /could not be read.*allowedImportHosts/);
});
