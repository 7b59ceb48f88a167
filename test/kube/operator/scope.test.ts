// Tests an operator that serves only some namespaces.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { freePorts } from "../../../rigs/free-ports.ts";
import { scopedToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  applyObject,
  condition,
  hastyClock,
  make,
  server,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { claimName, isNotFound } from "../../../src/operator/runtime/index.ts";
import type { Lease } from "../../../src/operator/runtime/lease.ts";
import { type EtcdCluster, resources } from "../../../src/operator/types/index.ts";

const group = "rbac.authorization.k8s.io";
const account = { kind: "ServiceAccount", name: "quoin-operator", namespace: "scoped" };

/** Grants the rules by a Role, as the chart does for watchNamespaces. */
async function grant(namespace: string, name: string, rules: object): Promise<void> {
  const metadata = { name, namespace };
  const roleRef = { apiGroup: group, kind: "Role", name };
  const [role, binding] = [{ rules }, { roleRef, subjects: [account] }];
  await applyObject({ apiVersion: `${group}/v1`, kind: "Role", metadata, ...role });
  await applyObject({ apiVersion: `${group}/v1`, kind: "RoleBinding", metadata, ...binding });
}

async function grantScope(namespaces: readonly string[]): Promise<void> {
  for (const name of ["scoped", "outside", ...namespaces]) {
    await applyObject({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }
  const file = new URL("../../../charts/quoin/rules.yaml", import.meta.url);
  const rules = parse(readFileSync(file, "utf8"));
  for (const namespace of namespaces) await grant(namespace, "quoin-operator", rules);
  const lease = { apiGroups: ["coordination.k8s.io"], resources: ["leases"] };
  await grant("scoped", "quoin-operator-leader", [
    { ...lease, verbs: ["create"] },
    { ...lease, resourceNames: ["quoin-operator"], verbs: ["get", "update"] },
  ]);
  // The authorizer sees a new Role only after a short delay.
  const own = server.api(scopedToken);
  for (const namespace of namespaces) {
    await until(`the Role in ${namespace}`, () => own.list(resources.etcdClusters, { namespace }));
  }
  const readLease = () => own.get(resources.leases, "scoped", "quoin-operator");
  await until("the Role for the Lease", () => readLease().then(() => true, isNotFound));
}

const read = (namespace: string): Promise<EtcdCluster> =>
  api.get(resources.etcdClusters, namespace, "scope");

export function registerScopeTests(): void {
  test("with Roles in two namespaces the operator serves these and no other", {
    skip,
  }, async () => {
    const inside = ["inside-a", "inside-b"];
    await grantScope(inside);
    for (const namespace of ["outside", ...inside]) {
      await api.create(resources.etcdClusters, make("scope", { replicas: 2 }, namespace));
    }
    const flags = [`--watch-namespaces=${inside.join(",")}`, "--leader-election-namespace=scoped"];
    await using operator = startOperator(flags, createClock(), scopedToken);
    for (const namespace of inside) {
      await until(`the cluster in ${namespace}`, async () => {
        const cluster = await read(namespace);
        const isStable = condition(cluster, "Progressing") === "False Stable";
        return isStable && cluster.status?.members?.length === 2;
      });
    }
    assert.deepEqual((await read("outside")).status, { observedGeneration: -1 });
    assert.deepEqual(
      operator.log.filter((line) => /forbidden|\b403\b/.test(line)),
      [],
    );
    for (const namespace of ["outside", ...inside]) {
      await api.delete(resources.etcdClusters, namespace, "scope");
    }
  });

  test("a forbidden namespace leaves the operator healthy, and ready while it serves another", {
    skip,
  }, async () => {
    await grantScope(["inside-a"]);
    const [port] = await freePorts(1);
    const probe = (path: string) => fetch(`http://127.0.0.1:${port}/${path}`);
    const flags = ["--leader-elect=false", `--health-probe-bind-address=127.0.0.1:${port}`];
    const clock = createClock();
    {
      await using _operator = startOperator(
        [...flags, "--watch-namespaces=inside-a,deleted"],
        clock,
        scopedToken,
      );
      await until("readiness", async () => (await probe("readyz")).ok);
    }
    let aheadMs = 0;
    const fast = { ...clock, nowMs: () => clock.nowMs() + aheadMs };
    await using _operator = startOperator(
      [...flags, "--watch-namespaces=deleted"],
      fast,
      scopedToken,
    );
    await until("the refusal", async () =>
      /rights are missing/.test(await (await probe("readyz")).text()),
    );
    aheadMs = 3_600_000;
    assert.equal((await probe("healthz")).status, 200);
  });
}

export function registerClaimTests(): void {
  test("of two operators for one namespace one acts, and the other takes over when it is gone", {
    skip,
  }, async () => {
    const namespace = "shared";
    await grantScope([namespace]);
    const watch = `--watch-namespaces=${namespace}`;
    const imageOfNew = async (name: string): Promise<string> => {
      await api.create(resources.etcdClusters, make(name, {}, namespace));
      return until(
        `the image of ${name}`,
        async () =>
          (await api.get<EtcdCluster>(resources.etcdClusters, namespace, name)).status?.image,
      );
    };
    const holder = async () =>
      (await api.get<Lease>(resources.leases, namespace, claimName)).spec?.holderIdentity;
    await using first = startOperator([watch, "--server-image=first:1"]);
    assert.equal(await until("the claim", holder), "quoin-system/quoin-operator");
    const clock = hastyClock();
    await using second = startOperator(
      [watch, "--server-image=second:1", "--leader-election-namespace=scoped"],
      clock,
      scopedToken,
    );
    assert.equal(await imageOfNew("early"), "first:1");
    await until("the second operator's event", async () => {
      const { items } = await api.list(resources.events, {
        namespace,
        fieldSelector: "reason=ServedByAnotherOperator",
      });
      return JSON.stringify(items).includes("operator quoin-system/quoin-operator serves it");
    });
    assert.doesNotMatch(second.log.join(""), /"acting"/);

    await first[Symbol.asyncDispose]();
    let seen: string | undefined;
    await until("the takeover", async () => {
      // Time moves only with renewals of the second operator's leader Lease, so that it cannot lose that.
      const { resourceVersion } = (await api.get(resources.leases, "scoped", "quoin-operator"))
        .metadata;
      if (resourceVersion !== seen) clock.skip(3_000);
      seen = resourceVersion;
      return (await holder()) === "scoped/quoin-operator";
    });
    assert.equal(await imageOfNew("late"), "second:1");
    for (const name of ["early", "late"]) await api.delete(resources.etcdClusters, namespace, name);
  });
}
