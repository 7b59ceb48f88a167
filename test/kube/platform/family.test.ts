// IP families of a cluster's Services. The API server is dual-stack, with IPv4 first.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  dropStatus,
  make,
  passOver,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { resources, type Service } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

const families = async (name: string): Promise<string | undefined> =>
  (await api.get<Service>(resources.services, "default", name)).spec?.ipFamilies?.join();

/** Also breaks the selector, so that the operator has to write the Service again. */
async function setPolicy(cluster: string, ipFamilyPolicy: string): Promise<void> {
  const spec = { ipFamilyPolicy, selector: { stray: "true" } };
  await api.patch(resources.services, "default", `${cluster}-client`, { spec });
  await passOver(cluster);
  await settled(cluster, 1);
}

test("a new cluster's Services have both IP families until a person chooses one", {
  skip,
}, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  await api.create(resources.etcdClusters, make("dual", {}));
  await settled("dual", 1);
  assert.equal(await families("dual-client"), "IPv4,IPv6");
  assert.equal(await families("dual-peer"), "IPv4,IPv6");
  await setPolicy("dual", "SingleStack");
  assert.equal(await families("dual-client"), "IPv4");
});

test("an older cluster's Service has one IP family until a person asks for both", {
  skip,
}, async () => {
  await dropStatus("dual", "ipFamilyPolicy");
  await api.delete(resources.services, "default", "dual-client");
  await using _operator = startOperator(["--leader-elect=false"]);
  assert.equal(await until("the Service", () => families("dual-client")), "IPv4");
  await setPolicy("dual", "PreferDualStack");
  assert.equal(await families("dual-client"), "IPv4,IPv6");
  await api.delete(resources.etcdClusters, "default", "dual");
});
