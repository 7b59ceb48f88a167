// Tests the dry run that shows whether admission undoes an apply.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isOverridden, type KubeApi } from "../../../src/operator/runtime/index.ts";
import { type KubeObject, resources } from "../../../src/operator/types/index.ts";

const service = (resourceVersion: string, owner: string): KubeObject => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "s", resourceVersion, labels: { owner } },
});

test("another's write between the read and the dry run does not count as the apply's effect", async () => {
  const reads = [service("1", "before"), service("2", "another")];
  const api = { get: async () => reads.shift(), apply: async () => service("2", "another") };
  const { signal } = new AbortController();
  assert.ok(
    await isOverridden(api as unknown as KubeApi, resources.services, service("", ""), signal),
  );
});
