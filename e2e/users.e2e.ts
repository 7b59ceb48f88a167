// Tests EtcdUser, EtcdRole and spec.auth.enabled, with and without TLS, while clients write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { latestRelease } from "../rigs/releases.ts";
import { NotYet } from "../rigs/until.ts";
import { Client, isEtcdError } from "../src/client/index.ts";
import { conditionOf, type EtcdClusterStatus } from "../src/operator/types/index.ts";
import {
  type Access,
  Backups,
  condition,
  execute,
  image,
  imageSpecOf,
  kubectl,
  kubectlQuoin,
  on,
  Restores,
  Stranger,
  secondsSince,
  secretField,
  TestCluster,
  until,
  useNamespace,
  Writers,
} from "./rig/index.ts";
import { loadRelease } from "./rig/releases.ts";

const namespace = useNamespace("users", async () => {
  const resources = { requests: { storage: "1Gi" } };
  const spec = { accessModes: ["ReadWriteOnce"], storageClassName: "standard", resources };
  await apply("v1", "PersistentVolumeClaim", "shelf", { spec });
});
const vault = new TestCluster(namespace, "vault");
const plain = new TestCluster(namespace, "plain");
const born = new TestCluster(namespace, "born");
const storage = { size: "1Gi" };
const destination = { pvc: { claimName: "shelf" } };
const modes = (mode: string) => ({ client: { mode }, peer: { mode } });

test(
  "a new cluster refuses a stranger at each pod from its first moment, whatever its users look like",
  on(born, async (t) => {
    await define(born, "EtcdRole", "till", { permissions: [readWrite("/till/")] });
    const authentication = { type: "Password" };
    await define(born, "EtcdUser", "till", { authentication, roles: ["till"] });
    await define(born, "EtcdUser", "leaver", { authentication, roles: ["till"] });
    await define(born, "EtcdUser", "typo", { authentication, roles: ["tlil"] });
    await born.apply({ replicas: 3, storage, tls: modes("Disabled"), auth: { enabled: true } });
    assert.match(await authBlock(born), /spec\.auth\.secretRef/);
    assert.deepEqual(await born.volumes(), []);

    await using stranger = new Stranger(born);
    await apply("v1", "Secret", "born-root", { stringData: { username: "boss", password: "x\n" } });
    await born.patch({ auth: { secretRef: { name: "born-root" } } });
    await born.settled(3);
    await born.reaches("Ready", "True");
    t.diagnostic(await stranger.wasRefusedBy(3));

    await ready("etcduser/till");
    await ready("etcduser/leaver");
    const loginOf = async (name: string) => {
      const password = await secretField(namespace, `${name}-credentials`, "password");
      return { ...(await born.access()), user: { name, password } };
    };
    using till = new Client(await loginOf("till"));
    await until("the first write", () => till.kv.put("/till/a", "1"));
    await denied(() => till.kv.get("/other"));

    const leaver = await loginOf("leaver");
    await born.etcdctl("--user=boss:x", "user", "add", "by-hand:x");
    const backups = new Backups(namespace, born.name);
    await backups.begin("born", { destination });
    await backups.succeeded("born");
    await born.kubectl("delete", "etcduser/leaver");
    await born.statusShows("the deletion", ({ auth }) => `${auth?.deleted?.users}` === "leaver");
    const restores = new Restores(namespace);
    await restores.begin("born", born.name, { source: { backupRef: { name: "born" } } });
    await restores.reaches("born", "Completed");
    const users = await until("the users", () => born.etcdctl("--user=boss:x", "user", "list"));
    assert.equal(users, "boss\nby-hand\nroot\ntill\ntypo\n");
    using returned = new Client(leaver);
    await assert.rejects(returned.kv.get("/till/a"), (error) => isEtcdError(error, "AuthFailed"));
    await born.delete();
  }),
);

const pinned = new TestCluster(namespace, "pinned");

test(
  "a new cluster with the previous release's image starts no member, until it gets the present one",
  on(pinned, async () => {
    const old = { image: imageSpecOf(await loadRelease(latestRelease)) };
    const auth = { enabled: true };
    await pinned.apply({ replicas: 1, storage, tls: modes("Operator"), auth, ...old });
    assert.match(await authBlock(pinned), /Quoin 0\.17 or later/);
    assert.deepEqual(await pinned.pods(), []);
    await using stranger = new Stranger(pinned);
    await pinned.patch({ image: imageSpecOf(image) });
    await pinned.reaches("Ready", "True");
    await stranger.wasRefusedBy(1);
    await pinned.delete();
  }),
);

