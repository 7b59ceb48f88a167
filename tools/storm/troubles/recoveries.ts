// Interludes that replace the cluster as the operator does: one new member gets the data, and the
// others join it.

import { execFile } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { quoin } from "../../../rigs/members/member.ts";
import { compare, isEtcdError, op, RpcError } from "../../../src/client/index.ts";
import { createDisk } from "../../../src/io/index.ts";
import type { DataDirReport } from "../../../src/server/index.ts";
import { snapshotFacts } from "../../../src/storage/snapshot/index.ts";
import { checkBump, checkCounters, checkRows } from "../check-recovery.ts";
import type { Cluster } from "../cluster.ts";
import { Finding, type Row } from "../history.ts";
import type { Host, Kind } from "../host.ts";
import { rowOf } from "../requests.ts";
import { type Scene, type Trouble, victim } from "./scene.ts";

const counterCount = 100;
const counterPrefix = "counter/";
const bump = 1_000_000;

/** Clients that each count up one key by compare-and-swap on its mod revision, as Kubernetes does. */
class Counters implements AsyncDisposable {
  /** The last version of each key that its writer was told. */
  readonly versions = new Map<string, number>();
  /** The highest revision in any response. */
  revision = 0;
  readonly #cluster: Cluster;
  readonly #end = new AbortController();
  readonly #writers: Promise<unknown>;

  constructor(cluster: Cluster) {
    const { hosts } = cluster;
    this.#cluster = cluster;
    this.#writers = Promise.all(
      Array.from({ length: counterCount }, (_, i) =>
        this.#count(hosts[i % hosts.length]!, `${counterPrefix}${i}`),
      ),
    );
    // The disposal reports a writer's failure.
    this.#writers.catch(() => undefined);
  }

  /** Waits for this many more writes. Only a stall misses the deadline, and a slow machine does not. */
  async write(count: number): Promise<void> {
    for (const end = (await this.#cluster.serving()) + count; this.revision < end;) {
      const before = this.revision;
      await this.#cluster.waitFor("a counter to grow", async () => this.revision > before);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort();
    await this.#writers;
  }

  async #count({ direct }: Host, key: string): Promise<void> {
    for (let mod = 0; !this.#end.signal.aborted;) {
      const txn = {
        compare: [compare.modRevision(key, "=", mod)],
        success: [op.put(key, `after ${mod}`), op.get(key)],
        failure: [op.get(key)],
      };
      try {
        const { responses } = await direct.kv.txn(txn, { timeoutMs: 3000 });
        const { modRevision, version } = responses.at(-1)!.responseRange!.kvs[0]!;
        mod = modRevision;
        this.versions.set(key, version);
        this.revision = Math.max(this.revision, mod);
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        await delay(100);
      }
    }
  }
}

/** Returns the program's output. The kernel ends the program if the storm is killed. */
async function run(...command: string[]): Promise<string> {
  return (await promisify(execFile)("setpriv", ["--pdeathsig", "KILL", ...command])).stdout;
}

/** Runs `quoin util`. Its failure is a Finding. */
function util(...args: string[]): Promise<string> {
  return run(...quoin.command.slice(0, -1), "util", ...args).catch((error: Error) => {
    throw new Finding("recovery", `quoin util ${args[0]} failed`, error.message.split("\n"));
  });
}

/** The flags of `force-new` and `snapshot restore` for the first member of a new cluster. */
const founderFlags = ({ name, peerUrl }: Host, token: string): string[] => [
  `--name=${name}`,
  `--initial-advertise-peer-urls=${peerUrl}`,
  `--initial-cluster=${name}=${peerUrl}`,
  `--initial-cluster-token=${token}`,
  `--bump-revision=${bump}`,
  "--mark-compacted",
];

function readAll(cluster: Cluster, { direct, label }: Host, revision = 0): Promise<Row[]> {
  return cluster.waitFor(`all keys of ${label}`, async () =>
    (await direct.kv.get("", { prefix: true, revision })).kvs.map(rowOf),
  );
}

