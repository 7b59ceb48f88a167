// Runs one real `quoin backup` command as an actor. It stands in for src/backup/main.ts.

import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { runArchiver } from "../../../src/backup/archiver/archiver.ts";
import { archiveWithDefaultLineage } from "../../../src/backup/archiver/default-lineage.ts";
import type { Clocks } from "../../../src/backup/archiver/times.ts";
import { PlainTextRefused } from "../../../src/backup/catalog/plain-text.ts";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { BackupError } from "../../../src/backup/errors.ts";
import { siteOf } from "../../../src/backup/flags/recurring.ts";
import { type Job, Steps } from "../../../src/backup/job.ts";
import { runNewest } from "../../../src/backup/look-up/newest.ts";
import { survey } from "../../../src/backup/look-up/survey.ts";
import {
  type ArchiveOptions,
  type JobOptions,
  unknownLineage,
} from "../../../src/backup/options.ts";
import { failureReport } from "../../../src/backup/report.ts";
import type { RestoreMachine } from "../../../src/backup/restore/member.ts";
import { restore } from "../../../src/backup/restore/restore.ts";
import { save } from "../../../src/backup/save/save.ts";
import { standby } from "../../../src/backup/standby/standby.ts";
import { handOver } from "../../../src/backup/switchover/hand-over.ts";
import { lookUpPair } from "../../../src/backup/switchover/pair.ts";
import { reopen } from "../../../src/backup/switchover/reopen.ts";
import type { Destination, JobReport } from "../../../src/backup/types.ts";
import { verifyKey } from "../../../src/backup/verify/command.ts";
import type { Logger } from "../../../src/ports/index.ts";
import { checkProof } from "./checks/proofs.ts";
import type { Files } from "./model/files.ts";
import type { Image } from "./model/life.ts";
import type { Scene } from "./scene.ts";
import { Actor, type WallClock } from "./world.ts";

/** The surroundings of a program that shares neither the scene's files nor its storage. */
export interface Container {
  readonly files: Files;
  /** Opens the storage that the flags name. */
  open(options: JobOptions, program: Program, signal: AbortSignal | undefined): Destination;
}

export interface Command {
  readonly name: string;
  readonly clock: WallClock;
  /** The arguments after `quoin backup`. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly container?: Container | undefined;
  readonly onStatus?: (status: never, program: Program) => void;
  /** Is called with each base that a replay has loaded. */
  readonly onLoad?: (image: Image) => void;
}

/** As in main.ts, a program exits this long after a signal. */
const unwindMs = 10_000;

export class Program extends Actor {
  readonly scene: Scene;
  readonly command: Command;
  /** Resolves to undefined if the program was killed. */
  readonly ended: Promise<JobReport | undefined>;
  readonly children: Program[] = [];
  /** The last time that the storage failed it, or was slow. */
  storageFaultMs = 0;
  /** Its calls to members get no answer until then. */
  cutOffUntilMs = 0;
  readonly #stop = new AbortController();
  readonly #end: (report: JobReport | undefined) => void;
  #lastLine = "";

