// Tests two operators that watch the same namespace.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scopedToken } from "../../../rigs/kube/api-server.ts";
import { api, hastyClock, make, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { claimName } from "../../../src/operator/runtime/index.ts";
import type { Lease } from "../../../src/operator/runtime/lease.ts";
import { type EtcdCluster, resources } from "../../../src/operator/types/index.ts";
import { grantScope } from "../rig/scope.ts";
import "../rig/server.ts";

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
