// The plugin's undo, with a real member and the real program of its Job. Only Kubernetes is simulated.

import assert from "node:assert/strict";
import { existsSync, mkdirSync } from "node:fs";
import { connect } from "node:net";
import { test } from "node:test";
import { lacksHistory, quoin, releasedEntry } from "../../../rigs/members/member.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { createClock } from "../../../src/io/index.ts";
import {
  labelComponent,
  labelMember,
  labelToken,
} from "../../../src/operator/cluster/objects/index.ts";
import type { KubeApi, Resource } from "../../../src/operator/runtime/index.ts";
import type { Job, KubeObject } from "../../../src/operator/types/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";
import { Daemon } from "../command-line/rig.ts";
import { listening, numbered, Site } from "./rig.ts";

const object = (kind: string, name: string, fields: object, metadata: object = {}): KubeObject => ({
  apiVersion: "v1",
  kind,
  metadata: { name, namespace: "ns", uid: name, ...metadata },
  ...fields,
});
const running = { status: { containerStatuses: [{ name: "quoin", state: { running: {} } }] } };
const labels = { [labelComponent]: "member", [labelMember]: "m", [labelToken]: "t" };
const objects = [
  object("Pod", "member", running, { labels }),
  object("EtcdCluster", "orders", {
    spec: { replicas: 1, storage: { size: "1Gi" } },
    status: { image: "quoin:5", clusterToken: "t", tls: { client: "Disabled", peer: "Disabled" } },
  }),
  object("EtcdBackupSchedule", "nightly", {
    spec: { clusterRef: { name: "orders" }, destination: { pvc: { claimName: "backups" } } },
  }),
];
const archiving = object("EtcdBackupSchedule", "archiving", {
  spec: {
    clusterRef: { name: "orders" },
    destination: { pvc: { claimName: "backups" } },
    continuous: {},
  },
});

/** A Job runs as a local process, with the site's folders as its volumes. */
async function plugin(site: Site, line: string, code = 0, image = "quoin") {
  const jobs: Job[] = [];
  let started: ReturnType<Site["spawn"]> | undefined;
  let log = "";
  const all = ({ kind }: Resource) => [...objects, ...jobs].filter((it) => it.kind === kind);
  const pod = object("Pod", "job", running, {
    ownerReferences: [{ uid: "job", controller: true }],
  });
  const api = {
    get: async (kind: Resource, _namespace: string, name: string) =>
      name === "archiving" ? archiving : all(kind)[0],
    list: async (kind: Resource, { labelSelector = "" }) => ({
      items: labelSelector.includes("job-name") ? [pod] : all(kind),
    }),
    async create(_kind: Resource, job: Job) {
      const args = job.spec?.template.spec?.containers[0]?.args?.join(" ") ?? "";
      const local = args
        .replace("=/backup", `=${site.folder}/store`)
        .replace("=/scratch", `=${site.scratch}`);
      started = site.spawn(`${image} ${local}`);
      log = await listening(started.child);
      jobs.push({ ...job, metadata: { ...job.metadata, uid: "job" } });
      return jobs[0];
    },
    delete: async () => void started?.child.kill(),
    async *logs() {
      yield log;
    },
    close: () => undefined,
  } as unknown as KubeApi;
  const dial = async (_namespace: string, name: string, port: number) =>
    connect(name === "job" ? port : Number(new URL(site.member.endpoint).port), "127.0.0.1");
  let output = "";
  const write = (text: string): void => {
    output += text;
  };
  const io = {
    clock: createClock(),
    stdout: write,
    stderr: write,
    signal: new AbortController().signal,
  };
  const ended = await runPlugin(line.split(" "), {
    ...io,
    connect: () => ({ api, namespace: "ns", dial }),
  });
  assert.equal(ended, code, output);
  return { output, job: await started?.ended };
}

test("the plugin starts a Job only for the storage, and no key enters its log", async () => {
  await using site = await Site.start(quoin);
  const values = numbered("a/", 200);
  const good = await site.put(values);
  mkdirSync(`${site.folder}/store`);
  const owner = `--endpoints=${site.member.endpoint} --cluster=ns/orders --lineage=one --backup=ns/b`;
  await site.run(`quoin backup save --directory=${site.folder}/store ${owner}`);
  await site.remove("a/");

  const own = await plugin(site, `undo orders --prefix=a/ --to=${good} --apply`);
  assert.deepEqual([own.job, await site.values("a/")], [undefined, values]);
  await plugin(site, /kubectl quoin (.*)/.exec(own.output)?.[1] ?? "");
  assert.deepEqual(await site.values("a/"), {});

  await site.client.kv.compact(await site.revision());
  assert.match(
    (await plugin(site, `undo orders --prefix=a/ --to=${good}`, 1)).output,
    /spec.continuous/,
  );
  const { job } = await plugin(site, "undo orders --prefix=a/ --to=backup:newest --apply");
  assert.deepEqual(await site.values("a/"), values);
  assert.match(`${job?.code} ${job?.stdout}${job?.stderr}`, /^0 serving the past on port \d+\n$/);
  assert.match((await plugin(site, "undo orders --prefix= --to=2", 2)).output, /prefix is empty/);
});

test("authors and exports come through the Job, and an image that is too old for them fails", {
  skip: lacksHistory(),
}, async () => {
  await using site = await Site.start(quoin, ["--bcrypt-cost=4"]);
  await site.enableAuth("alice");
  const archiver = new Daemon(
    site,
    "env ETCDCTL_USER=root:pw quoin backup archive store --cluster=ns/orders --interval=1s",
  );
  await archiver.archived();
  const values = numbered("a/", 400, 4000);
  const good = await site.put(values);
  using alice = site.clientOf("alice");
  await alice.kv.delete("a/", { prefix: true });
  // This cluster's resource names no user for the plugin.
  await site.client.auth.disable();

  const stored = "--prefix=a/ --schedule=archiving";
  assert.match((await plugin(site, `history orders ${stored} --who`)).output, /alice +delete/);
  const undo = `undo orders ${stored} --by=alice --to=${good} --apply`;
  await plugin(site, undo);
  assert.deepEqual(await site.values("a/"), values);
  for (const from of [good, "now"]) {
    const { job } = await plugin(
      site,
      `export orders ${site.folder}/${from}.db ${stored} --from=${from}`,
    );
    assert.equal(job === undefined, from === "now");
    const { stdout } = await site.run(`quoin diff --all --from=./${from}.db`);
    assert.match(stdout, /0 added, 0 changed, 0 deleted/);
  }

  const old = `${quoin.command[0]} ${releasedEntry(site.folder, commitOf["0.3"])}`;
  for (const line of [undo, `export orders ${site.folder}/old.db ${stored} --from=${good}`]) {
    await plugin(site, line, 1, old);
  }
  assert.ok(!existsSync(`${site.folder}/old.db`));
});