test(
  "authentication waits for a user for each certificate name, and then locks nobody out",
  on(vault, async (t) => {
    await vault.apply({ replicas: 2, storage, tls: modes("Operator") });
    await plain.apply({ replicas: 1, storage, tls: modes("Disabled") });
    await vault.settled(2);
    const pods = await vault.pods();
    await using writers = new Writers(await vault.access(), "/old/");
    await writers.progress(20);
    await vault.etcdctl("user", "add", "by-hand", "--no-password");

    await vault.patch({ auth: { enabled: true } });
    const blocked = await vault.statusShows("a name without a user", (status) => {
      return status.auth?.reason === "ClientsWithoutUser";
    });
    assert.deepEqual(blocked.status?.auth?.clientsWithoutUser, ["vault-client"]);
    assert.equal(
      condition(await vault.reaches("Degraded", "True"), "Degraded"),
      "True AuthBlocked",
    );
    assert.match(await plugin("users", "vault"), /^ +vault-client +\S+ +missing$/m);

    const started = performance.now();
    await define(vault, "EtcdRole", "old", { permissions: [readWrite("/old/")] });
    const authentication = { type: "ExternalCertificate" };
    await define(vault, "EtcdUser", "vault-client", { authentication, roles: ["old"] });
    await vault.statusShows("authentication", (status) => status.auth?.enabled === true);
    t.diagnostic(`from the last user to authentication: ${secondsSince(started)}`);
    await vault.reaches("Ready", "True");
    await writers.progress(50);
    await assert.rejects(vault.etcdctl("put", "/other", "x"), /permission denied/);

    const backups = new Backups(namespace, vault.name);
    await backups.begin("vault", { destination });
    await vault.scale(3);
    await vault.settled(3);
    await backups.succeeded("vault");
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
    const uids = (await vault.pods()).map((pod) => pod.metadata.uid);
    for (const pod of pods) assert.ok(uids.includes(pod.metadata.uid), "no member restarted");
  }),
);

test(
  "a pod mounts a user's Secret; changes and deletions reach the cluster, and other users stay",
  on(vault, async () => {
    await define(vault, "EtcdUser", "shop", { roles: ["shop"] });
    await define(vault, "EtcdRole", "shop", { permissions: [readWrite("/shop/")] });
    await ready("etcduser/shop");
    await runPod("shop", "shop-credentials", ["put", "/shop/a", "from the pod"]);
    using shop = new Client(await accessAs(vault, "shop-credentials"));
    assert.equal(String((await shop.kv.get("/shop/a")).kvs[0]?.value), "from the pod");

    const top = await plugin("top", "vault", "--span=15m", "--client=shop", "--by=prefix");
    assert.match(top, /^Rates over .* on vault-\S+, vault-\S+, vault-\S+$/m);
    assert.match(top, / \/shop\/ +shop$/m);
    const byClient = await plugin("top", "vault", "--span=15m", "--client=shop");
    assert.match(byClient, / user-[0-9a-f]{12} +shop$/m);
    await plugin("cap", "set", "vault", "shop", "--requests=100");
    assert.match(await plugin("cap", "list", "vault"), /^100 .* enforced +shop$/m);
    await plugin("cap", "remove", "vault", "shop");

    const permissions = [{ access: "Read", range: { from: "/shop/a", to: "/shop/b" } }];
    await define(vault, "EtcdRole", "shop", { permissions });
    await ready("etcdrole/shop");
    await denied(() => shop.kv.put("/shop/a", "again"));
    await until("the read", () => shop.kv.get("/shop/a"));

    await vault.kubectl("delete", "etcduser/shop", "etcdrole/shop");
    await vault.statusShows("only the old names", ({ auth }) => {
      return `${auth?.users} ${auth?.roles}` === "vault-client old";
    });
    await denied(() => shop.kv.get("/shop/a"));
    using admin = new Client(await accessAs(vault, "vault-operator"));
    assert.deepEqual((await admin.auth.userList()).users, ["by-hand", "root", "vault-client"]);
    await vault.delete();
  }),
);

