// Three machines with one member each, a storage, and a calendar. Every save is checked against the model.

import assert from "node:assert/strict";
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { createMembers, type Member, type Program, quoin } from "../../../rigs/members/member.ts";
import type { JobReport, Manifest } from "../../../src/backup/index.ts";
import { toText } from "../../../src/client/index.ts";
import { etcdutlRestore, memberOf } from "../command-line/rig.ts";
import { Site } from "../undo/rig.ts";
import { type Backup, type Folder, keptDays, Model } from "./model.ts";

export interface Machine {
  readonly name: string;
  readonly member: Member;
  folder?: Folder | undefined;
  /** A folder that the admin has kept beside the data. */
  aside?: Folder | undefined;
}

const dayMs = 86_400_000;
/** The calendar begins in the past, because retention distrusts a clock that is ahead of the storage's. */
const firstDayMs = Date.UTC(2015, 0, 1, 3);

export class World implements AsyncDisposable {
  readonly site = new Site();
  readonly machines: Machine[] = [];
  readonly model: Model;
  readonly counts = { taken: 0, refused: 0, undecided: 0 };
  /** What members start with. A release also takes the backups. */
  program: Program;
  day = 0;
  readonly #hasFixedLabels: boolean;
  readonly #manifests = new Map<Backup, Manifest>();
  readonly #startMs = Date.now();
  #serial = 0;

  constructor(program: Program, hasFixedLabels: boolean) {
    mkdirSync(this.site.scratch);
    this.program = program;
    this.#hasFixedLabels = hasFixedLabels;
    this.model = new Model({ hasFixedLabels, hasIds: !this.isEtcd });
  }

  get isEtcd(): boolean {
    return this.program.name === "etcd";
  }

  async addMachine(name: string): Promise<void> {
    const [member] = await createMembers(quoin, join(this.site.folder, name), 1);
    this.machines.push({ name, member: member! });
    this.site.member ??= member!;
  }

  async start({ member, folder }: Machine): Promise<void> {
    // The manual asks for a new token if etcd starts again at the same addresses.
    const token = this.isEtcd ? [`--initial-cluster-token=t${++this.#serial}`] : [];
    member.start({ program: this.program, flags: ["--unsafe-no-fsync", ...token] });
    await member.ready();
    using client = member.client();
    const { kvs } = await client.kv.get("k", { prefix: true });
    assert.deepEqual(
      Object.fromEntries(kvs.map((it) => [toText(it.key), toText(it.value)])),
      folder?.values,
    );
  }

