// Tests memory requests on a Kubernetes that cannot resize pods.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  make,
  noElection,
  podUids,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { resources } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";
import { fill, requests } from "../rig/sizes.ts";

test("without pods/resize, a member restarts for a larger request", { skip }, async () => {
  await using _operator = startOperator([noElection]);
  await api.create(resources.etcdClusters, make("restarted", {}));
  await settled("restarted", 1);
  const before = await podUids("restarted");
  await fill("restarted", 50);
  await requests("restarted", "512Mi");
  assert.notDeepEqual(await podUids("restarted"), before);
  await api.delete(resources.etcdClusters, "default", "restarted");
});
