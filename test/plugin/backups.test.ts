// Tests how the commands backup, backup list and restore find storages, keys and images.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../rigs/storage/backup-options.ts";
import { formatListing, type JobReport, type ListedBackup } from "../../src/backup/index.ts";
import { createClock } from "../../src/io/index.ts";
import { storageUri } from "../../src/operator/cluster/objects/index.ts";
import { restoreFlags } from "../../src/operator/cluster/plan/first-start/earlier-data.ts";
import { type KubeApi, KubeError, type Resource } from "../../src/operator/runtime/index.ts";
import type {
  EtcdBackup,
  EtcdCluster,
  EtcdRestore,
  Job,
  KubeObject,
} from "../../src/operator/types/index.ts";
import { runPlugin } from "../../src/plugin/index.ts";

const file = "20260101T000000Z-0a0b0c0d.db.zst";
const s3 = { bucket: "b" };
const backupAt = (key: string): ListedBackup => ({
  key,
  cluster: "shop/orders",
  time: "2026-01-01T00:00:00Z",
  state: "Verified",
  sizeBytes: 100,
  revision: 7,
});

const object = (kind: string, name: string, fields: object = {}): KubeObject => ({
  apiVersion: "v1",
  kind,
  metadata: { name, namespace: "shop", uid: name },
  ...fields,
});
const operator = object("Pod", "operator", {
  spec: { containers: [{ args: ["--server-image=quoin:9"] }] },
});
const cluster = (name: string): KubeObject =>
  object("EtcdCluster", name, {
    spec: { replicas: 1, storage: { size: "1Gi" }, job: { serviceAccountName: "jobs" } },
    status: { image: "quoin:5", clusterID: "c1" },
  });
const schedule = (name: string, more: object = {}): KubeObject =>
  object("EtcdBackupSchedule", name, {
    spec: { clusterRef: { name: "orders" }, destination: { s3 }, ...more },
  });

const ended = (report: Partial<JobReport>) => ({
  terminated: { exitCode: 0, message: JSON.stringify({ message: "No.", seconds: {}, ...report }) },
});

interface Scene {
  readonly objects?: readonly KubeObject[];
  /** The state of a Job's container. */
  readonly state?: object;
  readonly stored?: readonly ListedBackup[];
  /** The value of QUOIN_STORAGE. */
  readonly variable?: string;
  readonly isOpenShift?: boolean;
  /** The user interrupts the command when its Job is created. */
  readonly interrupts?: boolean;
}

/** Runs a command against a small API server. Asserts that it leaves no Job. */
async function quoin(command: string, scene: Scene = {}) {
  const { objects = [operator], state = ended({ outcome: "Succeeded" }), stored = [] } = scene;
  const stop = new AbortController();
  const made: KubeObject[] = [];
  const deleted: string[] = [];
  const all = ({ kind }: Resource) => [...objects, ...made].filter((it) => it.kind === kind);
  const absent = () => Promise.reject(new KubeError(404, "NotFound", "not found"));
  const jobPod = {
    metadata: { name: "pod", ownerReferences: [{ uid: "made", controller: true }] },
    status: { containerStatuses: [{ name: "quoin", state }] },
  };
  const api = {
    get: async (resource: Resource, _namespace: string, name: string) =>
      all(resource).find(({ metadata }) => metadata.name === name) ?? absent(),
    list: async (resource: Resource, { labelSelector = "" }) => ({
      items: labelSelector.includes("job-name") ? [jobPod] : all(resource),
    }),
    async create(_resource: Resource, wanted: EtcdBackup, _signal?: AbortSignal, mode?: string) {
      const kept = {
        ...wanted,
        metadata: { ...wanted.metadata, uid: "made" },
      };
      if (mode === undefined) made.push(kept);
      if (scene.interrupts) stop.abort();
      return kept;
    },
    delete: async (_resource: Resource, _namespace: string, name: string) => deleted.push(name),
    getGroup: async () => scene.isOpenShift || absent(),
    async *logs() {
      yield* ['{"level":"info"}', formatListing(stored, "json").trim()];
    },
    close() {},
  } as unknown as KubeApi;
  const output = { text: "", errors: "" };
  const code = await runPlugin(command.split(" "), {
    clock: createClock(),
    env: { QUOIN_STORAGE: scene.variable },
    signal: stop.signal,
    connect: () => ({ api, namespace: "shop" }),
    stdout: (more) => (output.text += more),
    stderr: (more) => (output.errors += more),
  });
  const jobs = made.filter(({ kind }) => kind === "Job") as Job[];
  assert.deepEqual(
    deleted,
    jobs.map(({ metadata }) => metadata.name),
  );
  const pod = jobs[0]?.spec?.template.spec;
  const request = made.find(({ kind }) => kind !== "Job");
  return { code, ...output, pod, container: pod?.containers[0], request };
}