  async erase(machine: Machine): Promise<void> {
    await machine.member.stop("SIGKILL");
    rmSync(machine.member.dataDir, { recursive: true, force: true });
    machine.folder = undefined;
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

  /** Deletes the key if it exists. Otherwise gives it a value that no other write has. */
  async write(machine: Machine, key: string): Promise<void> {
    using client = machine.member.client();
    const { [key]: old, ...values }: Record<string, string> = machine.folder!.values;
    if (old === undefined) values[key] = String(++this.#serial);
    await (old === undefined ? client.kv.put(key, values[key]!) : client.kv.delete(key));
    machine.folder = { ...machine.folder!, values };
  }

  /** Without `source`, the command chooses the backup. */
  async restore(to: Machine, tool: "quoin" | "etcdutl", source?: Backup): Promise<void> {
    const wanted = source ?? this.model.newest;
    await this.erase(to);
    const line = etcdutlRestore(to, wanted.key, `t${++this.#serial}`);
    if (this.isEtcd) {
      const [{ folder }, packed] = [this.site, `backups/${wanted.key}`];
      writeFileSync(join(folder, "s.db"), zstdDecompressSync(readFileSync(join(folder, packed))));
      await this.site.run(`${dirname(this.program.command[0])}/${line.replace(packed, "s.db")}`);
    } else if (tool === "etcdutl") await this.site.run(line);
    else
      await this.#succeed(`restore backups ${memberOf(to)} ${source ? `--key=${source.key}` : ""}`);
    to.folder = { birth: { source: wanted }, values: wanted.values };
    await this.start(to);
  }

  async delete(backup: Backup): Promise<void> {
    await this.#succeed(
      `delete backups --key=${backup.key} --lineage=${this.#manifests.get(backup)?.lineage}`,
    );
    this.model.stored = this.model.stored.filter((it) => it !== backup);
  }

  /** `tell` gets the backup before it is checked. */
  async save(machine: Machine, tell: (saved: Manifest) => void): Promise<void> {
    const { model, day, program } = this;
    const flags = `--endpoints=${machine.member.endpoint} --verify=Checksum --keep-daily=${keptDays}`;
    const tool = program.name === "release" ? program.command.slice(0, 2).join(" ") : "quoin";
    const report = await this.#succeed(`save backups ${flags} ${this.#labelsOf(machine)}`, tool);
    const manifest = report.manifest!;
    tell(manifest);
    const lastBackup = model.save(machine.folder!, {
      key: manifest.key,
      day,
      machine: machine.name,
    });
    machine.folder = { ...machine.folder!, lastBackup };
    this.#manifests.set(lastBackup, manifest);
    assert.equal(report.pruned?.problem, undefined);
    const isQuiet = model.warns === false;
    model.prune(new Set(globSync("*/*/*.db.zst", { cwd: join(this.site.folder, "backups") })));
    const isRefused = await this.#checkRestore();
    assert.equal(/would now refuse/.test(report.warning ?? ""), isRefused, report.message);
    if (isQuiet) assert.equal(report.warning, undefined);
    const isEmptied = lastBackup.life.birth.source === undefined && model.warns;
    if (isEmptied) assert.ok(report.warning, report.message);
  }

  #labelsOf({ folder, name }: Machine): string {
    if (this.#hasFixedLabels)
      return "--cluster=prod/orders --lineage=orders --schedule=prod/nightly";
    const source = this.isEtcd && !folder?.lastBackup && folder?.birth.source;
    if (!source || source.life.backups.at(-1)?.machine === name) return "";
    // The manual asks for this once, if etcd is restored at other addresses.
    const { lineage, schedule } = this.#manifests.get(source)!;
    return `--lineage=${lineage} --schedule=${schedule}`;
  }

  /** Resolves to whether a plain restore refuses. */
  async #checkRestore(): Promise<boolean> {
    const { reason, message, manifest, warning } = await this.#run(
      "restore backups --data-dir=new --dry-run",
    );
    const {
      choices: { sure, possible },
      newest,
      warns,
    } = this.model;
    const isRefused = reason === "AmbiguousSource";
    this.counts[isRefused ? "refused" : "taken"]++;
    if (sure.length === 1 && possible.length > 1) this.counts.undecided++;
    const offered = isRefused
      ? [...message.matchAll(/--key=(\S+)/g)].map((it) => it[1])
      : [manifest?.key];
    // A refusal names six at most.
    for (const { key } of offered.length < 6 ? sure : [])
      assert.ok(offered.includes(key), `${key} is passed over: ${message}`);
    for (const key of offered)
      assert.ok(
        possible.some((it) => it.key === key),
        `${key} is no candidate: ${message}`,
      );
    if (isRefused) return true;
    assert.equal(manifest?.key, newest.key);
    if (warns !== undefined) assert.equal(warning !== undefined, warns, message);
    return false;
  }

  async #run(line: string, tool = "quoin"): Promise<JobReport> {
    const backMs = this.#startMs - firstDayMs - this.day * dayMs;
    const clock = `--import=data:text/javascript,Date.now=(now=>()=>now()-${backMs})(Date.now)`;
    const { stdout, stderr } = await this.site.spawn(
      `env NODE_OPTIONS='${clock}' ${tool} backup ${line}`,
    ).ended;
    return JSON.parse(stdout || assert.fail(stderr));
  }

  async #succeed(line: string, tool?: string): Promise<JobReport> {
    const report = await this.#run(line, tool);
    assert.equal(report.outcome, "Succeeded", `${line}: ${report.message}`);
    return report;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { member } of this.machines) await member[Symbol.asyncDispose]();
    rmSync(this.site.folder, { recursive: true, force: true });
  }
}
