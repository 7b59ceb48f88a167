// Tests the rules of spec.quotas and of extraKeys, and quotas for members that are too old.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  make,
  noElection,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { resources } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

test("bad quotas and key names are refused, and quotas for old members are reported", {
  skip,
}, async () => {
  const name = "tenants";
  const good = { prefix: "/a/", bytes: "1.5Gi" };
  await using _operator = startOperator([noElection]);
  await api.create(
    resources.etcdClusters,
    make(name, { quotas: [good, { ...good, eachChild: true }] }),
  );
  assert.equal(condition(await settled(name, 1), "Ready"), "False QuotasNotApplied");
  for (const [spec, message] of [
    [{ quotas: [good, good] }, /Duplicate value/],
    [{ quotas: [{ prefix: "/a/" }] }, /bytes, keys or both/],
    [{ quotas: [{ ...good, bytes: "100MiB" }] }, /such as 100Mi/],
    [{ quotas: [{ ...good, bytes: "0.1" }] }, /above 0/],
    [{ quotas: [{ ...good, prefix: "/a", eachChild: true }] }, /end the prefix/],
    [{ quotas: [{ ...good, prefix: "ä".repeat(129) }] }, /256 bytes/],
    [{ clientSecretTemplate: { extraKeys: { "tls.crt": "ca.crt" } } }, /names other than/],
    [{ clientSecretTemplate: { extraKeys: { "a/b": "ca.crt" } } }, /letter or digit/],
  ] as const)
    await assert.rejects(edit(name, spec), message);
  await edit(name, { quotas: null });
  assert.equal(condition(await settled(name, 1), "Ready"), "True Serving");
  await api.delete(resources.etcdClusters, "default", name);
});