  constructor(scene: Scene, command: Command) {
    super(scene.world, `${command.name}#${scene.unique()}`, command.clock);
    this.scene = scene;
    this.command = command;
    const { promise, resolve } = Promise.withResolvers<JobReport | undefined>();
    [this.ended, this.#end] = [promise, resolve];
    this.world.after(1, this, () => void this.#main().then((report) => this.#exit(report)));
  }

  get files(): Files {
    return (this.command.container ?? this.scene).files;
  }

  get isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Starts a child on the same machine. It gets a signal when this program ends. */
  spawn(args: readonly string[], env: Command["env"]): Program {
    const { clock, container } = this.command;
    const command = { name: "base", clock, container, args, env: { ...env, ...this.command.env } };
    const child = new Program(this.scene, command);
    this.children.push(child);
    return child;
  }

  kill(): void {
    this.#exit(undefined);
  }

  /** SIGTERM. */
  terminate(): void {
    this.world.after(0, this, () => this.#stop.abort());
    this.world.after(unwindMs, this, () => this.kill());
  }

  #exit(report: JobReport | undefined): void {
    if (this.isDead) return;
    this.isDead = true;

    this.world.note(this.name, report ? `${report.reason ?? "ok"}: ${report.message}` : "killed");
    if (report) checkProof(this.scene, report);
    for (const child of this.children) child.terminate();
    this.#end(report);
  }

  async #main(): Promise<JobReport> {
    const { args, env = {}, container } = this.command;
    const { signal } = this.#stop;
    const logger = this.#logger();
    try {
      const o = parseOptions(
        container ? args : [...args, "--directory=/bucket"],
        env,
      ) as JobOptions;
      const until = o.kind === "archive" ? undefined : signal;
      return await this.#run(o, {
        destination: container?.open(o, this, until) ?? this.scene.storage.open(this, until),
        keys: await Keyring.load(o.keys),
        logger,
        signal,
        nowMs: Date.now,
        version: "sim",
        site: siteOf(env),
        steps: new Steps(logger, Date.now),
      });
    } catch (error) {
      // Of two archivers, only one may have keys. The other then has to refuse.
      const isDue =
        error instanceof PlainTextRefused &&
        (container !== undefined ||
          this.scene.ledger.backups.some(({ manifest }) => manifest?.encryption !== undefined));
      if (!(error instanceof BackupError) || (error.code === "InvalidConfig" && !isDue))
        this.world.fail("nothing crashes", `${this.name}: ${(error as Error).stack}`);
      return failureReport(error, {});
    }
  }

  #run(o: JobOptions, job: Job): Promise<JobReport> {
    const archive = (o: ArchiveOptions, job: Job, clocks?: Clocks) =>
      runArchiver(o, job, () => {}, clocks);
    if (o.kind === "archive")
      return o.lineage === unknownLineage
        ? archiveWithDefaultLineage(o, job, archive)
        : archive(o, job);
    if (o.kind === "save") return save(o, job, this.#machine());
    if (o.kind === "restore") return restore(o, job, this.#machine());
    if (o.kind === "standby") return standby(o, job, this.#machine());
    if (o.kind === "hand-over") return handOver(o, job);
    if (o.kind === "reopen") return reopen(o, job);
    if (o.kind === "newest" && o.survey) return survey(o, o.survey, job);
    if (o.kind === "newest") return o.pair ? lookUpPair(o.cluster, o.pair, job) : runNewest(o, job);
    if (o.kind === "verify" && typeof o.source === "string")
      return verifyKey(o.source, job, { ...o, kind: o.verify, machine: this.#machine() });
    throw new Error(`the simulator does not run ${o.kind}`);
  }

  /** Only what the commands use themselves. The engine is behind the modelled replay. */
  #machine(): RestoreMachine {
    const { files } = this;
    const disk = {
      exists: async (path: string) => files.exists(path),
      list: async (dir: string) => files.list(dir),
      mkdir: async (dir: string) => files.mkdir(dir),
      remove: async (path: string) => files.remove(path),
      removeAll: async (path: string) => files.remove(path),
      syncDir: async () => {},
    };
    return { disk } as unknown as RestoreMachine;
  }

  #logger(): Logger {
    const log = (message: string, fields: Readonly<Record<string, unknown>> = {}): void => {
      if ("step" in fields || message.startsWith("chose the member")) return;
      const { status } = fields as { status?: Record<string, unknown> };
      const { state, history, problem, upkeepProblem, source } = status ?? {};
      const shown = status ? { state, history, problem, upkeepProblem, source } : fields;
      const line = `${message} ${JSON.stringify(shown)}`;
      if (line !== this.#lastLine) this.world.note(this.name, line);
      this.#lastLine = line;
      if (status) this.command.onStatus?.(status as never, this);
    };
    const logger: Logger = { debug() {}, info: log, warn: log, error: log, child: () => logger };
    return logger;
  }
}
