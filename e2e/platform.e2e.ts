// The operator, members and Jobs under a user id that the image does not know, on the network that
// the test cluster has (FAMILIES and DNS_DOMAIN in e2e/cluster/README.md).

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { assignedId, assignIds, exampleClient } from "../rigs/kube/assigned-ids.ts";
import { Client } from "../src/client/index.ts";
import { resources, type Service } from "../src/operator/types/index.ts";
import { accessTo } from "./rig/access.ts";
import {
  api,
  Backups,
  createNamespace,
  deleteNamespace,
  execute,
  image,
  kubectl,
  on,
  Restores,
  removeOperator,
  TestCluster,
  until,
} from "./rig/index.ts";

const namespace = "e2e-platform";
const release = "platform-e2e";
/** The example client expects this name. */
const cluster = new TestCluster(namespace, "quickstart");

const network = await execute([
  "bash",
  "-c",
  ". e2e/cluster/settings.sh && echo $families $dns_domain",
]);
const [families, domain] = network.trim().split(" ");
const fullName = `quickstart-client.${namespace}.svc.${domain}`;

const helm = (...args: string[]) => execute(["helm", ...args, "--namespace", namespace]);
const apply = (object: object) =>
  kubectl(
    ["apply", "-n", namespace, "-f", "-"],
    JSON.stringify(object).replace("quoin:dev", image),
  );
const inClient = (...command: string[]) =>
  cluster.kubectl("exec", "quickstart-etcdctl", "--", ...command);

before(async () => {
  await removeOperator();
  await kubectl(["apply", "--server-side", "-f", "crds"]);
  await createNamespace(namespace);
  await assignIds(api, namespace);
  const tagAt = image.lastIndexOf(":");
  // OpenShift's API group would change the operators of the files that run beside this one.
  const values = [
    `--set-string=image.repository=${image.slice(0, tagAt)},image.tag=${image.slice(tagAt + 1)}`,
    `--set=podIds=Assigned,watchNamespaces={${namespace}}`,
    "--set=replicas=1,crds.install=false,rbac.userRoles=false",
  ];
  await helm("install", release, "charts/quoin", ...values, "--wait", "--timeout=300s");
});

after(() => deleteNamespace(namespace));

test(
  "members run under an assigned user, and a pod reaches them by the Service's full name",
  on(cluster, async () => {
    await cluster.apply({ replicas: 2, storage: { size: "1Gi" } });
    assert.equal((await cluster.settled(2)).status?.clusterDomain, domain);
    const client = exampleClient(false);
    client.spec!.containers[0]!.env![0] = {
      name: "ETCDCTL_ENDPOINTS",
      value: `https://${fullName}:2379`,
    };
    await apply(client);
    await cluster.kubectl(
      "wait",
      "--for=condition=Ready",
      "pod/quickstart-etcdctl",
      "--timeout=180s",
    );
    await until("a put from the pod", () => inClient("etcdctl", "put", "greeting", "hello"));
    const script = "fs.readdirSync('.'); [process.getuid(), process.getgid()].join()";
    assert.equal((await inClient("node", "-p", script)).trim(), `${assignedId},0`);
  }),
);

test(
  "the client Service answers in every IP family",
  on(cluster, async () => {
    const { spec } = await api.get<Service>(resources.services, namespace, "quickstart-client");
    assert.equal(spec?.ipFamilies?.join(), families);
    for (const address of spec!.clusterIPs!) {
      const access = await accessTo(await cluster.get(), address, fullName);
      using client = new Client(access);
      await until(`an answer at ${address}`, () => client.maintenance.status(access.endpoints[0]!));
    }
  }),
);

test(
  "Jobs under an assigned user save, drill and restore a backup",
  on(cluster, async () => {
    await apply({
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "shelf" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    });
    const backups = new Backups(namespace, cluster.name);
    await backups.begin("b", { destination: { pvc: { claimName: "shelf" } }, verify: "Restore" });
    await backups.succeeded("b");
    await cluster.etcdctl("put", "greeting", "later");
    const restores = new Restores(namespace);
    await restores.begin("r", cluster.name, {
      source: { backupRef: { name: "b" } },
      safetyBackup: { skip: true },
    });
    await restores.reaches("r", "Completed");
    await cluster.settled(2);
    assert.equal(await cluster.etcdctl("get", "greeting"), "greeting\nhello\n");
  }),
);
