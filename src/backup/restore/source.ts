/**
 * Finds the object that a restore reads, and checks what can be known before it is read.
 * Terms: src/backup/DESIGN.md#terms
 */

import { hiddenIfAllowed, readBackup, readCatalog } from "../catalog/catalog.ts";
import { choose } from "../choice/choose.ts";
import { artifactMissing, BackupError } from "../errors.ts";
import { graphOfBackups } from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import { chosenBackup, type KnownBackups, nothingStored } from "../look-up/newest-backup.ts";
import { storeOf } from "../look-up/target.ts";
import type { BackupChoice, RestoreJobOptions } from "../options.ts";
import { compressionOfKey } from "../stream.ts";
import type { Manifest } from "../types.ts";
import { joined, option, say } from "../wording.ts";
import type { ObjectToFetch } from "./fetch.ts";

interface FoundSource {
  readonly object: ObjectToFetch;
  /** Undefined for a plain snapshot file, such as a real etcd's. */
  readonly manifest: Manifest | undefined;
  /** Without a manifest, this is a guess. */
  readonly snapshotBytes: number;
}

type Wanted = Pick<RestoreJobOptions, "source" | "sha256">;

const compressionFactor = 4;

/**
 * Without a key and a lookup's result, it takes the newest backup, even if the log is newer.
 * Rejects with BackupError.
 */
export async function findSource(
  options: Wanted,
  job: Job,
  known?: KnownBackups,
): Promise<FoundSource> {
  const source =
    typeof options.source === "string"
      ? await byKey(options.source, job)
      : await newest(options.source, job, known);
  const { manifest } = source;
  if (manifest === undefined) return source;
  assertChecksum(options, manifest, job);
  job.keys.assertOpens(manifest);
  return source;
}

export function assertChecksum(options: Wanted, manifest: Manifest, job: Job): void {
  if (options.sha256 === undefined || options.sha256 === manifest.sha256) return;
  throw new BackupError(
    "HashMismatch",
    `${uriOf(job.destination, manifest.key)} was stored with sha256 ${manifest.sha256}, and the ` +
      `restore asks for ${options.sha256}. Nothing was restored; check the key and the checksum.`,
  );
}

function described(manifest: Manifest, version?: string): FoundSource {
  return { object: { ...manifest, version }, manifest, snapshotBytes: manifest.snapshotBytes };
}

async function newest(choice: BackupChoice, job: Job, known?: KnownBackups): Promise<FoundSource> {
  const found = await chosenBackup(choice, job, known ?? (await amongBackups(choice, job)));
  if (found !== undefined) return described(found);
  const advice = say`Nothing was restored; check the storage and ${option("cluster")}.`;
  throw new BackupError("ArtifactMissing", joined([nothingStored(choice, job), advice]));
}

async function amongBackups(choice: BackupChoice, job: Job): Promise<KnownBackups> {
  const { prefix } = storeOf(choice, job);
  const backups = await readCatalog(job.destination, prefix);
  const graph = graphOfBackups(prefix, backups);
  const chosen = choose(graph, {}, { ...choice, site: job.site });
  for (const problem of chosen.warnings)
    job.logger.warn("this may not be the wanted backup", { problem: String(problem) });
  return { ...chosen, graph };
}

async function byKey(key: string, { destination, logger }: Job): Promise<FoundSource> {
  const visible = await readBackup(destination, key);
  const warn = (problem: string) => logger.warn("cannot look for deleted versions", { problem });
  const backup =
    visible.artifact !== undefined && visible.kind === "manifest"
      ? visible
      : await readBackup(destination, key, await hiddenIfAllowed(destination, key, warn));
  const { artifact, isHidden } = backup;
  if (artifact === undefined) throw artifactMissing(key, destination.uri);
  if (isHidden && artifact.version === undefined) {
    throw new BackupError(
      "ArtifactMissing",
      `${uriOf(destination, key)} was deleted, and the storage still keeps it. Nothing was changed. ` +
        "Undelete it and its manifest with the storage's own tools, then restore it.",
    );
  }
  if (isHidden)
    logger.warn("the backup was deleted; restoring the version that the storage keeps", { key });
  if (backup.kind === "manifest") return described(backup.manifest, artifact.version);
  if (backup.records.length > 0) {
    const problem =
      backup.kind === "unknown" ? backup.why : `a run did not finish ${backup.kind} it`;
    logger.warn("continuing without a manifest; checking the object by its own hash", {
      key,
      problem,
    });
  }
  const isPacked = compressionOfKey(key) !== "none" || key.endsWith(".zip");
  const snapshotBytes = artifact.sizeBytes * (isPacked ? compressionFactor : 1);
  return { object: artifact, manifest: undefined, snapshotBytes };
}
