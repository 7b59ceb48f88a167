// Tests the plugin's command line: help, examples, JSON, versions and completion.

import assert from "node:assert/strict";
import { globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { quoinVersion } from "../../src/lib/version.ts";
import { type KubeApi, KubeError, type Resource } from "../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";
import { runPlugin } from "../../src/plugin/index.ts";
import type { Clock } from "../../src/ports/index.ts";
import { object, oldEtcd } from "./import/namespace.ts";

const spec = { replicas: 1, storage: { size: "1Gi" } };
const clusterRef = { name: "orders" };
const conditions = [
  { type: "Available", status: "True", reason: "QuorumHealthy", message: "healthy" },
  { type: "Progressing", status: "True", reason: "Updating", message: "waiting for a member" },
];
const members = [{ name: "orders-b2c4d", id: "1", version: "0.3.0" }];
const status = { image: "quoin:5", readyReplicas: 1, members, conditions };
const standby = { restore: { standby: {}, source: { location: { s3: { bucket: "b" } } } } };
const operator = { containers: [{ name: "operator", image: "quoin:9" }] };
const objects: readonly KubeObject[] = [
  object("EtcdCluster", "orders", { spec, status }),
  object("EtcdCluster", "spare", {
    spec: { ...spec, bootstrap: standby },
    status: { transition: { phase: "Restoring", ...standby }, standby: { state: "Following" } },
  }),
  object("EtcdBackupSchedule", "nightly", {
    spec: { clusterRef, destination: { s3: { bucket: "b" } }, continuous: {} },
  }),
  object("EtcdUser", "shop", { spec: { clusterRef, roles: ["reader"] } }),
  object("EtcdRole", "reader", {
    spec: { clusterRef, permissions: [{ access: "Read", prefix: "/" }] },
  }),
  object("Secret", "s3-keys", {}),
  object("Deployment", "", {
    metadata: { name: "op", namespace: "system", labels: { "app.kubernetes.io/version": "0.9.0" } },
    spec: { template: { spec: operator } },
  }),
  ...oldEtcd().map((it) => JSON.parse(JSON.stringify(it).replaceAll('"db', '"etcd'))),
];

interface Scene {
  /** Answers a list in place of `objects`. `waits` counts the command's pauses. */
  readonly list?: (kind: string, waits: number) => Promise<readonly KubeObject[]> | undefined;
  /** The user interrupts the command in this pause. */
  readonly lastWait?: number;
}

/** The API server reads `objects`. It records the first write, and refuses it. */
async function quoin(line: string, { list, lastWait = 2 }: Scene = {}) {
  const stop = new AbortController();
  let waits = 0;
  const after = (_ms: number, wake: () => void): (() => void) => {
    const timer = setImmediate(() => (++waits < lastWait ? wake() : stop.abort()));
    return () => clearImmediate(timer);
  };
  const clock: Clock = { nowMs: () => 0, wallMs: Date.now, after, soon: setImmediate };
  const all = ({ kind }: Resource): KubeObject[] => objects.filter((it) => it.kind === kind);
  let written: unknown;
  const write = async (...args: unknown[]): Promise<never> => {
    written ??= args.slice(1).find((it) => typeof it === "object");
    throw new KubeError(403, "Forbidden", "read only");
  };
  const api = {
    get: async (resource: Resource, _namespace: string, name: string) =>
      all(resource).find(({ metadata }) => metadata.name === name) ??
      Promise.reject(new KubeError(404, "NotFound", "not found")),
    list: async (resource: Resource) => ({
      items: await (list?.(resource.kind, waits) ?? all(resource)),
    }),
    getGroup: () => Promise.reject(new KubeError(404, "NotFound", "not found")),
    create: write,
    patch: write,
    close() {},
  } as unknown as KubeApi;
  const output = { text: "", errors: "" };
  const code = await runPlugin(line === "" ? [] : line.split(" "), {
    clock,
    signal: stop.signal,
    // This folder has no kubectl.
    env: { PATH: import.meta.dirname },
    ...(!line.includes("--kubeconfig") && { connect: () => ({ api, namespace: "shop" }) }),
    stdout: (more) => (output.text += more),
    stderr: (more) => (output.errors += more),
  });
  return { code, ...output, written };
}

const json = async (line: string, scene?: Scene) =>
  JSON.parse((await quoin(`${line} -o json`, scene)).text);

test("each command has two or three examples, and none is refused as a mistake", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quoin-examples-`);
  using restored = new DisposableStack();
  restored.adopt(process.cwd(), process.chdir);
  // The reports are written here.
  process.chdir(folder.path);
  const names: string[] = (await quoin("--help")).text.match(/(?<=^ {2})[a-z-]+(?= {2})/gm) ?? [];
  assert.ok(names.includes("status") && names.includes("promote"), String(names));
  for (const name of [...names, "backup list", "cap set", "cap list", "cap remove"]) {
    const { text } = await quoin(`${name} --help`);
    const examples = text.split("Examples:")[1]?.match(/(?<=^ {2}kubectl quoin ).*/gm) ?? [];
    assert.ok([2, 3].includes(examples.length), name);
    for (const example of examples) {
      assert.ok(example.startsWith(name), example);
      const { code, errors } = await quoin(example);
      assert.ok(code === 0 || code === 1, `${example}: ${errors}`);
    }
  }
});

test("no command in a runbook is refused as a mistake", async () => {
  const lines = globSync(`${import.meta.dirname}/../../docs/runbooks/*.md`).flatMap(
    (page) => readFileSync(page, "utf8").match(/(?<=kubectl quoin )[^`#|\n]*NAME[^`#|\n]*/g) ?? [],
  );
  assert.ok(lines.length > 0);
  for (const line of new Set(lines.map((it) => it.trim()))) {
    const { code, errors } = await quoin(
      line.replace(/\b[A-Z]{2,}\b/g, (it) => (it === "URL" ? "s3://b" : "orders")),
    );
    assert.ok(code === 0 || code === 1, `${line}: ${errors}`);
  }
});

