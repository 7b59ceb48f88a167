// What an undo must refuse, and what it must tell when things go wrong.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { lacksKubectl, pathWithKubectl } from "../../../rigs/kube/kubectl.ts";
import { etcd, type Program, quoin } from "../../../rigs/members/member.ts";
import { TcpProxy } from "../../../rigs/network/tcp-proxy.ts";
import { until } from "../../../rigs/until.ts";
import { RpcError } from "../../../src/client/index.ts";
import { LiveCluster } from "../../../src/commands/look-back/past/cluster.ts";
import { writeFor } from "../../../src/commands/undo/actions.ts";
import { UndoWriter } from "../../../src/commands/undo/writer.ts";
import { numbered, Site } from "./rig.ts";

process.env["PATH"] = pathWithKubectl;

let site: Site;
before(async () => {
  site = await Site.start(quoin);
});
after(() => site[Symbol.asyncDispose]());

test("revisions mean nothing in another cluster", async () => {
  await using other = await Site.start(quoin);
  const good = await site.put({ "a/k": "1" });
  await site.remove("a/");
  const { summary } = await site.json(`quoin undo --prefix a/ --to ${good} --apply`);
  // The other cluster's key has the revision of the undo.
  while ((await other.revision()) < (await site.revision()) - 1) await other.put({ b: "1" });
  await other.put({ "a/k": "theirs" });
  const { stderr } = await other.run(summary.undoCommand, 1);
  assert.match(stderr, /--cluster-id is \w+, and this cluster has \w+/);
  const storage = `--directory=${site.folder} --cluster=ns/first`;
  const line = `quoin undo --prefix a/ --to ${good} ${storage} --other-cluster --delete --apply`;
  assert.match((await other.run(line, 128)).stderr, /revision of this cluster/);
  assert.deepEqual(await other.values("a/"), { "a/k": "theirs" });
});

test("a state that moves with time is named for the next run", async () => {
  const owner = `--endpoints=${site.member.endpoint} --lineage=one --schedule=ns/s`;
  const storage = `--directory=${site.folder} --cluster=ns/orders`;
  const pinnedIn = async (to: string): Promise<string> => {
    const { stdout } = await site.run(`quoin undo --prefix b/ --to=${to} ${storage}`);
    return /in place of it, write (--to=\S+)$/im.exec(stdout)?.[1] ?? assert.fail(stdout);
  };
  await site.put({ "b/k": "1" });
  await site.run(`quoin backup save ${storage} ${owner} --backup=ns/good`);
  await site.remove("b/");
  const pinned = await pinnedIn("backup:newest");
  await site.run(`quoin backup save ${storage} ${owner} --backup=ns/later`);
  await site.run(`quoin undo --prefix b/ ${pinned} ${storage} --apply`);
  assert.deepEqual(await site.values("b/"), { "b/k": "1" });

  const { child, ended } = site.spawn(`quoin backup archive ${storage} ${owner} --interval=1s`);
  try {
    const newest = async () => (await site.spawn(`quoin backup newest ${storage}`).ended).stdout;
    await until("a base", async () => (await newest()).includes('"point"'), 120, 2000);
    await site.put({ "b/k": "2" });
    assert.match(await pinnedIn("1ms"), /^--to=20\d\d-.*Z$/);
  } finally {
    child.kill();
    await ended;
  }
});

test("nothing is written unless the plan could be shown", async () => {
  const good = await site.put({ "c/k": "1" });
  await site.remove("c/");
  await site.run(`quoin undo --prefix c/ --to ${good} --apply >/dev/full`, 1);
  assert.deepEqual(await site.values("c/"), {});
});

