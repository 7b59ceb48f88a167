// Three machines with one member each, two storages, and a calendar.

import assert from "node:assert/strict";
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { toText } from "../../../src/client/index.ts";
import { memberOf } from "../command-line/rig.ts";
import { Site } from "../undo/rig.ts";
import { nameOf, type RestoreFlags } from "./flags.ts";
import { runInProcess } from "./in-process.ts";
import type { Backup, Birth, Folder } from "./story.ts";

export interface Machine {
  readonly name: string;
  readonly member: Member;
  folder?: Folder | undefined;
  /** A folder that the admin has kept beside the data. */
  aside?: Folder | undefined;
}

/** The folders that `save` and `copy` write to. */
export const storages = ["backups", "copies"] as const;
export type Storage = (typeof storages)[number];

const isStorage = (word: string): boolean => storages.some((it) => it === word);

const dayMs = 86_400_000;
/** The calendar begins in the past, because retention distrusts a clock that is ahead of the storage's. */
const firstDayMs = Date.UTC(2015, 0, 1, 3);
const defaultToken = "etcd-cluster";
const snapshotFile = "snapshot.db";

export class World implements AsyncDisposable {
  readonly site = new Site();
  readonly machines: Machine[] = [];
  /** Also the deleted ones, oldest first. */
  readonly backups: Backup[] = [];
  readonly counts: Record<string, number> = {};
  /** The commands that have changed a storage or made a folder, for the report of a failure. */
  readonly diary: string[] = [];
  /** While it is set, it runs in place of Quoin and takes the backups. */
  release: Program | undefined;
  day = 0;
  readonly #startMs = Date.now();
  readonly #deleted = new Set<string>();
  #commands = 0;
  #etcd: Program | undefined;
  #serial = 0;

  constructor() {
    mkdirSync(this.site.scratch);
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times;
  }

  /** Oldest first. */
  storedIn(storage: Storage, name?: string): Backup[] {
    const keys = globSync(`${name ?? "*/*"}/*.db.zst`, { cwd: join(this.site.folder, storage) });
    return this.backups.filter(({ key }) => keys.includes(key));
  }

  namesIn(storage: Storage): string[] {
    return [...new Set(this.storedIn(storage).map(({ flags }) => nameOf(flags)))];
  }

  backupWith(key: string | undefined): Backup {
    return this.backups.find((it) => it.key === key) ?? assert.fail(`${key} is no backup`);
  }

  async addMachine(name: string): Promise<void> {
    const [member] = await createMembers(quoin, join(this.site.folder, name), 1);
    this.machines.push({ name, member: member! });
    this.site.member ??= member!;
  }