test("a storage, a target and a report's file each have one flag", async () => {
  for (const line of [
    "backup orders --to=s3://b",
    "backup list --from=s3://b",
    "restore copy --location=s3://b",
    "restore copy --to-revision=1",
    "import orders --to=s3://b",
    "report orders --output=file",
    "report orders -o file",
  ]) {
    const { code, errors, written } = await quoin(line);
    assert.deepEqual([code, written], [2, undefined], line);
    assert.match(errors, /unknown (shorthand )?flag/, line);
  }
});

test("the help shows no hidden flag", async () => {
  for (const [command, hidden] of [
    ["backup list", /--wait/],
    ["import", /--wait/],
  ] as const) {
    const { code, text } = await quoin(`-n shop help ${command}`);
    assert.match(text, new RegExp(`Usage:\n  kubectl quoin ${command} `));
    assert.deepEqual([code, hidden.exec(text)], [0, null], command);
  }
});

test("a mistake has exit code 2 and changes nothing, and a bug is no mistake", async () => {
  for (const [line, message] of [
    ["", /command.* status, check, plan/],
    ["-n shop", /name a command/],
    ["stauts", /Did you mean status/],
    ["restart", /name the cluster/],
    ["restart orders --wiat", /Did you mean --wait\?\n\nRun "kubectl quoin restart --help"/],
    ["restart orders a b", /remove b/],
    ["approve orders a", /remove a/],
    ["restart orders --timeout=soon", /set --timeout/],
    ["hibernate orders", /on\|off CLUSTER; got orders/],
    ["status -o yaml", /table or json/],
    ["plan orders -o wide", /to table or json/],
    ["move-leader spare --force", /unknown flag: --force/],
    ["undo orders --to=5 --prefix --apply", /needs an argument: --prefix/],
    ["du orders --top=many", /--top/],
    ["top orders --by=user", /--by .*client, connection, prefix.*"user"/],
    ["top orders --sort=size", /set --sort to one of load/],
    ["top orders --span=10", /set --span to a duration from 1s to 15m/],
    ["top orders --span=10m --ago=6m", /members keep 15 minutes/],
    ["top orders --rows=-1", /set --rows/],
    ["cap orders", /command.* set, list, remove/],
    ["cap list", /cluster.* kubectl quoin cap list CLUSTER/],
    ["cap remove orders", /name a user/],
    ["cap set orders shop --report-only", /--requests.*--bytes.*--time/],
    ["cap set orders shop --requests=0", /set --requests/],
    ["cap set orders shop --bytes=10m", /set --bytes/],
    ["cap set orders shop --time=0.2", /set --time to a share from 0.1% to 100%/],
    ["cap set orders shop --time=101%", /set --time/],
  ] as const) {
    const { code, errors, written } = await quoin(line);
    assert.match(errors, message);
    assert.deepEqual([code, written], [2, undefined], line);
  }
  const list = (): Promise<never> => Promise.reject(new TypeError("a bug"));
  await assert.rejects(quoin("status", { list }), /a bug/);
});

test("flags may come before the command, and durations take days", async () => {
  const { written } = await quoin("--wait -n shop --timeout 2d hibernate on orders");
  assert.deepEqual(written, { spec: { hibernation: { enabled: true } } });
});

