/** The entry point of `quoin backup`, which backup and restore Jobs run. */
import { existsSync, writeFileSync } from "node:fs";
import { createClock, createDisk, createLogger, exposeCollector, noFaults } from "../io/index.ts";
import { messageOf, stackOf } from "../lib/caught.ts";
import { quoinVersion } from "../lib/version.ts";
import type { Logger } from "../ports/index.ts";
import { Keyring } from "./encryption/keyring.ts";
import { BackupError, type BackupErrorCode } from "./errors.ts";
import { parseOptions } from "./flags/parse.ts";
import { interruption } from "./interruption.ts";
import { type Job, type JobContext, Steps } from "./job.ts";
import { formatListing } from "./look-up/list-result.ts";
import type { JobOptions } from "./options.ts";
import { encodeReport, failureReport } from "./report.ts";
import type { RestoreMachine } from "./restore/member.ts";
import { openDestination } from "./storage/destination.ts";
import type { Variables } from "./storage/kind.ts";
import type { JobReport } from "./types.ts";
import { usage } from "./usage.ts";

const kubernetesLog = "/dev/termination-log";
/** Time to clean up after a signal, before exiting anyway. Kubernetes kills the pod after 30 s. */
const unwindMs = 10_000;

/** Failures that an immediate retry would not fix. */
const lasting: ReadonlySet<string> = new Set<BackupErrorCode>([
  "InvalidConfig",
  "AccessDenied",
  "BucketMissing",
  "DestinationFull",
  "AlreadyExists",
  "ArtifactMissing",
  "ArtifactArchived",
  "ObjectLocked",
  "KeyMissing",
  "NoVerifiedBackup",
  "AmbiguousSource",
  "TargetUnavailable",
  "InvalidSnapshot",
  "NotEnoughSpace",
  "DrillFailed",
]);

const exitCodeOf = ({ outcome, reason = "Unexpected", checked, copied }: JobReport): number =>
  // A run that went through all backups would find the same damage again.
  outcome === "Succeeded" ? 0 : lasting.has(reason) || checked || copied ? 3 : 1;

/** Resolves to the exit code: 0 done, 1 failed, 3 failed for good; the report says why. */
export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const stop = new AbortController();
  const isWatched = argv[0] === "archive" && process.stderr.isTTY;
  const logger = createLogger({ format: isWatched ? "console" : "json" });
  let steps = new Steps(logger, Date.now);
  const finish = (report: JobReport, output?: string): number => {
    const text = encodeReport(report);
    process.stdout.write(output ?? `${text}\n`);
    writeTermination(text, env, logger);
    return exitCodeOf(report);
  };
  for (const name of ["SIGTERM", "SIGINT"] as const) {
    process.on(name, () => {
      const again = stop.signal.aborted;
      if (!again) logger.warn("received a signal; stopping", { signal: name });
      stop.abort();
      const end = (): never =>
        process.exit(finish(failureReport(interruption(stop.signal), steps.seconds())));
      if (again) end();
      else setTimeout(end, unwindMs).unref();
    });
  }
  // A base ends with the archiver that started it.
  process.once("disconnect", () => process.kill(process.pid, "SIGTERM"));
  let job: Job | undefined;
  try {
    const options = parseOptions(argv, env);
    if (options === "help") {
      process.stdout.write(usage);
      return 0;
    }
    steps = new Steps(logger, Date.now);
    if (options.kind === "pull") {
      const { pull } = await import("./restore/pull.ts");
      const context = { logger, signal: stop.signal, steps };
      return finish(await pull(options, context, await localMachine(context)));
    }
    const keys = await Keyring.load(options.keys, logger);
    const variables = options.kind === "copy" ? variablesOf(env, "FROM_") : env;
    // The archiver stores its last segment after the signal.
    const until = options.kind === "archive" ? undefined : stop.signal;
    const destination = await openDestination(options.destination, until, variables, logger);
    job = {
      destination,
      keys,
      logger,
      signal: stop.signal,
      steps,
      nowMs: Date.now,
      version: quoinVersion,
    };
    if (options.kind !== "list") return finish(await run(options, job, env));
    const { listArchives, listBackups } = await import("./look-up/list.ts");
    const backups = await listBackups(options, job);
    const archives = await listArchives(backups, options, job);
    const message = `Backups in ${destination.uri}: ${backups.length}.`;
    const report = { outcome: "Succeeded", message, seconds: steps.seconds() } as const;
    return finish(report, formatListing(backups, options.output, archives));
  } catch (error) {
    logger.error("failed", {
      error: error instanceof BackupError ? error.message : stackOf(error),
    });
    const pruned = job?.pruned === undefined ? {} : { pruned: job.pruned };
    return finish({ ...failureReport(error, steps.seconds()), ...job?.stored, ...pruned });
  } finally {
    job?.destination.close();
  }
}