test("backup list needs no cluster: its Job gets the operator's image and the platform's ids", async () => {
  const stored = [backupAt(`shop/orders/${file}`)];
  const command = "backup list old/orders --storage=gs://bucket/p --service-account=reader";
  const { code, text, pod, container } = await quoin(command, { stored });
  assert.deepEqual([code, text], [0, formatListing(stored, "table")]);
  assert.equal(
    container?.args?.join(" "),
    "backup list --output=json --cluster=old/orders --gcs-bucket=bucket --gcs-prefix=p",
  );
  assert.doesNotThrow(() => parseOptions(container?.args?.slice(1) ?? [], {}));
  assert.deepEqual(
    [container?.image, pod?.serviceAccountName, pod?.securityContext?.runAsUser],
    ["quoin:9", "reader", 65532],
  );
  const openShift = await quoin(command, { isOpenShift: true });
  assert.deepEqual([openShift.code, openShift.pod?.securityContext?.runAsUser], [0, undefined]);
  assert.match((await quoin(command, { objects: [] })).errors, /give Quoin's image as --image/);
  assert.equal((await quoin(`${command} --image=mine`, { objects: [] })).container?.image, "mine");
  assert.equal((await quoin(command, { objects: [cluster("other")] })).container?.image, "quoin:5");
});

test("backup list takes the only schedule's storage, and its cluster's settings", async () => {
  const stored = [backupAt(file)];
  const objects = [operator, cluster("orders"), schedule("daily")];
  const { text, pod, container } = await quoin("backup list -o json", { objects, stored });
  assert.deepEqual(JSON.parse(text), { backups: stored });
  assert.deepEqual([container?.image, pod?.serviceAccountName], ["quoin:5", "jobs"]);
  assert.equal((await quoin("backup list", { objects })).text, "No backups.\n");
  assert.match((await quoin("backup list")).errors, /no storage: .* give --storage=URL.*azure:/);
  const two = { objects: [...objects, schedule("hourly")] };
  assert.match((await quoin("backup list orders", two)).errors, /--schedule \(daily, hourly\)/);
});

test("backup list says why its Job gave no list", async () => {
  const tooOld = {
    outcome: "Failed",
    reason: "InvalidConfig",
    message: 'unknown command "list"',
  } as const;
  for (const [scene, message] of [
    [{ state: ended({ outcome: "Failed", reason: "AccessDenied" }) }, /AccessDenied: No\./],
    [{ state: ended(tooOld) }, /image quoin:9 is too old/],
    [{ state: { waiting: { reason: "ErrImagePull" } } }, /gave no result: ErrImagePull/],
    [{ state: { terminated: { exitCode: 137 } } }, /exit code 137/],
    [{ state: { running: {} } }, /--timeout/],
    [{ interrupts: true }, /interrupted/],
  ] as const) {
    const { code, errors } = await quoin("backup list --storage=s3://b --timeout=1ms", scene);
    assert.deepEqual([code, message.test(errors)], [1, true], errors);
  }
});

test("a cluster with the name list is backed up", async () => {
  const objects = [cluster("list"), schedule("daily", { clusterRef: { name: "list" } })];
  assert.equal((await quoin("backup list", { objects })).request?.kind, "EtcdBackup");
  assert.equal((await quoin("backup list list", { objects })).text, "No backups.\n");
  assert.match((await quoin("backup list --name=n")).errors, /remove --name/);
  const made = (await quoin("backup --storage=s3://c -- list", { objects })).request as EtcdBackup;
  assert.deepEqual(made.spec, {
    clusterRef: { name: "list" },
    destination: { s3: { bucket: "c" } },
  });
  assert.equal((await quoin("backup list --storage=s3://c", { objects })).text, "No backups.\n");
});

test("QUOIN_STORAGE is used only by a command that has no other storage", async () => {
  const variable = "s3://variable";
  const alone = [operator, cluster("orders")];
  const scheduled = [...alone, schedule("daily")];
  for (const [command, objects, code, isUsed] of [
    ["backup orders", alone, 0, true],
    ["backup orders", scheduled, 0, false],
    ["backup orders", [...scheduled, schedule("hourly")], 1, false],
    ["backup orders --storage=s3://b", alone, 0, false],
    ["backup list", alone, 0, true],
    ["backup list", scheduled, 0, false],
    ["restore copy --size=1Gi", scheduled, 0, true],
    ["restore copy --schedule=daily", scheduled, 0, false],
    ["restore copy --size=1Gi --schedule=", scheduled, 2, false],
    ["restore orders --in-place", scheduled, 2, false],
  ] as const) {
    const run = await quoin(command, { objects, variable });
    const isSent = /bucket(":"|=)variable/.test(JSON.stringify([run.request, run.container]));
    const isSaid = run.errors.includes("from QUOIN_STORAGE");
    assert.deepEqual([run.code, isSent, isSaid], [code, isUsed, isUsed], command);
  }
});

test("a backup gets the keys of its schedule or of its flags", async () => {
  const encryption = { identitySecretRef: { name: "keys" } };
  const objects = [cluster("orders"), schedule("daily", { encryption })];
  for (const [flags, wanted] of [
    ["", encryption],
    [" --encrypt-to=age1a --encrypt-to=age1b", { recipients: ["age1a", "age1b"] }],
  ] as const) {
    const made = (await quoin(`backup orders${flags}`, { objects })).request as EtcdBackup;
    assert.deepEqual(made.spec.encryption, wanted);
  }
  const { metadata, ...plain } = schedule("daily");
  const dropped = {
    ...plain,
    metadata: { ...metadata, annotations: { "quoin.dev/encrypted": "true" } },
  };
  const lost = await quoin("backup orders", { objects: [cluster("orders"), dropped] });
  assert.deepEqual([lost.code, lost.request], [1, undefined]);
  const { code, errors } = await quoin("backup orders --encrypt-to=AGE-SECRET-KEY-1X", { objects });
  assert.deepEqual([code, errors.includes("AGE-SECRET")], [2, false]);
});

test("a backup to --storage gets the schedule's keys, and never stops a plain schedule", async () => {
  const encryption = { recipients: ["age1a"] };
  const at = (bucket: string) => ({ destination: { s3: { bucket } } });
  const plain = schedule("plain", at("open"));
  const objects = [cluster("orders"), plain, schedule("daily", { ...at("closed"), encryption })];
  for (const [flags, wanted] of [
    ["--storage=s3://closed", encryption],
    ["--storage=s3://other", encryption],
    ["--storage=s3://open", undefined],
    ["--storage=s3://open/once --encrypt-to=age1b", { recipients: ["age1b"] }],
  ] as const) {
    const { request, errors } = await quoin(`backup orders ${flags}`, { objects });
    assert.ok(request, errors);
    assert.deepEqual((request as EtcdBackup).spec.encryption, wanted, flags);
  }
  for (const flag of ["--schedule=plain", "--storage=s3://open"]) {
    const { code, errors, request } = await quoin(`backup orders ${flag} --encrypt-to=age1b`, {
      objects,
    });
    assert.deepEqual([code, request], [1, undefined]);
    assert.match(errors, /spec.encryption in EtcdBackupSchedule plain/);
  }
});

test("restore distinguishes a folder from a file", async () => {
  const at = (prefix: string) => ({ s3: { ...s3, prefix } });
  const cases: [flags: string, holds: string | undefined, location: object][] = [
    ["", undefined, { s3 }],
    ["/p/shop/orders", undefined, at("p")],
    [
      "/p --source-cluster=db --lineage=x",
      undefined,
      { ...at("p"), cluster: "shop/db", lineage: "x" },
    ],
    ["/p", `shop/orders/${file}`, at("p")],
    ["/p/old/db", file, { ...at("p"), cluster: "old/db" }],
    ["/p.d/", undefined, at("p.d")],
    ["/snap/db", undefined, { s3, key: "snap/db" }],
    ["/etcd.db", undefined, { s3, key: "etcd.db" }],
  ];
  for (const [flags, holds, location] of cases) {
    const stored = holds === undefined ? [] : [backupAt(holds)];
    const { request } = await quoin(`restore orders --size=1Gi --storage=s3://b${flags}`, {
      stored,
    });
    assert.deepEqual((request as EtcdRestore).spec.source.location, location, flags);
  }
});

test("restore takes the private keys from a Secret that exists", async () => {
  const command = "restore orders --size=1Gi --storage=s3://b --identity=keys/old.txt";
  assert.match((await quoin(command)).errors, /no Secret keys/);
  const { request } = await quoin(command, { objects: [object("Secret", "keys")] });
  const identitySecretRef = { name: "keys", key: "old.txt" };
  assert.deepEqual((request as EtcdRestore).spec.encryption, { identitySecretRef });
});

test("a restore in place refuses another cluster's backup, and the flag in the message allows it", async () => {
  const ofPayments = { spec: { clusterRef: { name: "payments" }, destination: { s3 } } };
  const objects = [
    operator,
    cluster("orders"),
    object("EtcdBackup", "night", ofPayments),
    object("EtcdBackupSchedule", "pay", ofPayments),
  ];
  const folder = { location: { s3: { ...s3, prefix: "p" }, cluster: "shop/payments" } };
  for (const [flag, source] of [
    ["--backup=night", { backupRef: { name: "night" } }],
    ["--schedule=pay", { scheduleRef: { name: "pay" } }],
    ["--storage=s3://b/p/shop/payments", folder],
    [
      `--storage=s3://b/p/shop/payments/${file}`,
      { location: { s3, key: `p/shop/payments/${file}` } },
    ],
  ] as const) {
    const restore = (more = "") =>
      quoin(`restore orders --in-place ${flag}${more}`, {
        objects,
        stored: [backupAt(file)],
      });
    const refused = await restore();
    assert.deepEqual([refused.code, refused.request], [1, undefined], flag);
    const [advised] = / --source-cluster=\S+/.exec(refused.errors) ?? [];
    const { spec } = (await restore(advised)).request as EtcdRestore;
    assert.deepEqual([spec.source, spec.sourceCluster], [source, "shop/payments"]);
  }
  const third = await quoin("restore orders --in-place --backup=night --source-cluster=x", {
    objects,
  });
  assert.deepEqual([third.code, third.request], [1, undefined]);
});

test("restore sends its target in UTC, and prints how it read the time", async () => {
  const objects = [cluster("orders"), schedule("daily")];
  const restore = (flags: string, more: Scene = {}) =>
    quoin(`restore orders --in-place ${flags}`, { objects, ...more });
  const { text, request } = await restore(
    "--schedule=daily --to=2020-01-01T01:00+01:00 --history=h1",
  );
  assert.match(text, /^The target time is 2020-01-01T00:00:00Z\n/);
  const source = {
    scheduleRef: { name: "daily" },
    targetTime: "2020-01-01T00:00:00Z",
    history: "h1",
  };
  assert.deepEqual((request as EtcdRestore).spec.source, source);
  const { spec } = (await restore("--storage=s3://b --to=12")).request as EtcdRestore;
  assert.deepEqual(spec.source, { location: { s3 }, targetRevision: 12 });
  assert.match((await restore("--schedule=daily --to=2d")).text, /2d ago/);
  for (const [flags, message] of [
    ["--schedule=daily --to=2999-01-01T00:00Z", /is in the future/],
    ["--schedule=daily --to=", /is not a time/],
    ["--schedule=daily --to=0", /whole number above 0/],
    ["--schedule=daily --history=", /set --history/],
    ["--backup=one --to=10m", /--schedule.*--storage.*--to\b/],
    ["--storage=s3://b/a.db --to=10m", /--schedule.*--storage.*--to\b/],
    ["--cancel --to=10m", /remove --to/],
  ] as const) {
    const refused = await restore(flags);
    assert.deepEqual([refused.code, refused.request], [2, undefined], flags);
    assert.match(refused.errors, message);
  }
  const archived = { objects: [cluster("orders"), schedule("daily", { continuous: {} })] };
  const newest = /newest archived state/;
  assert.match((await restore("--schedule=daily", archived)).text, newest);
  assert.doesNotMatch((await restore("--schedule=daily --to=10m", archived)).text, newest);
  assert.doesNotMatch((await restore("--schedule=daily")).text, newest);
});

test("the restore that EarlierDataFound prints has the whole storage, the key and the identity", async () => {
  const secret = { name: "secret" };
  const common = {
    endpoint: "https://store.test",
    credentialsSecretRef: secret,
    caSecretRef: secret,
  };
  const settings = {
    encryption: { identitySecretRef: { ...secret, key: "k" } },
    job: { serviceAccountName: "reader" },
  };
  const target = cluster("orders") as EtcdCluster;
  const objects = [target, object("Secret", "secret"), object("PersistentVolumeClaim", "c")];
  const key = `old/orders/${file}`;
  for (const storage of [
    { s3: { bucket: "b", region: "r", forcePathStyle: true, ...common } },
    { gcs: { bucket: "b", ...common } },
    { azure: { container: "c", storageAccount: "account", ...common } },
    { pvc: { claimName: "c" } },
  ]) {
    const folder = {
      uri: storageUri(storage, "old/orders"),
      storage,
      cluster: "old/orders",
      ...settings,
    };
    for (const [choice, source] of [
      [{ key }, { location: { ...storage, key } }],
      [{ history: "h" }, { location: { ...storage, cluster: "old/orders" }, history: "h" }],
    ] as const) {
      const flags = restoreFlags(target, folder, choice);
      const { request } = await quoin(`restore orders ${flags.join(" ")}`, { objects });
      assert.deepEqual(request?.spec, {
        mode: "InPlace",
        clusterRef: { name: "orders" },
        source,
        sourceCluster: "old/orders",
        ...settings,
      });
    }
  }
});