test("an undo goes on if a reply is lost and its history is compacted", async () => {
  const values = numbered("d/", 200);
  const good = await site.put(values);
  const deleted = await site.remove("d/");
  await using proxy = await TcpProxy.start(site.member.endpoint);
  proxy.loseAnswersOnce(async () => {
    if ((await site.revision()) === deleted) return false;
    await site.client.kv.compact(await site.put({ elsewhere: "1" }));
    return true;
  });
  const line = `quoin undo --prefix d/ --to ${good} --apply --summary`;
  const { summary } = await site.json(line, 0, proxy.endpoint);
  assert.deepEqual([summary.complete, summary.uncertain], [true, true]);
  assert.deepEqual(await site.values("d/"), values);
});

/** Deletes the keys by a writer. `first` stands in for its first request, and `send` sends that. */
async function deleteKeys(
  prefix: string,
  keys: readonly string[],
  first: (send: () => Promise<unknown>) => Promise<never>,
) {
  using client = site.member.client();
  const txn = client.kv.txn.bind(client.kv);
  client.kv.txn = (request) => {
    client.kv.txn = txn;
    return first(() => txn(request));
  };
  const { signal } = new AbortController();
  const writer = new UndoWriter({
    client,
    signal,
    cluster: new LiveCluster(client, signal),
    selection: { text: prefix, isPrefix: true },
    revision: await site.revision(),
    onLeft: () => undefined,
    onSplit: () => undefined,
  });
  const found = await Promise.all(keys.map((key) => client.kv.get(key)));
  const writes = found.flatMap(({ kvs }) =>
    kvs.map((to) => writeFor({ key: to.key, from: undefined, to })),
  );
  const error = await writer.write(writes).catch((error: unknown) => error);
  return { error, revisions: String(writer.revisions), isUncertain: writer.isUncertain };
}

test("a transaction that takes effect despite an error is counted", async () => {
  // A member applies an entry that crosses the quota, and answers with this error.
  const noSpace = new RpcError(8, "etcdserver: mvcc: database space exceeded", "");
  const reset = new RpcError(13, "stream terminated by RST_STREAM", "");
  for (const error of [noSpace, reset]) {
    const revision = await site.put({ "e/k": "1" });
    assert.deepEqual(
      await deleteKeys("e/", ["e/k"], (send) => send().then(() => Promise.reject(error))),
      {
        error: error === noSpace ? noSpace : undefined,
        revisions: String(revision + 1),
        isUncertain: false,
      },
    );
  }
});

test("somebody's larger deletion is not taken for a lost transaction", async () => {
  await site.put({ "f/1": "1", "f/2": "1", "f/theirs": "1" });
  const outcome = await deleteKeys("f/", ["f/1", "f/2"], async () => {
    await site.remove("f/");
    throw new RpcError(14, "the connection broke", "");
  });
  assert.deepEqual(outcome, { error: undefined, revisions: "", isUncertain: false });
});

test("v2's keys are not deleted through a member that shows them", {
  skip: etcd() === undefined && "needs Go",
}, async () => {
  await using shown = await Site.start(etcd() as Program);
  const key = Buffer.concat([Buffer.alloc(16, 0xff), Buffer.from("i")]);
  await shown.client.kv.put(key, "1");
  await shown.run("etcdctl snapshot save before.db");
  const { stderr } = await shown.run("quoin undo --all --to before.db --delete --apply");
  assert.match(stderr, /Left out.* before.db\b.* 0xff/);
  assert.equal(await shown.client.kv.getText(key), "1");
  await shown.client.kv.delete(key);
  assert.match((await shown.run("quoin undo --all --to 2")).stderr, /Left out: 1 key\. .* 0xff/);
});

