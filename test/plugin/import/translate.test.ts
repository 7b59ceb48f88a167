// Tests what `kubectl quoin import` reads from a StatefulSet, and what it prints.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeNamespace, object, oldEtcd, oldLabels, secret, variables } from "./namespace.ts";

const command = "import --from-statefulset db";
const podName = { name: "MY_POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } };
const apart = (matchLabels: object): object => ({
  podAntiAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: [
      { labelSelector: { matchLabels }, topologyKey: "zone" },
    ],
  },
});
const passwordVariable = {
  name: "ETCD_ROOT_PASSWORD",
  valueFrom: { secretKeyRef: { name: "db", key: "etcd-root-password" } },
};
const passwordFile = {
  name: "ETCD_ROOT_PASSWORD_FILE",
  value: "/opt/bitnami/etcd/secrets/etcd-root-password",
};

function bitnami(password: object = passwordVariable): FakeNamespace {
  const env = variables({
    ETCD_ON_K8S: "yes",
    ETCD_DISASTER_RECOVERY: "no",
    ETCD_AUTH_TOKEN:
      "jwt,priv-key=/opt/bitnami/etcd/certs/token/jwt-token.pem,sign-method=RS256,ttl=10m",
    ETCD_ADVERTISE_CLIENT_URLS:
      "http://$(MY_POD_NAME).db-headless.shop.svc.corp:2379,http://db.shop.svc.corp:2379",
    ETCD_AUTO_COMPACTION_MODE: "revision",
    ETCD_AUTO_COMPACTION_RETENTION: "1000",
    ETCD_QUOTA_BACKEND_BYTES: "4294967296",
    ETCD_DISCOVERY_PASSWORD: "hush",
  });
  const container = {
    env: [podName, password, ...env],
    envFrom: [{ prefix: "ETCD_", configMapRef: { name: "more" } }],
    resources: { requests: { cpu: "250m", memory: "256Mi" }, limits: { memory: "384Mi" } },
    volumeMounts: [
      { name: "token", mountPath: "/opt/bitnami/etcd/certs/token/" },
      { name: "secrets", mountPath: "/opt/bitnami/etcd/secrets" },
    ],
  };
  const volumes = [
    { name: "token", secret: { secretName: "db-jwt" } },
    { name: "secrets", projected: { sources: [{ secret: { name: "db" } }] } },
  ];
  return new FakeNamespace([
    ...oldEtcd(container, { volumes, affinity: apart(oldLabels), nodeSelector: { fast: "yes" } }),
    secret("db", { "etcd-root-password": "hush" }),
    secret("db-jwt", { "jwt-token.pem": "hush key" }),
    object("ConfigMap", "more", { data: { ELECTION_TIMEOUT: "2500", QUOTA_BACKEND_BYTES: "1" } }),
    object("ConfigMap", "milvus", { data: { config: "- db-0.db-headless.shop.svc.corp:2379" } }),
    object("CronJob", "db-snapshotter", { spec: { schedule: "*/30 * * * *" } }),
  ]);
}

test("a Bitnami release is printed without its secrets, and nothing is changed", async () => {
  const shop = bitnami();
  const { code, text, errors, spec } = await shop.run(command);
  assert.equal(code, 0, errors);
  assert.deepEqual(shop.objects, bitnami().objects);
  const endpoints = [0, 1, 2].map((i) => `http://db-${i}.db-headless.shop.svc.corp:2379`);
  assert.deepEqual(spec(), {
    replicas: 3,
    storage: { size: "20Gi", storageClassName: "ssd" },
    serviceAliases: ["db"],
    bootstrap: {
      import: { statefulSet: "db", endpoints, backup: { scheduleRef: { name: "db-quoin" } } },
    },
    auth: { secretRef: { name: "db-quoin-imported-root" } },
    tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" }, clusterDomain: "corp" },
    etcdOptions: {
      quotaBackendBytes: 2 ** 32,
      electionTimeout: 2500,
      autoCompactionMode: "revision",
      autoCompactionRetention: "1000",
    },
    extraArgs: ["--auth-token=jwt,priv-key=/etc/jwt/priv-key,sign-method=RS256,ttl=10m"],
    resources: { requests: { cpu: "250m", memory: "512Mi" }, limits: { memory: "1Gi" } },
    pod: {
      affinity: apart({ "quoin.dev/cluster": "db-quoin", "quoin.dev/component": "member" }),
      nodeSelector: { fast: "yes" },
      volumes: [{ name: "jwt", secret: { secretName: "db-quoin-imported-jwt" } }],
      volumeMounts: [{ name: "jwt", mountPath: "/etc/jwt", readOnly: true }],
    },
  });
  assert.match(text, /fast: "yes"/);
  assert.equal(spec("EtcdBackupSchedule").schedule, "*/30 * * * *");
  assert.doesNotMatch(text + errors, /hush|aHVza/);
  assert.deepEqual(errors.match(/\b(ETCD|MY)_\w+/g), ["ETCD_DISCOVERY_PASSWORD"]);
  assert.match(errors, /OLD PODS: ConfigMap milvus\./);
});