/** Writes the termination log. Outside a pod the default file is missing and is not created. */
function writeTermination(text: string, env: NodeJS.ProcessEnv, logger: Logger): void {
  const path = env["TERMINATION_LOG"] ?? (existsSync(kubernetesLog) ? kubernetesLog : undefined);
  if (path === undefined) return;
  try {
    writeFileSync(path, text);
  } catch (error) {
    logger.warn("cannot write the report", { path, problem: messageOf(error) });
  }
}

/** Each command is imported on demand. The archiver has no memory to spare for the server or RocksDB. */
async function run(
  options: Exclude<JobOptions, { kind: "list" }>,
  job: Job,
  env: Variables,
): Promise<JobReport> {
  switch (options.kind) {
    case "save":
      return (await import("./save/save.ts")).save(options, job, await localMachine(job));
    case "archive": {
      const { runArchiver } = await import("./archiver/archiver.ts");
      const collect = exposeCollector();
      return runArchiver(options, job, () => collect({ type: "major" }));
    }
    case "restore":
      return (await import("./restore/restore.ts")).restore(options, job, await localMachine(job));
    case "standby": {
      const { standby } = await import("./standby/standby.ts");
      return standby(options, job, await localMachine(job));
    }
    case "newest":
      return (await import("./look-up/newest.ts")).runNewest(options, job);
    case "verify": {
      const { source, verify: kind, scratchDir } = options;
      const { verifyAll, verifyKey } = await import("./verify/command.ts");
      const trial = { kind, machine: await localMachine(job), scratchDir };
      return typeof source === "string"
        ? verifyKey(source, job, trial)
        : verifyAll(source, job, trial);
    }
    case "copy": {
      const { copy } = await import("./save/copy.ts");
      const destination = await openDestination(
        options.to,
        job.signal,
        variablesOf(env, "TO_"),
        job.logger,
      );
      return copy(options, job, { ...job, destination }).finally(() => destination.close());
    }
    case "delete": {
      const { deleteArtifact } = await import("./retention/remove.ts");
      const { key, lineage } = options;
      const { lossWithout } = await import("./retention/chains.ts");
      const loss = await lossWithout(job.destination, key);
      const deleted = await deleteArtifact(job.destination, key, lineage, job.nowMs());
      return {
        outcome: "Succeeded",
        message: deleted
          ? `Deleted ${key} and its manifest.${loss}`
          : `${key} was already deleted.`,
        seconds: job.steps.seconds(),
      };
    }
  }
}

/** The variables of one storage of a copy. Those with its prefix replace the others. */
function variablesOf(env: Variables, prefix: string): Variables {
  const own = Object.entries(env).filter(([name]) => name.startsWith(prefix));
  return {
    ...env,
    ...Object.fromEntries(own.map(([name, value]) => [name.slice(prefix.length), value])),
  };
}

async function localMachine({ logger }: JobContext): Promise<RestoreMachine> {
  const { inspectDataDir, Passwords } = await import("../server/index.ts");
  const { openRocksEngine } = await import("../storage/backend/index.ts");
  const disk = createDisk();
  const entry = process.argv[1] ?? "";
  const inspection = {
    disk,
    logger,
    faults: noFaults,
    clock: createClock(),
    openEngineReadOnly: (dir: string) => openRocksEngine(dir, { readOnly: true }),
  };
  return {
    clock: inspection.clock,
    disk,
    faults: noFaults,
    openEngine: openRocksEngine,
    serverCommand: [process.execPath, entry, "server"],
    hashPassword: (password) => new Passwords().hash(password),
    readMember: async (dataDir) => {
      const { memberID, clusterID, revision } = await inspectDataDir(dataDir, inspection);
      return { memberID, clusterID, revision };
    },
  };
}