test("a snapshot without its sha256 is written from only with --skip-hash-check", async () => {
  await site.put({ "h/k": "1" });
  await site.run("etcdctl snapshot save h.db");
  await site.remove("h/");
  for (const cutBytes of [10, 22]) {
    await site.run(`truncate -s -${cutBytes} h.db`);
    for (const to of ["h.db", `backup:h.db --directory=${site.folder}`]) {
      const { stderr } = await site.run(`quoin undo h/k --to ${to} --apply`, 1);
      assert.match(stderr, /no sha256 at its end.*\n.*--skip-hash-check/);
    }
  }
  assert.match((await site.run("quoin diff h/k --from h.db")).stderr, /no sha256 at its end/);
  assert.deepEqual(await site.values("h/"), {});
  await site.run("quoin undo h/k --to h.db --apply --skip-hash-check");
  assert.deepEqual(await site.values("h/"), { "h/k": "1" });
});

test("a value that leaves no room for a comparison is left alone, with advice", async () => {
  await site.client.kv.put("i/k", Buffer.alloc(1_572_864 - 36));
  const line = `quoin undo i/k --changed-in ${await site.remove("i/")} --apply --summary`;
  const { stdout, stderr } = await site.run(line, 3);
  assert.match(stderr, /too large.* i\/k/);
  assert.match(stdout, /Raise the server's --max-request-bytes/);
  assert.deepEqual(await site.values("i/"), {});
});

test("the largest write gives way to a write just before it, and never replaces that", async () => {
  const key = Buffer.from("j/k");
  await site.client.kv.put(key, Buffer.alloc(1_572_864 - 56));
  const [from] = (await site.client.kv.get(key)).kvs;
  const revision = await site.remove("j/");
  const theirs = await site.put({ "j/k": "theirs" });
  const { client } = site;
  const { signal } = new AbortController();
  const left: string[] = [];
  const writer = new UndoWriter({
    client,
    signal,
    revision,
    cluster: new LiveCluster(client, signal),
    selection: { text: "j/", isPrefix: true },
    onLeft: (_, reason) => left.push(reason),
    onSplit: () => undefined,
  });
  await writer.write([writeFor({ key, from, to: undefined })]);
  assert.deepEqual([left, await site.revision()], [["changed meanwhile"], theirs]);
});

test("the plugin takes a binary prefix, waits for a slow reader, and cleans up after a hangup", {
  skip: lacksKubectl,
}, async () => {
  await site.run("etcdctl snapshot save empty.db");
  await site.put(numbered("g\udcfe/", 40, 20_000));
  await site.run("etcdctl snapshot save g.db");
  // A Kubernetes without clusters. A snapshot file needs none.
  await using api = createServer(({ url = "" }, response) => {
    response.statusCode = url.includes("schedules") ? 200 : 404;
    response.end(JSON.stringify({ items: [], metadata: {} }));
  });
  await once(api.listen(0, "127.0.0.1"), "listening");
  const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const config = {
    clusters: [{ name: "k", cluster: { server, "insecure-skip-tls-verify": true } }],
    users: [{ name: "k", user: {} }],
    contexts: [{ name: "k", context: { cluster: "k", user: "k" } }],
    "current-context": "k",
  };
  writeFileSync(join(site.folder, "kubeconfig"), JSON.stringify(config));
  const line = `quoin kubectl history c --kubeconfig=kubeconfig --from=g.db --values -o json`;
  const lastLine = `while read -r line; do last=$line; done; echo "$last"`;
  const { stdout, stderr } = await site.run(`${line} --prefix=$'g\\xfe/' | { ${lastLine}; }`);
  assert.equal(stdout + stderr, '{"summary":{"versions":40,"deletions":0}}\n');

  // The output is not read, so the command cannot end before the signal.
  const diff = "diff c --kubeconfig=kubeconfig --all --from=empty.db --to=g.db --values -o json";
  const { child, ended } = site.spawn(
    `quoin kubectl ${diff} > >(until [ -e go ]; do sleep 0.1; done; cat)`,
  );
  try {
    await until("the scratch folder", () => readdirSync(site.scratch).length > 0, 120);
    child.kill("SIGHUP");
  } finally {
    writeFileSync(join(site.folder, "go"), "");
    await ended;
  }
  assert.deepEqual(readdirSync(site.scratch), []);
});