test("the password is copied from a variable or a file, and again when it has changed", async () => {
  for (const shop of [bitnami(), bitnami(passwordFile)]) {
    await shop.run(`${command} --secrets-only`);
    assert.deepEqual(
      [shop.value("root", "password"), shop.value("jwt", "priv-key")],
      ["hush", "hush key"],
    );
    shop.objects.unshift(secret("db", { "etcd-root-password": "new" }));
    await shop.run(`${command} --secrets-only`);
    assert.equal(shop.value("root", "password"), "new");
    shop.objects.unshift(secret("db", {}));
    assert.match((await shop.run(command)).errors, /add --secret=NAME/);
    assert.equal((await shop.run(`${command} --secret=own`)).spec().auth.secretRef.name, "own");
  }
});

test("flags are read from arguments and from a script, and what stays unknown is listed", async () => {
  const args = [
    "--listen-client-urls=http://127.0.0.1:1,http://0.0.0.0:$(PORT)",
    ...["--auto-compaction-retention", "1h30m", "--snapshot-count=$COUNT", "--unsafe-no-fsync"],
    ...["--experimental-watch-progress-notify-interval=5s", "--config-file=/etcd.yaml"],
  ];
  const script = `etcdctl --debug\nexec etcd ${args.join(" \\\n  ")}\n# etcd --max-txn-ops=1`;
  for (const words of [
    ["/bin/etcd", ...args],
    ["sh", "-ec", script],
  ]) {
    const shop = new FakeNamespace(oldEtcd({ command: words, env: variables({ PORT: "4001" }) }));
    const { errors, spec } = await shop.run(`${command} --size=5Gi --storage=s3://bucket`);
    assert.equal(spec().bootstrap.import.endpoints[2], "http://db-2.db-headless.shop.svc:4001");
    assert.deepEqual(spec().etcdOptions, {
      autoCompactionMode: "periodic",
      autoCompactionRetention: "5400s",
      quotaBackendBytes: 2 ** 30,
    });
    assert.deepEqual(spec().extraArgs, ["--watch-progress-notify-interval=5s"]);
    assert.equal(spec("PersistentVolumeClaim"), undefined);
    assert.deepEqual(errors.match(/(?<=- )--.*/g), ["--snapshot-count", "--unsafe-no-fsync"]);
    assert.match(errors, /file \/etcd.yaml\b.*not read.*NO SERVICE KEEPS/s);
    assert.equal(errors.includes("start script"), words[0] === "sh");
  }
});

test("bad flags are refused", async () => {
  const shop = new FakeNamespace(oldEtcd());
  for (const flags of [
    "--size=big",
    "--replicas=1",
    "--abort --apply",
    "--skip-backup --storage=pvc://a",
  ]) {
    assert.equal((await shop.run(`${command} ${flags}`)).code, 2, flags);
  }
  assert.equal((await shop.run("import")).code, 2);
  assert.match((await shop.run(`${command}x`)).errors, /no StatefulSet dbx .* it has: db/);
});

test("only the ConfigMaps that the old pods read may name them without a warning", async () => {
  const container = {
    env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "variable", key: "hosts" } } }],
    envFrom: [{ configMapRef: { name: "variables" } }],
  };
  const volumes = [
    { name: "a", configMap: { name: "mounted" } },
    { name: "b", projected: { sources: [{ configMap: { name: "projected" } }] } },
    { name: "c", secret: { secretName: "milvus" } },
  ];
  // Milvus's ConfigMap has the release's name, which is in the pods' anti-affinity too.
  const affinity = apart({ "app.kubernetes.io/instance": "milvus" });
  const data = { hosts: "endpoints:\ndb-0.db-headless.shop.svc:2379" };
  const shop = new FakeNamespace([
    ...oldEtcd(container, { volumes, affinity }),
    ...["variable", "variables", "mounted", "projected", "milvus"].map((name) =>
      object("ConfigMap", name, { data }),
    ),
  ]);
  assert.match((await shop.run(command)).errors, /OLD PODS: ConfigMap milvus\./);
});

test("disasterRecovery is refused, and the advice first keeps the claim with the old snapshots", async () => {
  const volumes = [{ name: "snapshot-volume", persistentVolumeClaim: { claimName: "shelf" } }];
  const shop = new FakeNamespace([
    ...oldEtcd({ env: variables({ ETCD_DISASTER_RECOVERY: "yes" }) }, { volumes }),
    object("CronJob", "db-snapshotter", { spec: { schedule: "0 * * * *" } }),
  ]);
  const refused = await shop.run(`${command} --apply`);
  assert.equal(refused.code, 1);
  assert.match(
    refused.errors,
    /-n shop annotate pvc shelf helm.sh.resource-policy=keep.*Then turn off disasterRecovery.*spec.schedule to "0 \* \* \* \*"/s,
  );
  const { errors } = await shop.run(`${command} --snapshot`);
  assert.match(errors, /annotate pvc shelf/);
  assert.doesNotMatch(errors, /Then turn off/);
});
