// Freezes and slows down the disks of real members, and watches what their clients see.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { SlowDisk, obstacle as slowObstacle } from "../../../rigs/machine/slow-disk.ts";
import { etcd, Member, type Program, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { Client, type ClientOptions, isEtcdError } from "../../../src/client/index.ts";

const real = etcd();
const skip = obstacle() || slowObstacle() || (real === undefined && "real etcd needs Go to build");

interface Wishes {
  /** The other two members. Default: Quoin. */
  readonly others?: Program;
  readonly hasTls?: boolean;
  /** Of the first member only. */
  readonly flags?: readonly string[];
}

/** Three members. The first leads, and has its data and its log file on a disk that can get sick. */
class Scene implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "quoin-sick-"));
  readonly disk = new LoopDisk(this.folder, 1 << 30);
  readonly slow = new SlowDisk(this.folder);
  readonly members: Member[] = [];
  /** The flags with which etcd's own etcdctl reaches the members. */
  ctlFlags: string[] = [];
  #tls: Pick<ClientOptions, "tls"> = {};
  #pages = "";

  static async of(wishes: Wishes = {}): Promise<Scene> {
    const scene = new Scene();
    try {
      await scene.#start(wishes);
    } catch (error) {
      await scene[Symbol.asyncDispose]();
      throw error;
    }
    return scene;
  }

  get sick(): Member {
    return this.members[0] as Member;
  }

  client(members = this.members, more: Partial<ClientOptions> = {}): Client {
    const endpoints = members.map((m) => m.endpoint);
    return new Client({ endpoints, requestTimeoutMs: 30_000, ...this.#tls, ...more });
  }

  /** A page of the first member. */
  async page(path: string): Promise<{ status: number; text: string }> {
    const response = await fetch(this.#pages + path, { signal: AbortSignal.timeout(20_000) });
    return { status: response.status, text: await response.text() };
  }

  /** Waits until the first member has this cause, with " out" if it refuses clients. "" is healthy. */
  async untilState(wanted: string): Promise<void> {
    await until(`the state "${wanted}"`, async () => {
      const { cause = "", out } = JSON.parse((await this.page("/quoin/log")).text).sick ?? {};
      return (out ? `${cause} out` : cause) === wanted;
    });
  }

  /** Writes more than the first member can apply ahead of its hung disk, and waits until it rejects clients. */
  async outrun(more: Partial<ClientOptions> = {}): Promise<void> {
    using others = this.client(this.members.slice(1), more);
    for (let i = 0; i < 4; i++) await others.kv.put("large", Buffer.alloc(1 << 20));
    await this.untilState("DiskHung out");
  }

  async untilOtherLeads(): Promise<void> {
    await until("another leader", async () => {
      const { leader, memberID } = JSON.parse((await this.page("/quoin/log")).text);
      return leader !== undefined && leader !== memberID;
    });
  }

  /** Runs etcd's own etcdctl. */
  etcdctl(members: readonly Member[], ...args: string[]) {
    const endpoints = `--endpoints=${members.map((m) => m.endpoint)}`;
    const path = join(toolFolder("etcd") as string, "etcdctl");
    const patience = ["--command-timeout=30s", "--dial-timeout=30s"];
    return promisify(execFile)(path, [endpoints, ...patience, ...this.ctlFlags, ...args]);
  }

  async #start({ others = quoin, hasTls, flags: own = [] }: Wishes): Promise<void> {
    const mounted = await this.disk.up();
    const ports = await freePorts(7);
    const flags = hasTls ? this.#secure() : [];
    const url = (i: number): string => `${hasTls ? "https" : "http"}://127.0.0.1:${ports[3 + i]}`;
    const initialCluster = [0, 1, 2].map((i) => `m${i}=${url(i)}`).join(",");
    this.#pages = `http://127.0.0.1:${ports[6]}`;
    const ofSick = {
      program: quoin,
      dataDir: join(mounted, "data"),
      env: this.slow.env,
      flags: [
        ...[...flags, ...own, `--listen-metrics-urls=${this.#pages}`],
        `--log-outputs=stderr,${join(mounted, "member.log")}`,
      ],
    };
    for (const i of [0, 1, 2]) {
      const ends = { clientPort: ports[i] as number, peerPort: ports[3 + i] as number };
      const all = { name: `m${i}`, folder: this.folder, initialCluster, ...ends, ...this.#tls };
      this.members.push(new Member({ ...all, ...(i === 0 ? ofSick : { program: others, flags }) }));
    }
    for (const member of this.members) member.start();
    await Promise.all(this.members.map((m) => m.ready()));
    await this.sick.lead(this.members);
  }

  #secure(): string[] {
    const ca = authority("sick");
    const pair = leaf(ca, { commonName: "member" });
    const { flags, caFile, certFile, keyFile } = writeMemberTls(this.folder, ca, pair);
    this.#tls = { tls: clientTls(ca, pair) };
    this.ctlFlags = [`--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`];
    return flags;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.disk.thaw();
    await Promise.all(this.members.map((m) => m[Symbol.asyncDispose]()));
    await this.disk.down();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

async function assertSameHash({ members }: Scene, client: Client): Promise<void> {
  const { header } = await client.kv.put("last", "");
  const hashOf = ({ endpoint }: Member) =>
    until("a hash", () => client.maintenance.hashKv(endpoint, header?.revision));
  const hashes = (await Promise.all(members.map(hashOf))).map(({ hash }) => hash);
  assert.equal(new Set(hashes).size, 1, `${hashes}`);
}

test("a frozen leader steps aside, says why, and returns", { skip }, async () => {
  await using scene = await Scene.of({ flags: ["--enable-v2"] });
  const { sick, members } = scene;
  using all = scene.client();
  using only = scene.client([sick]);
  const events = all.watch.watch("k");
  assert.ok((await events.next()).value?.created);
  const first = events.next();
  assert.match((await scene.page("/metrics")).text, /watcher_total 1/);
  const lock = async (): Promise<Response> => {
    const body = JSON.stringify({ name: btoa("lock") });
    return await fetch(`${sick.endpoint}/v3/lock/lock`, { method: "POST", body });
  };
  const contenders = async (): Promise<number> =>
    (await all.kv.get("lock/", { prefix: true })).kvs.length;
  // The first JSON request loads its schemas, which can cost the leadership on a starved machine.
  await fetch(`${sick.endpoint}/v3/maintenance/status`, { method: "POST" });
  await sick.lead(members);
  await lock();
  const waiter = lock().then((response) => response.text(), String);
  await until("a second contender", async () => (await contenders()) === 2);
  await scene.disk.freeze();
  await scene.untilState("DiskHung out");
  await scene.untilOtherLeads();
  assert.match(await waiter, /fetch failed/);
  await until("the waiter's key to go", async () => (await contenders()) === 1);

  await all.kv.put("k", "after");
  assert.equal(Buffer.from((await first).value?.events[0].kv.value).toString(), "after");
  await events.return(undefined);
  for (let i = 0; i < 9; i++) await scene.etcdctl(members, "put", "k", "v");
  await until("a put before its lease expires", async () =>
    all.kv.put("leased", "", { lease: (await all.lease.grant(2)).id }),
  );
  await until("the lease to expire", async () => (await all.kv.get("leased")).kvs.length === 0);

  await assert.rejects(only.kv.put("k", "v"), (error) => isEtcdError(error, "SteppedAside"));
  const read = only.kv.get("k", { timeoutMs: 3000 });
  await assert.rejects(read, (error) => isEtcdError(error, "SteppedAside"));
  assert.match(`${(await all.maintenance.status(sick.endpoint)).errors}`, /aside.*\(DiskHung\)/);
  await assert.rejects(fetch(`${sick.endpoint}/v2/keys/k`), /fetch failed/);
  assert.equal((await scene.page("/livez")).status, 200);
  for (const path of ["/readyz", "/health"]) {
    const { status, text } = await scene.page(path);
    assert.deepEqual([status, /stepped aside: DiskHung/.test(text)], [503, true], text);
  }
  const { text: metrics } = await scene.page("/metrics");
  for (const name of ['sick{cause="DiskHung"}', "out", "out_total", "sick_handovers_total"]) {
    assert.ok(metrics.includes(`\nquoin_member_${name} 1\n`), name);
  }
  assert.match(sick.log(), /this member is sick/, "one hung log output holds back no other");

  await scene.disk.thaw();
  await scene.untilState("");
  await scene.etcdctl([sick], "put", "k", "back");
  await assertSameHash(scene, all);
});

test("a frozen follower serves while it can, and then still renews leases", { skip }, async (t) => {
  await using scene = await Scene.of();
  const { sick, members } = scene;
  await (members[1] as Member).lead(members);
  using others = scene.client(members.slice(1));
  const { id } = await others.lease.grant(15);
  const keeper = scene.etcdctl([sick], "lease", "keep-alive", id.toString(16));
  keeper.catch(() => undefined);
  t.after(() => keeper.child.kill());
  let printed = "";
  keeper.child.stdout?.on("data", (text) => {
    printed += text;
  });
  const renewals = (): number => printed.split("keepalived").length - 1;
  await until("a renewal", () => renewals() > 0);
  const post = (path: string, json: object): Promise<Response> =>
    fetch(`${sick.endpoint}/v3/${path}`, { method: "POST", body: JSON.stringify(json) });

  await scene.disk.freeze();
  await until("the member to be unready", async () => (await scene.page("/readyz")).status === 503);
  await scene.etcdctl([sick], "put", "k", "v");
  assert.match(await (await post("kv/range", { key: btoa("k") })).text(), /"count":"1"/);

  await scene.outrun();
  const before = renewals();
  await until("renewals on the stream of etcd's client", () => renewals() >= before + 2);
  assert.match(await (await post("lease/keepalive", { ID: `${id}` })).text(), /"TTL":"15"/);
  for (const path of ["kv/range", "watch"]) await assert.rejects(post(path, {}), /fetch failed/);
  const session = connect(sick.endpoint);
  t.after(() => session.destroy());
  const stream = session.request({ ":method": "POST", ":path": "/v3/kv/range" }).end("{}");
  stream.on("error", () => undefined).on("response", () => assert.fail("HTTP/2 got an answer"));
  await once(session, "goaway");
});

test("with TLS, passwords and client threads, clients log in beside a frozen follower", {
  skip,
}, async () => {
  const flags = ["--quoin-client-threads=1", "--quoin-main-thread-connections=0"];
  await using scene = await Scene.of({ hasTls: true, flags });
  await (scene.members[1] as Member).lead(scene.members);
  await scene.etcdctl(scene.members, "user", "add", "root:secret");
  await scene.etcdctl(scene.members, "auth", "enable");
  await scene.disk.freeze();
  const user = { name: "root", password: "secret" };
  await scene.outrun({ user });
  using all = scene.client(scene.members, { user });
  await all.kv.put("k", "v");
  const put = ["--user=root:secret", "put", "k", "v"];
  for (let i = 0; i < 6; i++) await scene.etcdctl(scene.members, ...put);
  await scene.disk.thaw();
  await scene.untilState("");
  await assertSameHash(scene, all);
});

test("a write that a member applied ahead of its log comes back from the others after a kill", {
  skip,
}, async () => {
  await using scene = await Scene.of();
  using all = scene.client();
  scene.slow.setDelay(60_000);
  using only = scene.client([scene.sick]);
  const { header } = await only.kv.put("ahead", "v");
  await scene.outrun();
  await scene.sick.stop("SIGKILL");
  scene.slow.setDelay(0);
  scene.sick.start();
  await scene.sick.ready();
  const { kvs } = await only.kv.get("ahead", { serializable: true });
  assert.equal(kvs[0]?.modRevision, header?.revision);
  await assertSameHash(scene, all);
});

test("a slow leader transfers its leadership, and still serves a client that knows only it", {
  skip,
}, async () => {
  await using scene = await Scene.of();
  scene.slow.setDelay(1000);
  await scene.untilState("DiskSlow");
  await scene.untilOtherLeads();
  await scene.etcdctl([scene.sick], "put", "k", "v");
  assert.equal((await scene.page("/readyz")).status, 200);
  scene.slow.setDelay(0);
  await scene.untilState("");
  assert.match((await scene.page("/metrics")).text, /\nquoin_member_out_total 0\n/);
});

test("beside etcd, a frozen leader transfers its leadership and keeps its clients", {
  skip,
}, async () => {
  await using scene = await Scene.of({ others: real as Program });
  using all = scene.client();
  await scene.disk.freeze();
  await all.kv.put("k", "v");
  await scene.untilOtherLeads();
  await scene.untilState("DiskHung");
  await scene.disk.thaw();
  await scene.untilState("");
  await assertSameHash(scene, all);
});

test("with --quoin-step-aside=false, a write waits for the member's own disk", {
  skip,
}, async () => {
  await using scene = await Scene.of({ flags: ["--quoin-step-aside=false"] });
  await (scene.members[1] as Member).lead(scene.members);
  using only = scene.client([scene.sick]);
  await only.kv.put("k", "v");
  scene.slow.setDelay(60_000);
  await assert.rejects(only.kv.put("k", "v", { timeoutMs: 5000 }), /deadline exceeded/);
  assert.doesNotMatch(scene.sick.log(), /this member is sick/);
});