test(
  "without TLS, passwords are generated, set and changed, including the operator's own",
  on(plain, async (t) => {
    await plain.settled(1);
    const backups = new Backups(namespace, plain.name);
    await backups.makeSchedule("nightly", { schedule: "0 0 1 1 *", destination });
    await define(plain, "EtcdRole", "app", { permissions: [readWrite("/app/")] });
    await define(plain, "EtcdUser", "app", {
      authentication: { type: "Password" },
      roles: ["app"],
    });
    await ready("etcduser/app");
    const login = async () => {
      const password = await secretField(namespace, "app-credentials", "password");
      return { ...(await plain.access()), user: { name: "app", password } };
    };
    const first = await login();
    await using writers = new Writers(first, "/app/");
    await writers.progress(20);

    const waitsFor = (reason: string) =>
      plain.statusShows(reason, (status) => status.auth?.reason === reason);
    await plain.patch({ auth: { enabled: true } });
    await waitsFor("OperatorNeedsPassword");
    await setRootPassword("first");
    await plain.patch({ auth: { secretRef: { name: "plain-root" } } });
    await waitsFor("AnonymousClients");
    await plain.patch({ auth: { skipClientCheck: true } });
    await plain.statusShows("authentication", (status) => status.auth?.enabled === true);
    await assert.rejects(plain.etcdctl("get", "/app/1"), /user name is empty/);

    await setRootPassword("second");
    await refresh(plain);
    await until("the new password", () => plain.etcdctl("--user=root:second", "user", "list"));
    await backups.runNow("nightly", "by-password");
    await backups.succeeded("by-password");
    await writers.progress(20);
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();

    await plain.kubectl("delete", "secret", "app-credentials");
    await refresh(plain);
    await until("a new password that works", async () => {
      const next = await login();
      using client = new Client(next);
      return next.user.password !== first.user.password && (await client.kv.put("/app/new", ""));
    });

    // The backup has the first password. The present one works as soon as the restore has completed.
    const restores = new Restores(namespace);
    using app = new Client(await login());
    await restores.begin("back", plain.name, { source: { scheduleRef: { name: "nightly" } } });
    await restores.reaches("back", "Completed");
    assert.equal(await app.kv.getText("/app/new"), undefined);
    t.diagnostic(await restores.times("back"));

    await plain.patch({ auth: { enabled: false } });
    const open = await plain.reaches("Ready", "True");
    assert.equal(conditionOf(open, "Degraded")?.status, "False");
    assert.equal(await plain.etcdctl("put", "/other", "x"), "OK\n");
  }),
);

async function authBlock(cluster: TestCluster): Promise<string> {
  const find = (status?: EtcdClusterStatus) =>
    status?.conditions?.find((it) => it.type === "Degraded" && it.reason === "AuthBlocked");
  const { status } = await cluster.statusReaches("AuthBlocked", (it) => find(it) !== undefined);
  return find(status)?.message ?? "";
}

const readWrite = (prefix: string) => ({ access: "ReadWrite", prefix });

async function apply(apiVersion: string, kind: string, name: string, rest: object): Promise<void> {
  const object = { apiVersion, kind, metadata: { name, namespace }, ...rest };
  await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(object));
}

const define = (cluster: TestCluster, kind: string, name: string, spec: object) =>
  apply("quoin.dev/v1alpha1", kind, name, {
    spec: { clusterRef: { name: cluster.name }, ...spec },
  });

const ready = (what: string) =>
  kubectl(["-n", namespace, "wait", "--for=condition=Ready", "--timeout=300s", what]);

const setRootPassword = (password: string) =>
  apply("v1", "Secret", "plain-root", { stringData: { username: "root", password } });

/** Makes the operator read the Secrets now. */
function refresh(cluster: TestCluster): Promise<string> {
  const annotation = `quoin.dev/refresh=${crypto.randomUUID()}`;
  return cluster.kubectl("annotate", "etcdcluster", cluster.name, annotation, "--overwrite");
}

const plugin = (...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

/** A follower may apply a change a moment after the leader. */
const denied = (request: () => Promise<unknown>) =>
  until("permission denied", async () => {
    const outcome = await request().catch((error: unknown) => error);
    if (isEtcdError(outcome, "PermissionDenied")) return true;
    throw new NotYet(String(outcome));
  });

async function accessAs(cluster: TestCluster, secret: string): Promise<Access> {
  const access = await cluster.access();
  const field = async (key: string) => Buffer.from(await secretField(namespace, secret, key));
  const ca = await field("ca.crt");
  const cert = await field("tls.crt");
  const key = await field("tls.key");
  return { ...access, tls: { ...access.tls, ca, cert, key } };
}

/** Runs etcdctl in a pod that has only this Secret, and waits until it succeeds. */
async function runPod(name: string, secretName: string, args: readonly string[]): Promise<void> {
  const files = { CACERT: "ca.crt", CERT: "tls.crt", KEY: "tls.key" };
  const endpoints = { secretKeyRef: { name: secretName, key: "endpoints" } };
  const container = {
    name,
    image,
    command: ["etcdctl", "--command-timeout=60s", "--dial-timeout=60s", ...args],
    env: [
      { name: "ETCDCTL_ENDPOINTS", valueFrom: endpoints },
      ...Object.entries(files).map(([k, file]) => ({
        name: `ETCDCTL_${k}`,
        value: `/etcd/${file}`,
      })),
    ],
    volumeMounts: [{ name: "etcd", mountPath: "/etcd" }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  const spec = {
    restartPolicy: "OnFailure",
    securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
    containers: [container],
    volumes: [{ name: "etcd", secret: { secretName } }],
  };
  await apply("v1", "Pod", name, { spec });
  const done = "--for=jsonpath={.status.phase}=Succeeded";
  await kubectl(["-n", namespace, "wait", done, "--timeout=300s", `pod/${name}`]);
}