/** Checks that the history up to `kept` is gone. Then it adds members until `kinds` are back. */
async function regrow(cluster: Cluster, kept: number, kinds: readonly Kind[]): Promise<void> {
  checkBump(kept, bump, await cluster.serving());
  const { kv } = cluster.hosts[0]!.direct;
  await cluster.waitFor(`revision ${kept} to be refused as compacted`, () =>
    kv.get("ready", { revision: kept }).then(
      () => false,
      (error: unknown) => isEtcdError(error, "Compacted"),
    ),
  );
  for (const kind of kinds.toSpliced(kinds.indexOf("quoin"), 1)) await cluster.add(kind);
}

/** The member whose log ends last. By Raft's rules, it has every acknowledged write. */
async function bestSurvivor(hosts: readonly Host[]): Promise<Host> {
  const reports: (DataDirReport & { readonly host: Host })[] = [];
  for (const host of hosts) {
    const text = await util("inspect", `--data-dir=${host.member.dataDir}`, "--write-out=json");
    reports.push({ ...JSON.parse(text), host });
  }
  reports.sort((a, b) => b.lastLogTerm - a.lastLogTerm || b.lastLogIndex - a.lastLogIndex);
  return reports[0]!.host;
}

async function recoverQuorum({ cluster, dice, leader, say }: Scene): Promise<void> {
  const hosts = [...cluster.hosts];
  const writes = dice.between(2000, 4000);
  say(`all members lose power after ${writes} writes`);
  const killAll = (): Promise<unknown> =>
    Promise.all(hosts.map(({ member }) => member.stop("SIGKILL")));
  const others = await readAll(cluster, leader);
  // With the default, the power loss leaves thousands of entries that only the log has.
  await killAll();
  for (const host of hosts) host.start(["--snapshot-count=10000"]);
  await cluster.serving();
  const counters = new Counters(cluster);
  {
    await using _writing = counters;
    await counters.write(writes);
    await killAll();
  }
  for (const host of hosts) await host.losePower();
  const survivor = await bestSurvivor(hosts);
  const founder = await cluster.replace(async (host, token) => {
    const { dataDir } = host.member;
    await run("cp", "--archive", join(survivor.member.dataDir, "member"), `${dataDir}/`);
    await run("sync", "--file-system", `${dataDir}/`);
    await util("force-new", `--data-dir=${dataDir}`, ...founderFlags(host, token));
  });
  say(`${founder.label} goes on with the data of ${survivor.label}`);
  const rows = await readAll(cluster, founder);
  checkCounters(counters.versions, rows);
  checkRows(
    others,
    rows.filter(({ key }) => !key.startsWith(counterPrefix)),
  );
  await regrow(
    cluster,
    counters.revision,
    hosts.map(({ kind }) => kind),
  );
}

/** Saves a snapshot while clients write. Returns what the cluster had at the snapshot's revision. */
async function backUp(cluster: Cluster, source: Host, file: string): Promise<[number, Row[]]> {
  await using counters = new Counters(cluster);
  await counters.write(300);
  await cluster.waitFor(`a snapshot of ${source.label}`, async () => {
    const chunks = source.direct.maintenance.snapshot({ timeoutMs: 60_000 });
    fs.writeFileSync(file, "");
    for await (const { blob } of chunks) fs.appendFileSync(file, blob);
    return true;
  });
  const { revision } = await snapshotFacts(createDisk(), file);
  await counters.write(100);
  return [revision, await readAll(cluster, source, revision)];
}

async function restore(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const source = victim(scene);
  const kinds = cluster.hosts.map(({ kind }) => kind);
  scene.say(`from a snapshot of ${source.label}`);
  const file = join(cluster.site.folder, "backup.db");
  const [revision, rows] = await backUp(cluster, source, file);
  const founder = await cluster.replace(async (host, token) => {
    // The root of the disk is not empty, because it has lost+found.
    const { dataDir } = host.member;
    const restored = join(dataDir, "restored");
    await util("snapshot", "restore", file, `--data-dir=${restored}`, ...founderFlags(host, token));
    fs.renameSync(join(restored, "member"), join(dataDir, "member"));
  });
  checkRows(rows, await readAll(cluster, founder));
  await regrow(cluster, revision, kinds);
}

export const recoveries: readonly Trouble[] = [
  {
    name: "quorum recovery",
    isPossible: (cluster) => cluster.ofKind("etcd").length === 0,
    run: recoverQuorum,
  },
  { name: "restore", run: restore },
];
