// Evaluates the chart's NetworkPolicies for the pods that the operator builds.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { buildArchiver } from "../../src/operator/backup/objects/archiver.ts";
import { buildDeleteJob, buildSaveJob } from "../../src/operator/backup/objects/jobs.ts";
import {
  buildInspectJob,
  buildLookUpJob,
  buildSeedJob,
  buildStatefulSet,
  buildSurveyJob,
} from "../../src/operator/cluster/objects/index.ts";
import type { Labels } from "../../src/operator/types/index.ts";
import { backup, cluster, schedule } from "../operator/backup/records.ts";
import { render, noHelm as skip } from "./helm.ts";

interface Selector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly { key: string; operator: string; values: string[] }[];
}
interface Peer {
  readonly podSelector?: Selector;
  readonly namespaceSelector?: Selector;
  readonly ipBlock?: { readonly cidr: string };
}
interface Rule {
  readonly from?: readonly Peer[];
  readonly to?: readonly Peer[];
  readonly ports?: readonly { port: number }[];
}
interface Policy {
  readonly podSelector: Selector;
  readonly ingress?: readonly Rule[];
  readonly egress?: readonly Rule[];
}
/** A pod, or without labels a server outside Kubernetes. */
interface End {
  readonly labels?: Labels | undefined;
  /** Only for a pod outside the policies' namespace. */
  readonly namespace?: string;
  /** A server's address, as a block of one. */
  readonly cidr?: string;
}

const selects = ({ matchLabels = {}, matchExpressions = [] }: Selector, labels: Labels): boolean =>
  Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
  matchExpressions.every((e) => e.values.includes(labels[e.key] ?? "") === (e.operator === "In"));

const isPeer = (peer: Peer, { labels, namespace, cidr }: End): boolean =>
  peer.ipBlock
    ? peer.ipBlock.cidr === cidr
    : labels !== undefined &&
      (peer.namespaceSelector
        ? selects(peer.namespaceSelector, { "kubernetes.io/metadata.name": namespace ?? "ops" })
        : namespace === undefined) &&
      selects(peer.podSelector ?? {}, labels);

function allows(policies: readonly Policy[], from: End, to: End, port: number): boolean {
  const passes = (own: End, other: End, side: "ingress" | "egress"): boolean => {
    const applied = policies.filter(({ podSelector }) => isPeer({ podSelector }, own));
    const rules = applied
      .flatMap((policy) => policy[side] ?? [])
      .filter((r) => r.ports?.some((p) => p.port === port) ?? true);
    return (
      applied.length === 0 ||
      rules.some((r) => (r.from ?? r.to)?.some((p) => isPeer(p, other)) ?? true)
    );
  };
  return passes(from, to, "egress") && passes(to, from, "ingress");
}

test("the NetworkPolicies allow what members and Jobs need, and no more", { skip }, async () => {
  assert.deepEqual([...(await render("etcd-cluster", {})).keys()], ["EtcdCluster r"]);
  const networkPolicy = {
    enabled: true,
    clients: [{ podSelector: { matchLabels: { app: "shop" } } }],
  };
  const objects = await render("etcd-cluster", { name: "demo", networkPolicy });
  const policies = [...objects.values()]
    .filter((it) => it.kind === "NetworkPolicy")
    .map((it) => it.spec as Policy);
  const order = {
    member: "demo-a",
    token: "t",
    initialCluster: "",
    claim: "c",
    source: { kind: "init" },
  } as const;
  const [member, seedJob, inspectJob, saveJob, deleteJob] = [
    buildStatefulSet(cluster(), order, "image"),
    buildSeedJob(cluster(), order, "image"),
    buildInspectJob(cluster(), "demo-a", "c", "image"),
    buildSaveJob(backup(), cluster(), "image"),
    buildDeleteJob(backup(), "key", cluster(), "image"),
  ].map(({ spec }): End => ({ labels: spec?.template.metadata?.labels })) as [
    End,
    End,
    End,
    End,
    End,
  ];
  const deployment = (await render("quoin", {})).get("Deployment r-quoin-operator");
  const operator = { labels: deployment?.spec.template.metadata.labels, namespace: "quoin-system" };
  const open = (from: End, to: End): number[] =>
    [53, 443, 2379, 2380, 2381, 5353, 8080].filter((port) => allows(policies, from, to, port));
  assert.deepEqual(open(member, {}), [53, 5353]);
  assert.deepEqual(open(member, member), [2380]);
  for (const client of [operator, saveJob, { labels: { app: "shop" } }])
    assert.deepEqual(open(client, member), [2379]);
  for (const other of [seedJob, { labels: {} }, { ...operator, namespace: "tenant" }])
    assert.deepEqual(open(other, member), []);
  const { spec } = buildArchiver({ schedule: schedule(), cluster: cluster(), defaultImage: "" });
  const archiver = { labels: spec?.template.metadata?.labels };
  assert.deepEqual(open(archiver, member), [2379]);
  const folder = { uri: "s3://b", storage: { s3: { bucket: "b" } } };
  const readers = [
    buildLookUpJob(cluster(), cluster(), { ...folder, command: ["newest"] }, "image"),
    buildSurveyJob(cluster(), folder, "image", ""),
    buildSurveyJob(cluster(), { ...folder, schedule: schedule() }, "image", ""),
  ].map((job): End => ({ labels: job.spec?.template.metadata?.labels }));
  for (const job of [seedJob, inspectJob, saveJob, deleteJob, archiver, ...readers]) {
    assert.deepEqual([open(job, {}), open(operator, job)], [[53, 443, 5353], []]);
  }
});

