// Applies production's files in a second Kubernetes. That one waits while production lives, and takes
// over once production's log has fallen silent.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { NotYet } from "../../rigs/until.ts";
import type { EtcdCluster } from "../../src/operator/types/index.ts";
import {
  Backups,
  deleteNamespace,
  execute,
  freeze,
  kubectl,
  kubectlQuoin,
  on,
  processOf,
  TestCluster,
  useVault,
  Writers,
} from "../rig/index.ts";
import { currentManifest } from "../rig/operator.ts";
import { untilLasting } from "../rig/until-lasting.ts";

const vault = useVault("other-site");
const { namespace } = vault;
const production = new TestCluster(namespace, "orders");
const backups = new Backups(namespace, production.name);
const second = { RUN: "second", NODES: "1", OWNER: String(process.pid) };
after(() => execute(["bash", "e2e/cluster/down.sh"], undefined, second));

/** Starts another Kubernetes with the operator and the namespace. Returns its --kubeconfig. */
async function startSecondKubernetes(): Promise<string> {
  const [IMAGES] = (await execute(["bash", "e2e/cluster/images.sh", "build"])).split("\n");
  const file = await execute(["bash", "e2e/cluster/up.sh"], undefined, { ...second, IMAGES });
  const flag = `--kubeconfig=${file.trim()}`;
  await kubectl([flag, "apply", "--server-side", "-f", "-"], currentManifest());
  await kubectl([flag, "-n", "quoin-system", "rollout", "status", "deploy/quoin-operator"]);
  await kubectl([flag, "create", "namespace", namespace]);
  return flag;
}

/** The README's manifest with its Secret. It has no TLS, so that one client reads both sites. */
async function files(): Promise<string> {
  const name = await vault.putSecret();
  const { data } = JSON.parse(await production.kubectl("get", "secret", name, "-o", "json"));
  const object = (kind: string, objectName: string, spec: object) => ({
    apiVersion: "quoin.dev/v1alpha1",
    kind,
    metadata: { name: objectName, namespace },
    spec,
  });
  const items = [
    { apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, data },
    object("EtcdCluster", production.name, {
      replicas: 1,
      storage: { size: "1Gi" },
      tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } },
      bootstrap: { restore: { ifNoBackup: "StartEmpty" } },
    }),
    object("EtcdBackupSchedule", "nightly", {
      clusterRef: { name: production.name },
      schedule: "@yearly",
      continuous: { intervalSeconds: 2 },
      retention: { keepLast: 1 },
      destination: vault.destination("production"),
    }),
  ];
  return JSON.stringify({ apiVersion: "v1", kind: "List", items });
}

test(
  "a second Kubernetes waits while the first one archives, and takes its data once that is lost",
  on(production, async (t) => {
    const inSecond = [await startSecondKubernetes(), "-n", namespace];
    const there = (...args: string[]) => kubectl([...inSecond, ...args]);
    const get = (...args: string[]) => there("get", ...args);
    const secondShows = (what: string, holds: (cluster: EtcdCluster) => boolean) =>
      untilLasting(
        `the second Kubernetes to show ${what}`,
        async () => {
          const cluster: EtcdCluster = JSON.parse(await get("etcdcluster", "orders", "-o", "json"));
          if (holds(cluster)) return cluster;
          throw new NotYet(JSON.stringify(cluster.status));
        },
        600,
      );

    const manifest = await files();
    await kubectl(["apply", "-f", "-"], manifest);
    const { status: first } = await production.settled(1);
    await using writers = new Writers(await production.access(), "order-");
    await writers.progress(100);
    await backups.archived("nightly");
    const stored = (await backups.stored()).map(({ key }) => key);

    await kubectl([...inSecond, "apply", "-f", "-"], manifest);
    const { status: waiting } = await secondShows("DataOfOtherSite", ({ status }) =>
      (status?.problems ?? []).some(({ reason }) => reason === "DataOfOtherSite"),
    );
    t.diagnostic(waiting?.problems?.[0]?.message ?? "");
    assert.notEqual(waiting?.site, first?.site);
    assert.equal(await get("statefulsets", "-o", "name"), "");

    // A lost site's archiver has no time to close its log.
    await backups.archived("nightly");
    freeze(processOf(await backups.archiver("nightly"), ["quoin", "archive"]));
    await writers.stop();
    await deleteNamespace(namespace);
    await secondShows("a healthy member", ({ status }) => status?.bootstrapped === true);
    const address = await get("service", "orders-client", "-o", "jsonpath={.spec.clusterIP}");
    const access = { endpoints: [`http://${address}:2379`] };
    const read = () => writers.assertWholeUpToItsEnd(access);
    const { kept, givenUp } = await untilLasting("the second site to serve", read);
    t.diagnostic(`${kept} writes came back, and the last ${givenUp} were not archived`);
    assert.ok(kept >= 100);

    // With keepLast: 1, the copy's retention would delete these if they were its own.
    for (const name of ["one", "two"]) {
      await there("create", "job", name, "--from=cronjob/nightly-backup");
      await there("wait", "--for=condition=Complete", "--timeout=150s", `job/${name}`);
    }
    const listing = await execute([kubectlQuoin, ...inSecond, "backup", "list", "--output=json"]);
    for (const key of stored) assert.ok(listing.includes(key), key);
  }),
);
