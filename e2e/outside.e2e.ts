// A cluster as seen from outside Kubernetes: node ports, a load balancer's address, and kubectl quoin.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { resources, type Service } from "../src/operator/types/index.ts";
import {
  api,
  execute,
  kubectl,
  kubectlQuoin,
  on,
  secondsSince,
  secretField,
  TestCluster,
  until,
  useNamespace,
  Writers,
} from "./rig/index.ts";

const namespace = useNamespace("outside", undefined, [
  "--allowed-service-types=NodePort,LoadBalancer",
]);
const cluster = new TestCluster(namespace, "open");
const folder = mkdtempSync(join(tmpdir(), "quoin-e2e-outside-"));
after(() => rmSync(folder, { recursive: true }));

const plugin = [kubectlQuoin, "-n", namespace] as const;
const quoin = (command: string, input?: string) =>
  execute([...plugin, ...command.split(" ")], input);
const password = "not-for-support";

/** A command that runs until the end of the test. */
function keepRunning(command: string) {
  const [program, ...args] = [...plugin, ...command.split(" ")];
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
  const exit = once(child, "exit");
  let text = "";
  child.stdout.on("data", (more) => {
    text += more;
  });
  return {
    shows: (pattern: RegExp) =>
      until(`${command} to show ${pattern}`, () => pattern.test(text), 120),
    async [Symbol.asyncDispose]() {
      child.kill("SIGINT");
      await exit;
    },
  };
}

/** The id of the member at `url`. The real etcdctl verifies the certificate against that address. */
async function memberAt(url: string | undefined): Promise<string> {
  const files = [
    `--cacert=${folder}/ca.crt`,
    `--cert=${folder}/tls.crt`,
    `--key=${folder}/tls.key`,
  ];
  const status = ["endpoint", "status", "--command-timeout=3s", "--dial-timeout=3s"];
  const ask = () => execute(["etcdctl", `--endpoints=${url}`, ...files, ...status]);
  return (await until(`an answer at ${url}`, ask, 180)).split(", ")[1] ?? "";
}

/** Any change of a pod makes its kubelet read the Secrets now instead of within two minutes. */
async function hurryKubelets(host: string): Promise<void> {
  await until(`a certificate for ${host}`, async () => {
    return new X509Certificate(await secretField(namespace, "open-server", "tls.crt")).checkIP(
      host,
    );
  });
  await cluster.kubectl("annotate", "pods", "--all", "--overwrite", `hurry=${Date.now()}`);
}

async function assertEachMemberAnswers(): Promise<void> {
  const { members = [], services = [] } = (await cluster.settled(3)).status ?? {};
  const own = services.filter(({ name }) => name !== "open-client");
  assert.deepEqual(
    own.map(({ member }) => member).sort(),
    members.map(({ name }) => name),
  );
  for (const { member, url } of own) {
    assert.equal(await memberAt(url), members.find(({ name }) => name === member)?.id);
  }
}

test(
  "node ports and a load balancer are added to a running cluster, and the certificate names them",
  on(cluster, async (t) => {
    const pod = { env: [{ name: "PASSWORD", value: password }] };
    await cluster.apply({ replicas: 3, storage: { size: "1Gi" }, pod });
    await cluster.settled(3);
    for (const key of ["ca.crt", "tls.crt", "tls.key"]) {
      writeFileSync(join(folder, key), await secretField(namespace, "open-client", key));
    }
    const uids = async () => (await cluster.pods()).map(({ metadata }) => metadata.uid);
    const before = await uids();
    await using writers = new Writers(await cluster.access(), "opening/");
    await writers.progress(20);
    const startMs = performance.now();
    await cluster.patch({
      clientService: { type: "LoadBalancer" },
      memberServices: { type: "NodePort" },
    });
    await cluster.settled(3);
    const ip = await assignAddress();
    const { status } = await cluster.statusShows(
      "a URL",
      (it) => it.services?.[0]?.url !== undefined,
    );
    await hurryKubelets(ip);
    await assertEachMemberAnswers();
    const id = await memberAt(status?.services?.[0]?.url);
    assert.ok(status?.members?.some((member) => member.id === id));
    t.diagnostic(`all addresses answered after ${secondsSince(startMs)}; ${await writers.stop()}`);
    await writers.assertNothingLost();
    assert.deepEqual(await uids(), before);
  }),
);

/**
 * Does the work of a load balancer's controller. A placeholder Service reserves the address.
 * This machine routes it to a node, where kube-proxy serves it.
 */