test("move-leader never starts a standby, and promote never moves a leader", async () => {
  const { written } = await quoin("move-leader orders orders-b2c4d");
  assert.match(JSON.stringify(written), /^{"spec":{"leaderChange":{"member":"orders-b2c4d"/);
  const serving = await quoin("promote orders");
  assert.deepEqual([serving.code, serving.written], [1, undefined]);
  assert.match(serving.errors, /no standby.*kubectl quoin -n shop move-leader orders/);
  const withMember = await quoin("promote orders orders-b2c4d");
  assert.deepEqual([withMember.code, withMember.written], [2, undefined]);
  const refused = await quoin("move-leader spare");
  assert.deepEqual([refused.code, refused.written], [1, undefined]);
  assert.match(refused.errors, /spare is a standby/);
  assert.match(JSON.stringify((await quoin("promote spare")).written), /IfSourceStopped/);
});

test("text from a status is followed by the flags that its commands need", async () => {
  for (const command of ["status", "plan", "users", "approve"]) {
    const plain = await quoin(`${command} orders`);
    assert.doesNotMatch(plain.text + plain.errors, /suggests/, command);
    const { text, errors } = await quoin(`${command} orders --context=staging`);
    assert.match(text + errors, /^ *If the operator suggests .* add --context=staging$/m, command);
  }
  assert.deepEqual(await json("plan orders --context=staging"), await json("plan orders"));
});

test("the consent to a recovery goes to the context that showed the incident", async () => {
  const incident = { id: "x1", since: "", message: "lost", members: [], survivor: "orders-b2c4d" };
  const lost = object("EtcdCluster", "orders", { spec, status: { ...status, incident } });
  const list = (kind: string) => (kind === "EtcdCluster" ? Promise.resolve([lost]) : undefined);
  const { text } = await quoin("status orders --context=staging", { list });
  assert.match(text, /^ +kubectl --context=staging -n shop patch etcdcluster orders /m);
});

test("status, plan and users print the documented JSON", async () => {
  const orders = { namespace: "shop", name: "orders" };
  const counts = { available: true, observed: true, replicas: 1, readyReplicas: 1 };
  const schedules = [{ name: "nightly", status: {} }];
  assert.deepEqual(await json("status orders"), {
    clusters: [{ ...orders, ...counts, status, schedules, backups: [], restores: [] }],
  });
  assert.equal((await json("status")).clusters.length, 2);
  assert.equal((await quoin("status spare -o json")).code, 1);
  assert.deepEqual(await json("plan orders"), {
    ...orders,
    state: "Working",
    reason: "Updating",
    message: "waiting for a member",
    workLeft: [],
    lastSteps: [],
  });
  const named = (name: string): object => ({ name, resource: name, state: "Pending" });
  assert.deepEqual(await json("users orders"), {
    ...orders,
    authentication: {},
    users: [{ ...named("shop"), type: "Certificate", roles: ["reader"] }],
    usersWithoutResource: [],
    roles: [{ ...named("reader"), permissions: [{ access: "Read", prefix: "/" }] }],
    clients: [],
    clientsWithoutUser: [],
  });
});

test("--watch prints one JSON document for each change, and failures elsewhere", async () => {
  const list: Scene["list"] = (kind, waits) => {
    if (kind !== "EtcdCluster" || waits < 2) return undefined;
    return waits === 2 ? Promise.reject(new KubeError(503, "", "down")) : Promise.resolve([]);
  };
  const { text, errors } = await quoin("status -w -o json", { list, lastWait: 5 });
  const documents = text.trimEnd().split("\n");
  assert.deepEqual(
    documents.map((it) => JSON.parse(it).clusters.length),
    [2, 0],
  );
  assert.match(errors, /the API server failed/);
});

test("version shows what it can read", async () => {
  const member = { namespace: "shop", cluster: "orders", name: "orders-b2c4d", version: "0.3.0" };
  assert.deepEqual(await json("version"), {
    plugin: quoinVersion,
    operators: [{ namespace: "system", name: "op", version: "0.9.0", image: "quoin:9" }],
    members: [member],
    problems: [],
  });
  const list: Scene["list"] = (kind) =>
    kind === "Deployment" ? Promise.reject(new KubeError(403, "Forbidden", "no")) : undefined;
  const partial = await quoin("version orders", { list });
  assert.match(partial.text, /^member +shop\/orders-b2c4d +0\.3\.0/m);
  assert.match(partial.errors, /cannot .*operator's version/);
  const alone = await quoin(`version --kubeconfig=${import.meta.filename}`);
  assert.deepEqual([partial.code, alone.code, alone.text.includes(quoinVersion)], [0, 0, true]);
  assert.match(alone.errors, /add kubectl to PATH/);
});

test("completion offers clusters and members, and gives up on a silent server", async () => {
  for (const [typed, words] of [
    ["status ", "orders spare"],
    ["-n shop plan o", "orders"],
    ["backup ", "list orders spare"],
    ["backup list s", "spare"],
    ["cap set o", "orders"],
    ["move-leader orders ", "orders-b2c4d"],
    ["hibernate ", "on off"],
    ["hibernate on o", "orders"],
    ["promote ", "spare"],
    ["promote orders ", ""],
    ["exec orders -- ", ""],
    ["restore orders --to", "--to"],
    ["status -o ", "table wide json"],
  ]) {
    const { text } = await quoin(`__completeNoDesc ${typed}`);
    assert.equal(text.replaceAll("\n", " ").trim(), `${words} :4`.trim(), typed);
  }
  const silent = await quoin("__complete status ", { list: () => new Promise(() => {}) });
  assert.deepEqual([silent.code, silent.text], [0, ":4\n"]);
});
