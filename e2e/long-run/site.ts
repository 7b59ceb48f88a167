// The cluster, its schedule, its users and its standby, all with short periods.

import { generateX25519Identity } from "age-encryption";
import {
  applySecretsAndUsers,
  Backups,
  createNamespace,
  kubectl,
  prepareNamespace,
  TestCluster,
  type TestS3,
} from "../rig/index.ts";

export const bucket = "archive";
export const schedule = "all";
export const windowMinutes = 15;
export const cluster = new TestCluster("e2e-long", "store");
export const standby = new TestCluster("e2e-long-standby", "store");
export const backups = new Backups(cluster.namespace, cluster.name);
export const rootUser = { name: "root", password: "password of root" };
export const auth = { enabled: true, secretRef: { name: "root-login" } };
export const storage = { size: "2Gi" };

export async function startSite(s3: TestS3): Promise<void> {
  await prepareNamespace(cluster.namespace);
  await createNamespace(standby.namespace);
  await allowShortWindow();
  const secrets = {
    "root-login": { username: rootUser.name, password: rootUser.password },
    "backup-key": { identity: await generateX25519Identity() },
  };
  const sides = [cluster, standby].map((it) => `${it.namespace}/${it.name}`);
  for (const side of [cluster, standby]) {
    await s3.putSecret(side.namespace);
    await applySecretsAndUsers(side, secrets, {
      app: { authentication: { type: "Password" }, roles: ["app"] },
      apiserver: { roles: ["root"] },
      [`${side.name}-client`]: { authentication: { type: "ExternalCertificate" }, roles: ["root"] },
    });
    await new Backups(side.namespace, side.name).makeSchedule(schedule, {
      schedule: "* * * * *",
      verify: "Restore",
      retention: { keepLast: 5 },
      continuous: { intervalSeconds: 2, window: `${windowMinutes}m` },
      encryption: { identitySecretRef: { name: "backup-key" } },
      destination: s3.destination(bucket),
    });
    const tls = { certificateDuration: "10m" };
    await side.apply({ replicas: 3, storage, tls, auth, pair: { sides, primary: sides[0] } });
  }
  await cluster.reaches("Ready", "True");
  await cluster.settled(3);
  await standby.statusReaches("Following", (it) => it.standby?.state === "Following");
}

/** The definition asks for at least an hour. The archive would then still grow when the run ends. */
async function allowShortWindow(): Promise<void> {
  const field = ["spec", "continuous", "window"].map((it) => `/properties/${it}`).join("");
  const path = `/spec/versions/0/schema/openAPIV3Schema${field}/x-kubernetes-validations`;
  const patch = JSON.stringify([{ op: "remove", path }]);
  await kubectl(["patch", "crd", "etcdbackupschedules.quoin.dev", "--type=json", "-p", patch]);
}
