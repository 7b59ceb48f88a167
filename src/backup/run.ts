/** Runs one command of `quoin backup` on an open storage. */

import { createClock, createDisk, exposeCollector, noFaults } from "../io/index.ts";
import type { Clocks } from "./archiver/times.ts";
import { BackupError } from "./errors.ts";
import { type Job, type JobContext, uriOf } from "./job.ts";
import { parseArtifactKey } from "./object-keys.ts";
import {
  type ArchiveOptions,
  type BackupChoice,
  type JobOptions,
  unknownLineage,
} from "./options.ts";
import type { RestoreMachine } from "./restore/member.ts";
import { openDestination } from "./storage/destination.ts";
import type { Variables } from "./storage/kind.ts";
import type { JobReport } from "./types.ts";
import { listCommand, say } from "./wording.ts";

/**
 * Each command is imported on demand. The archiver has no memory to spare for the server or RocksDB.
 * `env` has the variables of a copy's second storage.
 */
export async function runJob(
  given: Exclude<JobOptions, { kind: "list" }>,
  job: Job,
  env: Variables,
): Promise<JobReport> {
  const options = given.lacksCluster ? await withSoleCluster(given, job) : given;
  switch (options.kind) {
    case "save":
      return (await import("./save/save.ts")).save(options, job, await localMachine(job));
    case "archive": {
      const { runArchiver } = await import("./archiver/archiver.ts");
      const collect = exposeCollector();
      const archive = (
        archiveOptions: ArchiveOptions,
        job: Job,
        clocks?: Clocks,
      ): Promise<JobReport> =>
        runArchiver(archiveOptions, job, () => collect({ type: "major" }), clocks);
      if (options.lineage !== unknownLineage) return archive(options, job);
      const { archiveWithDefaultLineage } = await import("./archiver/default-lineage.ts");
      return archiveWithDefaultLineage(options, job, archive);
    }
    case "restore":
      if (options.isDryRun)
        return (await import("./restore/dry-run.ts")).dryRun(options, job, await localMachine(job));
      return (await import("./restore/restore.ts")).restore(options, job, await localMachine(job));
    case "standby": {
      const { standby } = await import("./standby/standby.ts");
      return standby(options, job, await localMachine(job));
    }
    case "hand-over":
      return (await import("./switchover/hand-over.ts")).handOver(options, job);
    case "reopen":
      if (options.onlyVoid)
        return (await import("./switchover/void.ts")).voidHandover(options, job);
      return (await import("./switchover/reopen.ts")).reopen(options, job);
    case "claim":
      return (await import("./epochs/command.ts")).runClaim(options, job);
    case "newest":
      if (options.pair !== undefined)
        return (await import("./switchover/pair.ts")).lookUpPair(
          options.cluster,
          options.pair,
          job,
        );
      if (options.survey !== undefined)
        return (await import("./look-up/survey.ts")).survey(options, options.survey, job);
      return (await import("./look-up/newest.ts")).runNewest(options, job);
    case "verify": {
      const { source, verify: kind, scratchDir } = options;
      const { verifyAll, verifyKey } = await import("./verify/command.ts");
      const method = { kind, machine: await localMachine(job), scratchDir };
      return typeof source === "string"
        ? verifyKey(source, job, method)
        : verifyAll(source, job, method);
    }
    case "copy": {
      const { copy } = await import("./save/copy.ts");
      const destination = await openDestination(options.to, job.signal, env, job.logger);
      return copy(options, job, { ...job, destination }).finally(() => destination.close());
    }
    case "delete": {
      const { deleteArtifact } = await import("./retention/remove.ts");
      const { key, lineage } = options;
      const { describeLossWithout } = await import("./retention/archive-retention.ts");
      const loss = await describeLossWithout(job.destination, key);
      const deleted = await deleteArtifact(job.destination, key, lineage, job.nowMs());
      if (!deleted && parseArtifactKey(key) === undefined) {
        const text = say`${uriOf(job.destination, key)} is no backup. Nothing was deleted; give the whole key that ${listCommand} shows.`;
        throw new BackupError("ArtifactMissing", text);
      }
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

async function withSoleCluster<T extends JobOptions>(options: T, { destination }: Job): Promise<T> {
  const cluster = await (await import("./look-up/names.ts")).soleCluster(destination);
  const hasChoice = "source" in options && typeof options.source !== "string";
  return {
    ...options,
    ...(hasChoice ? { source: { ...(options.source as BackupChoice), cluster } } : { cluster }),
  };
}

export async function localMachine({ logger }: JobContext): Promise<RestoreMachine> {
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