async function assignAddress(): Promise<string> {
  await cluster.kubectl("create", "service", "clusterip", "placeholder", "--tcp=1");
  const get = (name: string) => api.get<Service>(resources.services, namespace, name);
  const ip = (await get("placeholder")).spec?.clusterIP ?? "";
  const service = await get("open-client");
  const loadBalancer = { ingress: [{ ip }] };
  await api.replaceStatus(resources.services, { ...service, status: { loadBalancer } });
  return ip;
}

test(
  "a replaced member's Service moves to the new member, while status, plan and logs show it",
  on(cluster, async (t) => {
    const { services = [], leader } = (await cluster.get()).status ?? {};
    const lost = services.find(({ member }) => member !== undefined && member !== leader);
    await using status = keepRunning("status open -o wide --watch");
    await using logs = keepRunning("logs open --follow --tail=1");
    await status.shows(new RegExp(`${lost?.name} +${lost?.member} +https://`));
    await logs.shows(new RegExp(`^\\[${lost?.member}-0\\] \\{`, "m"));
    await using writers = new Writers(await cluster.access(), "replacing/");
    await cluster.kubectl("delete", "pvc", `data-${lost?.member}`, "--wait=false");
    const now = await cluster.statusShows("another member", (it) =>
      (it.services ?? []).some(
        (s) => s.name === lost?.name && s.member && s.member !== lost.member,
      ),
    );
    const moved = now.status?.services?.find(({ name }) => name === lost?.name);
    assert.equal(new URL(moved?.url ?? "").port, new URL(lost?.url ?? "").port);
    await status.shows(new RegExp(`${lost?.name} +${moved?.member} `));
    await logs.shows(new RegExp(`^\\[${moved?.member}-0\\] `, "m"));
    await hurryKubelets(new URL(moved?.url ?? "").hostname.replace(/[[\]]/g, ""));
    await assertEachMemberAnswers();
    t.diagnostic(await writers.stop());
    await writers.assertNothingLost();
    await until("a plan at rest", async () =>
      /At rest +all 3 members[\s\S]*Last steps/.test(await quoin("plan open")),
    );
  }),
);

test(
  "kubectl quoin exec runs etcdctl with the operator's or another identity",
  on(cluster, async () => {
    const exec = (command: string, input?: string) =>
      quoin(`exec open ${command} --command-timeout=60s --dial-timeout=60s`, input);
    assert.equal(await exec("-- put greeting", "hello"), "OK\n");
    const { members = [] } = (await cluster.get()).status ?? {};
    const all = await exec("-- endpoint status --cluster");
    for (const { name, id } of members) assert.match(all, new RegExp(`/${name}, ${id},`));
    assert.match(
      await exec(`--member=${members[0]?.name} -- endpoint status`),
      new RegExp(`, ${members[0]?.id},`),
    );
    await exec(`-- snapshot save ${folder}/saved.db`);
    assert.ok(statSync(`${folder}/saved.db`).size > 0);
    await exec("-- user add root --no-password");
    await exec("-- auth enable");
    assert.equal(await exec("-- get greeting --print-value-only"), "hello\n");
    await assert.rejects(exec("--secret=open-client -- get greeting"), /permission denied/);
  }),
);

test(
  "kubectl quoin report has the objects and logs, and no secret",
  on(cluster, async () => {
    const spec = { clusterRef: { name: "open" }, permissions: [{ prefix: "/a/", access: "Read" }] };
    const metadata = { name: "reader", namespace };
    const role = { apiVersion: "quoin.dev/v1alpha1", kind: "EtcdRole", metadata, spec };
    await kubectl(["apply", "-f", "-"], JSON.stringify(role));
    const file = join(folder, "report.tar.gz");
    assert.match(await quoin(`report open --file=${file}`), /^wrote /m);
    const names = await execute(["tar", "-tzf", file]);
    const logs = (await cluster.pods()).map(({ metadata }) => `logs/${metadata.name}.log`);
    const objects = ["pods", "events", "etcdroles"].map((kind) => `objects/${kind}.json`);
    for (const name of ["status.txt", ...objects, ...logs]) {
      assert.ok(names.includes(`/${name}\n`), name);
    }
    const text = gunzipSync(readFileSync(file)).toString();
    assert.match(text, /"name": "PASSWORD",\s+"value": "REDACTED"/);
    for (const secret of [password, "PRIVATE KEY"]) assert.ok(!text.includes(secret), secret);
    await assert.rejects(quoin(`report open --file=${file}`), /choose another file/);
    assert.match(await quoin("logs open --operator"), /applying Service open-member-0/);
  }),
);