test("the checklist's values let Jobs reach their own token service, and no other", {
  skip,
}, async () => {
  const services: Readonly<Record<string, readonly [cidr: string, port: number]>> = {
    "GKE with Dataplane V2": ["169.254.169.254/32", 80],
    "GKE without Dataplane V2": ["169.254.169.252/32", 988],
    "EKS Pod Identity": ["169.254.170.23/32", 80],
    "EKS Pod Identity with IPv6": ["fd00:ec2::23/128", 80],
  };
  const page = readFileSync(new URL("../../docs/security.md", import.meta.url), "utf8");
  const rows = [...page.matchAll(/^\| (.+) \| `(\[.+\])`/gm)];
  assert.equal(rows.length, Object.keys(services).length + 1);
  const member = { labels: { "quoin.dev/cluster": "demo", "quoin.dev/component": "member" } };
  const jobs = [
    buildSaveJob(backup(), cluster(), "image"),
    buildInspectJob(cluster(), "demo-a", "c", "image"),
    buildArchiver({ schedule: schedule(), cluster: cluster(), defaultImage: "" }),
  ].map(({ spec }): End => ({ labels: spec?.template.metadata?.labels }));
  for (const [, identity = "", values] of [...rows, ["", "the defaults"]]) {
    const networkPolicy = { enabled: true, ...(values && { storage: parse(values) }) };
    const policies = [...(await render("etcd-cluster", { name: "demo", networkPolicy })).values()]
      .filter((it) => it.kind === "NetworkPolicy")
      .map((it) => it.spec as Policy);
    const reached = (from: End): string[] =>
      Object.entries(services).flatMap(([name, [cidr, port]]) =>
        allows(policies, from, { cidr }, port) ? name : [],
      );
    assert.deepEqual(reached(member), [], identity);
    for (const job of jobs) {
      assert.deepEqual(reached(job), identity in services ? [identity] : [], identity);
      assert.ok(allows(policies, job, {}, 443), identity);
    }
  }
});

test("a misplaced field is refused, since it would allow everything, and a null list is empty", async () => {
  const policies = (more: object) =>
    render("etcd-cluster", { name: "demo", networkPolicy: { enabled: true, ...more } });
  await assert.rejects(policies({ clients: [{ podSelector: { app: "b" } }] }), /'app' not allowed/);
  await assert.rejects(policies({ storage: [{ port: 9000 }] }), /'port' not allowed/);
  assert.deepEqual(await policies({ clients: null }), await policies({ clients: [] }));
});

test("the operator's label from every namespace, which --reuse-values keeps, is refused", {
  skip,
}, async () => {
  const podSelector = { matchLabels: { "app.kubernetes.io/name": "quoin-operator" } };
  const operator = [{ namespaceSelector: {}, podSelector }];
  const withPolicies = (enabled: boolean) =>
    render("etcd-cluster", { networkPolicy: { enabled, operator } });
  await assert.rejects(withPolicies(true), /namespace in networkPolicy.operator/);
  await withPolicies(false);
});

test("the policies outlive helm uninstall only if the members may", { skip }, async () => {
  const resourcePolicies = async (spec: object): Promise<(string | undefined)[]> => {
    const objects = await render("etcd-cluster", { spec, networkPolicy: { enabled: true } });
    return [...objects.values()]
      .filter((it) => it.kind === "NetworkPolicy")
      .map((it) => it.metadata.annotations?.["helm.sh/resource-policy"]);
  };
  const finalBackup = { scheduleRef: { name: "nightly" } };
  for (const spec of [{ finalBackup }, { deletionProtection: true }]) {
    assert.deepEqual(await resourcePolicies(spec), ["Keep", "Keep", "Keep"]);
  }
  const unmarked = await resourcePolicies({ deletionProtection: false });
  assert.deepEqual(unmarked, [undefined, undefined, undefined]);
});

test("during an import, the old pods and the members reach each other", { skip }, async () => {
  const wanted = { statefulSet: "db", endpoints: ["http://db-0.db:2379"], skipBackup: true };
  const objects = await render("etcd-cluster", {
    spec: { bootstrap: { import: wanted }, serviceAliases: ["db"] },
    networkPolicy: { enabled: true, clients: [] },
    schedules: { nightly: { schedule: "@daily", destination: { s3: { bucket: "backups" } } } },
    restoreFromSchedule: "nightly",
  });
  assert.deepEqual(objects.get("EtcdCluster r")?.spec.bootstrap, { import: wanted });
  const policies = [objects.get("NetworkPolicy r-members")?.spec as Policy];
  const member = { labels: { "quoin.dev/cluster": "r", "quoin.dev/component": "member" } };
  for (const name of ["db-0", "other-0"]) {
    const pod = { labels: { "statefulset.kubernetes.io/pod-name": name } };
    assert.equal(allows(policies, member, pod, 2380), name === "db-0");
    assert.equal(allows(policies, pod, member, 2380), name === "db-0");
  }
});
