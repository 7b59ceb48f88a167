// Tests idle watches on the oldest Kubernetes.

import { test } from "node:test";
import { operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  applyObject,
  hastyClock,
  noElection,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { Operator } from "../../../src/operator/operator.ts";
import { parseOptions } from "../../../src/operator/options.ts";
import { hastyWatches } from "../../operator/runtime/hasty-watches.ts";
import "../rig/server.ts";

test("an idle operator stays healthy without bookmarks", { skip }, async () => {
  await applyObject({ apiVersion: "v1", kind: "Namespace", metadata: { name: "silent" } });
  const ends = new Map<string, string>();
  const KubeApi = hastyWatches(30, ({ plural }, end) => ends.set(plural, end));
  const clock = hastyClock();
  const [port] = await freePorts(1);
  await using _operator = startOperator(
    [`--health-probe-bind-address=127.0.0.1:${port}`, noElection, "--watch-namespaces=silent"],
    clock,
    operatorToken,
    undefined,
    { Operator, parseOptions, KubeApi },
  );
  const isOk = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).ok;
  await until("readiness", () => isOk("/readyz"));
  clock.skip(400_000);
  ends.clear();
  await until("the server to end silent watches", () =>
    ["etcdclusters", "pods"].every((plural) => ends.get(plural) === "silent"),
  );
  await until("health", () => isOk("/healthz"));
});
