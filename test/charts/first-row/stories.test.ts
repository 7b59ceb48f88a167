// Checks the colours of the dashboards' first row, and the alerts of members, while things break.
//
// The members, the archiver, the operator and Prometheus are real. Kubernetes is simulated, and so is
// Grafana. One Prometheus has the chart's labels and rules. Another follows docs/systemd.md.
// The stories share a cluster, and each begins with a healthy one. The last two have no operator.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  globSync,
  mkdtempDisposableSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, describe, test } from "node:test";
import { parse } from "yaml";
import { root } from "../../../rigs/checkout.ts";
import { isInPath } from "../../../rigs/commands.ts";
import { obstacle, SlowDisk } from "../../../rigs/machine/slow-disk.ts";
import { Page } from "../../../rigs/manual-page.ts";
import {
  bareEnvironment,
  createMembers,
  type Member,
  quoin,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { quoinEntry } from "../../../rigs/programs.ts";
import { Prometheus } from "../../../rigs/prometheus.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { ClientAdmin } from "../../../src/operator/etcd/index.ts";
import { WatchingOperator } from "./operator.ts";
import { DashboardView, type Row } from "./panels.ts";

const skip = obstacle() || (!isInPath("prometheus") && "needs prometheus");

const clusterDashboard = "charts/quoin/dashboards/quoin-cluster.json";
const membersDashboard = "manifests/standalone/quoin-members.json";
const loss = "A disaster would lose";
const often = { scrape_interval: "1s", scrape_timeout: "1s" };

const readYaml = (path: string) => parse(readFileSync(join(root, path), "utf8"));

const stack = new AsyncDisposableStack();
const operator = new WatchingOperator();
let members: [Member, Member, Member];
let startMember: (member: Member) => void;
/** The disk of m3. */
let disk: SlowDisk;
let storage: string;
let ofChart: Prometheus;
let ofPage: Prometheus;

/** A block of docs/systemd.md, with each machine's metrics port in the place of its address. */
function fromPage(start: string, ports: readonly number[]): string {
  const { blocks } = new Page("docs/systemd.md");
  const block = blocks.find(({ heading, text }) => heading === "Monitor" && text.startsWith(start));
  assert.ok(block, `no block begins with ${start}`);
  return block.text.replace(/10\.0\.0\.1(\d):2381/g, (_, n) => `127.0.0.1:${ports[n - 1]}`).trim();
}

async function startMembers(folder: string, ports: readonly number[]): Promise<void> {
  disk = new SlowDisk(folder);
  members = (await createMembers(quoin, folder, 3)) as typeof members;
  startMember = (member) => {
    const port = ports[members.indexOf(member)] as number;
    const [name = "", url = ""] = fromPage("ETCD_", [port]).split("=");
    member.start({ env: { [name]: url, ...(member.name === "m3" && disk.env) } });
  };
  for (const member of members) startMember(stack.use(member));
  for (const member of members) await member.ready();
}

/** Returns the lines of its log, which grow. */
function startArchiver(): string[] {
  const endpoints = `--endpoints=${members.map(({ endpoint }) => endpoint)}`;
  const args = [quoinEntry, "backup", "archive", storage, endpoints, "--interval=1s"];
  const archiver = spawn(quoin.command[0], args, { env: bareEnvironment() });
  const ended = once(archiver, "close");
  stack.defer(async () => {
    archiver.kill("SIGKILL");
    await ended;
  });
  const lines: string[] = [];
  for (const input of [archiver.stdout, archiver.stderr]) {
    createInterface({ input }).on("line", (line) => lines.push(line));
  }
  return lines;
}

async function startPrometheus(jobs: readonly object[], groups: object[]): Promise<Prometheus> {
  const started = await Prometheus.start(
    jobs.map((job) => ({ ...job, ...often })),
    groups,
  );
  stack.defer(started.stop);
  return started;
}

function chartJobs(memberPorts: readonly number[], operatorPort: number): object[] {
  const ofMembers = members.map(({ name }, index) => ({
    targets: [`127.0.0.1:${memberPorts[index]}`],
    labels: { namespace: "default", quoin_dev_cluster: "orders", pod: name },
  }));
  const labels = { namespace: "quoin-system", pod: "operator" };
  const ofOperator = [{ targets: [`127.0.0.1:${operatorPort}`], labels }];
  return [
    { job_name: "members", static_configs: ofMembers },
    { job_name: "operator", static_configs: ofOperator, honor_labels: true },
  ];
}

async function prepare(): Promise<void> {
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-first-row-"))).path;
  const [operatorPort = 0, ...ports] = await freePorts(4);
  await startMembers(folder, ports);
  storage = join(folder, "backups");
  const log = startArchiver();
  stack.defer(() => operator.stop());
  await operator.start(operatorPort, members, () => log.slice(-100));
  const chartRules = globSync("charts/quoin/alerts/*.yaml", { cwd: root }).flatMap(readYaml);
  ofChart = await startPrometheus(chartJobs(ports, operatorPort), chartRules);
  const { rule_files, scrape_configs } = parse(fromPage("rule_files", ports));
  const { groups } = readYaml(`manifests/standalone/${rule_files[0]}`);
  ofPage = await startPrometheus(scrape_configs, groups);
}

const withOperator = (cluster = "orders"): DashboardView =>
  new DashboardView(clusterDashboard, ofChart, "default", cluster);
const standalone = (cluster = "orders"): DashboardView =>
  new DashboardView(membersDashboard, ofPage, "prod", cluster);

/** Waits until `look` gives `wanted`, while the operator's time passes. */
async function untilEqual<T>(look: () => Promise<T>, wanted: T): Promise<void> {
  const isEqual = async (): Promise<boolean> => {
    await operator.tick();
    assert.deepEqual(await look(), wanted);
    return true;
  };
  await until(JSON.stringify(wanted), isEqual, 90, 500);
}

const untilShown = (view: DashboardView, row: Row): Promise<void> =>
  untilEqual(() => view.firstRow(), row);

/** The two alerts from the members' state, pending or firing. alerts.test.ts checks their delays. */
async function alertsOf(prometheus: Prometheus): Promise<string[]> {
  const samples = await prometheus.query('ALERTS{alertname=~"QuoinNoLeader|QuoinMemberDown"}');
  return samples.map(({ metric }) => `${metric["alertname"]} ${metric["pod"] ?? ""}`.trim()).sort();
}

const allAlerts = (): Promise<string[][]> => Promise.all([ofChart, ofPage].map(alertsOf));

const healthy = {
  Available: ["green Yes"],
  Members: ["m1: dark-green Leader", "m2: green Follower", "m3: green Follower"],
  Problems: ["green None"],
};
const withoutQuorum = {
  Available: ["red No"],
  Members: ["m1: red Down", "m2: red Down", "m3: red No leader"],
  Problems: ["orange MemberDown", "red NoLeader"],
};
const protectedData = { [loss]: ["green on schedule"] };
const unknownLoss = { [loss]: ["gray Unknown"] };

async function untilMembersHealthy(): Promise<void> {
  for (const member of members) if (!member.running) startMember(member);
  for (const member of members) await member.ready();
  await members[0].lead(members);
  await untilShown(standalone(), healthy);
}

async function untilHealthy(): Promise<void> {
  await untilMembersHealthy();
  await untilShown(withOperator(), { ...healthy, ...protectedData });
}

async function untilHealthyWithoutOperator(): Promise<void> {
  await operator.stop();
  await untilMembersHealthy();
  await untilShown(withOperator(), { ...healthy, Problems: ["gray Unknown"], ...unknownLoss });
}

describe("the first row", { skip }, () => {
  before(prepare);
  after(() => stack.disposeAsync());

  test("a healthy cluster is green, and one without data is unknown", async () => {
    await untilHealthy();
    assert.deepEqual(await withOperator().choices(), [["default"], ["orders"]]);
    assert.deepEqual(await standalone().choices(), [["prod"], ["orders"]]);
    const unknown = {
      Available: ["gray Unknown"],
      Members: ["All: gray Unknown"],
      Problems: ["gray Unknown"],
    };
    assert.deepEqual(await standalone("other").firstRow(), unknown);
    assert.deepEqual(await withOperator("other").firstRow(), { ...unknown, ...unknownLoss });
  });

  test("the members' dashboard has data without Kubernetes", async () => {
    await untilHealthy();
    using client = members[0].client();
    const emptyPanels = async (): Promise<string[]> => {
      await client.kv.put("some", "load");
      return standalone().emptyPanels();
    };
    // The cluster has no such quota.
    await untilEqual(emptyPanels, ["Quotas by prefix"]);
  });

  test("a killed leader is red, and alerts only where no operator reports it", async () => {
    await untilHealthy();
    await members[0].stop("SIGKILL");
    await members[1].lead(members);
    const row = {
      Available: ["green Yes"],
      Members: ["m1: red Down", "m2: dark-green Leader", "m3: green Follower"],
    };
    await untilShown(standalone(), { ...row, Problems: ["orange MemberDown"] });
    const Problems = ["orange MemberDown", "orange MemberUnhealthy"];
    await untilShown(withOperator(), { ...row, Problems, ...protectedData });
    await untilEqual(allAlerts, [[], ["QuoinMemberDown m1"]]);
  });

  test("a member whose disk hangs is orange, with the cause", async (t) => {
    await untilHealthy();
    // A sync that has begun cannot be cut short, so only a restart ends this hang.
    t.after(async () => {
      await members[2].stop("SIGKILL");
      disk.setDelay(0);
    });
    disk.setDelay(3_600_000);
    const row = {
      Available: ["green Yes"],
      Members: ["m1: dark-green Leader", "m2: green Follower", "m3: orange Sick"],
    };
    await untilShown(standalone(), { ...row, Problems: ["orange DiskHung"] });
    const Problems = ["orange DiskHung", "orange MemberSick"];
    await untilShown(withOperator(), { ...row, Problems, ...protectedData });
  });

  test("a failing archive turns the loss red, while the members stay green", async (t) => {
    await untilHealthy();
    renameSync(storage, `${storage}.away`);
    writeFileSync(storage, "a file in the place of the directory");
    t.after(() => {
      rmSync(storage);
      renameSync(`${storage}.away`, storage);
    });
    using client = members[0].client();
    await client.kv.put("not", "archived");
    const Problems = ["orange ArchiveStopped", "red RPOExceeded"];
    await untilShown(withOperator(), { ...healthy, Problems, [loss]: ["red over rpoSeconds"] });
  });

  test("a lost quorum is red and alerts without the operator, and the loss is unknown", async () => {
    await untilHealthyWithoutOperator();
    await members[0].stop("SIGKILL");
    await members[1].stop("SIGKILL");
    await untilShown(withOperator(), { ...withoutQuorum, ...unknownLoss });
    await untilShown(standalone(), withoutQuorum);
    const alerts = ["QuoinMemberDown m1", "QuoinMemberDown m2", "QuoinNoLeader"];
    await untilEqual(allAlerts, [alerts, alerts]);

    await members[2].stop("SIGKILL");
    const available = async () => (await withOperator().firstRow())["Available"];
    await untilEqual(available, ["red No member answers"]);
  });

  test("a closed cluster is blue, and raises no alert when its members go", async (t) => {
    await untilHealthyWithoutOperator();
    const admin = new ClientAdmin(createClock());
    t.after(() => admin.close());
    assert.equal(await admin.closeCluster(members[0].endpoint, "move", 0, t.signal), "done");
    await untilEqual(async () => (await standalone().firstRow())["Available"], ["blue Closed"]);
    await members[0].stop("SIGKILL");
    await members[1].stop("SIGKILL");
    const row = { ...withoutQuorum, Available: ["blue Closed"] };
    await untilShown(withOperator(), { ...row, ...unknownLoss });
    await untilShown(standalone(), row);
    for (const prometheus of [ofChart, ofPage]) await prometheus.untilEvaluated();
    assert.deepEqual(await allAlerts(), [[], []]);
  });
});
