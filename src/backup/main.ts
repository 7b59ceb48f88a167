/** The entry point of `quoin backup`, which backup and restore Jobs run. */
import { existsSync, writeFileSync } from "node:fs";
import { createClock, createDisk, createLogger, noFaults } from "../io/index.ts";
import { messageOf, stackOf } from "../lib/caught.ts";
import { quoinVersion } from "../lib/version.ts";
import type { Logger } from "../ports/index.ts";
import { inspectDataDir, Passwords } from "../server/index.ts";
import { openRocksEngine } from "../storage/backend/index.ts";
import type { BackupErrorCode } from "./errors.ts";
import { BackupError } from "./errors.ts";
import { interruption } from "./interruption.ts";
import { type Job, Steps } from "./job.ts";
import { clusterPrefix } from "./keys.ts";
import { type JobOptions, parseOptions, type SaveOptions, usage } from "./options.ts";
import { encodeReport, failureReport } from "./report.ts";
import { type RestoreMachine, restore } from "./restore/restore.ts";
import { deleteArtifact, prune } from "./retention/prune.ts";
import { save } from "./save/save.ts";
import { readFacts, runVerify, verifyOwn } from "./save/verify.ts";
import { openDestination } from "./storage/destination.ts";
import type { JobReport } from "./types.ts";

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
  "InvalidSnapshot",
  "NotEnoughSpace",
  "DrillFailed",
]);

const exitCodeOf = ({ outcome, reason = "Unexpected" }: JobReport): number =>
  outcome === "Succeeded" ? 0 : lasting.has(reason) ? 3 : 1;

/** Resolves to the exit code: 0 done, 1 failed, 3 failed for good; the report says why. */
export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const stop = new AbortController();
  const logger = createLogger();
  let steps = new Steps(logger, Date.now);
  const finish = (report: JobReport): number => {
    const text = encodeReport(report);
    process.stdout.write(`${text}\n`);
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
  let job: Job | undefined;
  try {
    const options = parseOptions(argv, env);
    if (options === "help") {
      process.stdout.write(usage);
      return 0;
    }
    steps = new Steps(logger, Date.now);
    const destination = await openDestination(options.destination, stop.signal);
    job = {
      destination,
      logger,
      signal: stop.signal,
      steps,
      nowMs: Date.now,
      version: quoinVersion,
    };
    const report = await run(options, job);
    return finish(report);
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

async function run(options: JobOptions, job: Job): Promise<JobReport> {
  const machine = localMachine(job.logger);
  switch (options.kind) {
    case "save":
      return runSave(options, job, machine);
    case "restore":
      return restore(options, job, machine);
    case "verify":
      return runVerify(options, job, machine);
    case "delete": {
      const { key, lineage } = options;
      const deleted = await deleteArtifact(job.destination, key, lineage, job.nowMs());
      return {
        outcome: "Succeeded",
        message: deleted ? `Deleted ${key} and its manifest.` : `${key} was already deleted.`,
        seconds: job.steps.seconds(),
      };
    }
  }
}

function runSave(o: SaveOptions, job: Job, machine: RestoreMachine): Promise<JobReport> {
  const { verify, scratchDir, retention, schedule } = o;
  return save(o, job, {
    readFacts: (stored) => readFacts(stored, job, machine, scratchDir),
    verify: async (manifest) =>
      verify === "None" ? manifest : verifyOwn(manifest, verify, job, machine, scratchDir),
    prune: async (present) => {
      if (schedule === undefined || retention === undefined) return undefined;
      const prefix = clusterPrefix(o.cluster.namespace, o.cluster.name);
      const scope = { prefix, lineage: o.lineage, schedule, present };
      return prune(job.destination, scope, retention, job.nowMs());
    },
  });
}

function localMachine(logger: Logger): RestoreMachine {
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
