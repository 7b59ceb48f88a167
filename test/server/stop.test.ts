// Whether a stop has reason to wait for a member's requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import type { Faults } from "../../src/ports/index.ts";
import { TestCluster } from "./cluster.ts";
import { put, tempDir } from "./rig.ts";

test("a member cannot finish requests before it is ready, or without a leader", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const first = await cluster.start(1, [1, 2], "new");
  assert.ok(!first.canFinishRequests);
  const second = await cluster.start(2, [1, 2], "new");
  await until("a member that can finish", () => first.canFinishRequests);
  await cluster.stop(second);
  await until("it to give up", () => !first.canFinishRequests);
});

test("a member cannot finish requests while its disk hangs", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, { stepAside: true });
  let hang: Promise<undefined> | undefined;
  const faults: Faults = {
    hit: (point) => (point === "walBeforeSync" ? hang : undefined),
    isSet: () => true,
  };
  const member = await cluster.start(1, [1], "new", { faults });
  await until("a member that can finish", () => member.canFinishRequests);
  const { promise, resolve } = Promise.withResolvers<undefined>();
  hang = promise;
  const written = put(member, "k", "v").catch(() => undefined);
  await until("it to give up", () => !member.canFinishRequests).finally(() => resolve(undefined));
  await written;
});