  #programOf({ isEtcd }: Birth): Program {
    if (!isEtcd) return this.release ?? quoin;
    this.#etcd ??= etcd() ?? assert.fail("etcd is not built");
    return this.#etcd;
  }

  /** Checks that the member has the values that the story gives its folder. */
  async start({ member, folder }: Machine): Promise<void> {
    const { birth, values } = folder!;
    const flags = ["--unsafe-no-fsync", `--initial-cluster-token=${birth.token}`];
    // etcd lets an election's time pass before it serves.
    if (birth.isEtcd) flags.push("--heartbeat-interval=20", "--election-timeout=100");
    member.start({ program: this.#programOf(birth), flags });
    await member.ready();
    using client = member.client();
    const { kvs } = await client.kv.get("k", { prefix: true });
    assert.deepEqual(
      Object.fromEntries(kvs.map((it) => [toText(it.key), toText(it.value)])),
      values,
    );
  }

  async erase(machine: Machine): Promise<void> {
    await machine.member.stop("SIGKILL");
    rmSync(machine.member.dataDir, { recursive: true, force: true });
    machine.folder = undefined;
  }

  async empty(machine: Machine, isEtcd: boolean): Promise<void> {
    await this.erase(machine);
    // The manual asks for a new token if etcd starts again at the same addresses.
    const token = isEtcd ? `t${++this.#serial}` : defaultToken;
    machine.folder = { birth: { isEtcd, machine: machine.name, token }, values: {} };
  }

  /** Leaves both members stopped. */
  async copy(
    from: Machine,
    fromSlot: "folder" | "aside",
    to: Machine,
    toSlot: "folder" | "aside",
  ): Promise<void> {
    const pathOf = ({ member }: Machine, slot: string): string =>
      member.dataDir + (slot === "aside" ? ".before" : "");
    await Promise.all([from.member.stop(), to.member.stop()]);
    rmSync(pathOf(to, toSlot), { recursive: true, force: true });
    cpSync(pathOf(from, fromSlot), pathOf(to, toSlot), { recursive: true });
    to[toSlot] = from[fromSlot];
  }

  /** Deletes the key or gives it a new value. No two writes are the same, so two copies of a folder always part. */
  async write(machine: Machine, key: string): Promise<void> {
    using client = machine.member.client();
    const { [key]: old, ...values }: Record<string, string> = machine.folder!.values;
    if (old === undefined || this.#deleted.has(old)) {
      values[key] = String(++this.#serial);
      await client.kv.put(key, values[key]);
    } else {
      this.#deleted.add(old);
      await client.kv.delete(key);
    }
    machine.folder = { ...machine.folder!, values };
  }

  /** Starts a member on the data of a backup. */
  async restore(to: Machine, source: Backup, isEtcd: boolean, flags: RestoreFlags): Promise<void> {
    const birth = { ...this.#birthOn(to, source.birth, isEtcd, flags), source };
    const storage = this.storedIn("backups").includes(source) ? "backups" : "copies";
    await this.erase(to);
    if (isEtcd || flags.tool === "etcdutl") {
      const packed = join(storage, source.key);
      const { folder } = this.site;
      const unpacked = zstdDecompressSync(readFileSync(join(folder, packed)));
      writeFileSync(join(folder, snapshotFile), unpacked);
      await this.#etcdutl(isEtcd ? snapshotFile : packed, to, birth, flags);
    } else {
      const bump = flags.hasBump ? "" : "--bump-revision=0";
      const token = `--initial-cluster-token=${birth.token}`;
      await this.succeed(`restore ${storage} --key=${source.key} ${memberOf(to)} ${token} ${bump}`);
    }
    to.folder = { birth, values: source.values };
    await this.start(to);
  }

  /** Moves a running cluster between etcd and Quoin, as docs/migration.md does. It stops `from`. */
  async migrate(from: Machine, to: Machine, flags: RestoreFlags): Promise<void> {
    const folder = from.folder!;
    using client = from.member.client();
    const { header } = await client.kv.get("any");
    const snapshot = { ...folder, revision: header!.revision };
    const birth = { ...this.#birthOn(to, folder.birth, !folder.birth.isEtcd, flags), snapshot };
    await this.site.run(`etcdctl snapshot save ${snapshotFile}`, 0, from.member.endpoint);
    await from.member.stop();
    await this.erase(to);
    await this.#etcdutl(snapshotFile, to, birth, flags);
    to.folder = { birth, values: folder.values };
    await this.start(to);
  }

  #birthOn(to: Machine, parent: Birth, isEtcd: boolean, flags: RestoreFlags): Birth {
    const old = (to.folder?.birth ?? parent).token;
    // The manual rules out that two clusters without an ID run with equal peer URLs and tokens.
    const isTaken = this.machines
      .filter((it) => it !== to)
      .flatMap(({ folder, aside }) => [folder?.birth, aside?.birth])
      .some((it) => it?.machine === to.name && it.token === old && (isEtcd || it.isEtcd));
    const token = flags.hasOldToken && !isTaken ? old : `t${++this.#serial}`;
    const bump = flags.hasBump ? "a bump" : "no bump";
    this.diary.push(`  ${to.name} gets data for ${isEtcd ? "etcd" : "Quoin"}: ${token}, ${bump}`);
    return { isEtcd, machine: to.name, token };
  }

  async #etcdutl(file: string, to: Machine, birth: Birth, flags: RestoreFlags): Promise<void> {
    const tool = birth.isEtcd ? `${dirname(this.#programOf(birth).command[0])}/etcdutl` : "etcdutl";
    const bump = flags.hasBump ? "--bump-revision=1000000000 --mark-compacted" : "";
    await this.site.run(
      `${tool} snapshot restore ${file} ${memberOf(to)} --initial-cluster-token=${birth.token} ${bump}`,
    );
  }

  /**
   * Runs a command of `quoin backup` on the calendar's day. With `tool`, a shell runs it as a program.
   * Otherwise it runs in this process, and must not boot a member or have quotes.
   */
  async run(line: string, tool?: string): Promise<JobReport> {
    // A key has its time in whole seconds, and no admin runs two commands in one.
    const backMs = this.#startMs - firstDayMs - this.day * dayMs - this.#commands++ * 2000;
    if (tool === undefined) {
      const words = line.trim().split(/ +/);
      const argv = words.map((it) => (isStorage(it) ? join(this.site.folder, it) : it));
      return await runInProcess(argv, { TMPDIR: this.site.scratch }, () => Date.now() - backMs);
    }
    const clock = `--import=data:text/javascript,Date.now=(now=>()=>now()-${backMs})(Date.now)`;
    const { stdout, stderr } = await this.site.spawn(
      `env NODE_OPTIONS='${clock}' ${tool} backup ${line}`,
    ).ended;
    return JSON.parse(stdout || assert.fail(stderr));
  }

  async succeed(line: string, tool?: string): Promise<JobReport> {
    const report = await this.run(line, tool);
    assert.equal(report.outcome, "Succeeded", `${line}: ${report.message}`);
    return report;
  }

  /** The command line of a plain restore. It has `--cluster` only if the storage has several names. */
  plainRestore(storage: Storage, name: string): string {
    const hasOneName = globSync("*/*", { cwd: join(this.site.folder, storage) }).length === 1;
    return `restore ${storage} ${hasOneName ? "" : `--cluster=${name}`}`;
  }

  dryRun(storage: Storage, name: string): Promise<JobReport> {
    const dataDir = join(this.site.folder, "new");
    return this.run(`${this.plainRestore(storage, name)} --data-dir=${dataDir} --dry-run`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { member } of this.machines) await member[Symbol.asyncDispose]();
    rmSync(this.site.folder, { recursive: true, force: true });
  }
}
