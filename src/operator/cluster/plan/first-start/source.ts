/**
 * Completes spec.bootstrap.restore from the cluster's schedules. See
 * src/operator/cluster/plan/first-start/DESIGN.md#the-schedules-as-the-source.
 */

import { covers, newestOf } from "../../../../backup/index.ts";
import {
  advise,
  type BackupDestination,
  type BootstrapRestore,
  explain,
  explainStop,
  hasTarget,
  type RestoreSource,
  sideOf,
  withLines,
} from "../../../types/index.ts";
import {
  bootstrapRequest,
  borrowedLocation,
  digestOf,
  type Folder,
  folderName,
  lenderOf,
  loaderSettings,
  readerSettings,
  type ScheduleFolder,
  scheduleFolders,
  skipsGuard,
  storageOfLocation,
  usesSchedules,
} from "../../objects/index.ts";
import { type Resolution, searchOf } from "../../observe/recovery/source.ts";
import { type Facts, msSince, stepPlan, stopPlan, waitPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { type Consent, consentCommand, isNamed, unmatchedValue } from "./consents.ts";
import { awaitSurveys, headLines, headsOf, lossesOf, stateText, stopStart } from "./objections.ts";
import { schedulesOf } from "./record.ts";
import { type FolderFinding, type FoundHead, findingsOf } from "./surveys.ts";

/** Tools create the objects of one manifest in any order, and some give up on a Degraded one. */
const scheduleGraceMs = 30_000;
const choicesMax = 4;

/** The settings of the seed's Job, and where its data is. */
export interface CompletedRestore {
  readonly restore: BootstrapRestore;
  readonly source: Resolution | undefined;
}

const readsSchedules = ({ cluster }: Facts, restore: BootstrapRestore): boolean =>
  usesSchedules(restore) && !skipsGuard(cluster);

/** Identifies the restore with all that it takes from schedules, so that their edits are noticed. */
export function requestOf(facts: Facts, restore: BootstrapRestore): string {
  if (!readsSchedules(facts, restore)) return bootstrapRequest(borrowing(facts, restore).restore);
  const folders = scheduleFolders(facts.cluster, schedulesOf(facts));
  const readers = folders.map(({ storage, encryption, job }) => ({ storage, encryption, job }));
  return `bootstrap/${digestOf([restore, readers.map((it) => digestOf(it)).sort()])}`;
}

/** Returns a plan while the schedules do not show where the data is. */
export function completeRestore(facts: Facts, restore: BootstrapRestore): CompletedRestore | Plan {
  if (!readsSchedules(facts, restore)) return borrowing(facts, restore);
  const folder = chooseFolder(facts, restore);
  if (!("uri" in folder)) return folder;
  const { source } = restore;
  const choice = { cluster: sideOf(facts.cluster) };
  const reader = { source, ...readerSettings(restore, folder.schedule) };
  return {
    restore: { ...restore, ...loaderSettings(restore, folder.schedule) },
    source: { kind: "search", search: searchOf(folder.storage, choice, reader) },
  };
}

/** A location gets what it lacks from the schedule that has its storage. */
function borrowing(facts: Facts, restore: BootstrapRestore): CompletedRestore {
  const { source } = facts.intent;
  const lender = skipsGuard(facts.cluster)
    ? undefined
    : lenderOf(facts.cluster, schedulesOf(facts));
  if (lender === undefined || restore.source.location === undefined) return { restore, source };
  const location = borrowedLocation(restore.source.location, restore, lender);
  const storage = storageOfLocation(location);
  const completed = {
    ...restore,
    ...loaderSettings(restore, lender),
    source: { ...restore.source, location },
  };
  if (source?.kind === "search") {
    const search = { ...source.search, storage, ...readerSettings(restore, lender) };
    return { restore: completed, source: { ...source, search } };
  }
  if (source?.kind !== "found") return { restore: completed, source };
  const found = { ...source.source, location: { ...source.source.location, ...storage } };
  return { restore: completed, source: { ...source, source: found } };
}

const isBucket = ({ storage }: Folder): boolean => storage.pvc === undefined;

const isRead = ({ state }: FolderFinding): boolean => state === "Read" || state === "Old";

function chooseFolder(facts: Facts, restore: BootstrapRestore): Folder | Plan {
  const [first, ...others] = scheduleFolders(facts.cluster, schedulesOf(facts));
  if (first === undefined) return awaitSchedule(facts);
  const findings = findingsOf(facts);
  const heads = headsOf(findings);
  const isEmpty = heads.length === 0 && findings.every(isRead);
  if (isEmpty && ![first, ...others].some(isBucket)) return emptyVolumes(first);
  if (others.length === 0) return first;
  const wait = awaitSurveys(facts, findings);
  if (wait !== undefined) return wait;
  // Without any state, the lookup proves that a bucket is empty, or says what it has.
  const buckets = findings.filter((it) => isBucket(it.folder));
  const fallback = heads[0] ?? unprovenBuckets(facts)[0] ?? buckets.find(isRead) ?? buckets[0];
  const log = hasTarget(restore.source) ? logOfTarget(heads, restore.source) : undefined;
  return log?.folder ?? newestFolder(facts, heads) ?? fallback?.folder ?? first;
}

/** The log that ends first without ending before the target. Otherwise the one that ends last. */
function logOfTarget(heads: readonly FoundHead[], source: RestoreSource): FoundHead | undefined {
  const { history, targetTime = "", targetRevision = Number.POSITIVE_INFINITY } = source;
  const named = history === undefined ? undefined : heads.find((it) => it.history === history);
  // Between unrelated clusters, the user chooses.
  if (named !== undefined || newestOf(heads) === undefined) return named;
  const logs = heads
    .filter((it) => (it.history ?? it.folder.schedule?.spec.continuous) !== undefined)
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  const reaches = ({ time, revision }: FoundHead): boolean =>
    Date.parse(time) >= Date.parse(targetTime) || revision >= targetRevision;
  return logs.find(reaches) ?? logs.at(-1);
}

/** A survey has read them, but only a lookup sees deleted versions. */
const unprovenBuckets = (facts: Facts): FolderFinding[] =>
  findingsOf(facts).filter(
    (it) =>
      isBucket(it.folder) &&
      isRead(it) &&
      !facts.status.guard?.emptyBuckets?.includes(it.folder.uri),
  );

/** Records that a lookup has found `storage` empty, if another bucket still needs its lookup. */
export function passToNextBucket(facts: Facts, storage: BackupDestination): Plan | undefined {
  const uri = folderName(storage, sideOf(facts.cluster));
  const open = unprovenBuckets(facts).map((it) => it.folder.uri);
  if (!open.includes(uri) || open.length === 1) return undefined;
  const { guard } = facts.status;
  const uris = findingsOf(facts).map((it) => it.folder.uri);
  const emptyBuckets = uris.filter((it) => it === uri || guard?.emptyBuckets?.includes(it));
  const set = { guard: { ...guard, emptyBuckets } };
  return stepPlan({ kind: "latch", set }, "Restoring", `${uri} is empty: reading the next bucket`);
}

/** Whether a restore would take this state without further help. */
const isUsable = ({ isUnverified, folder }: FoundHead): boolean =>
  !isUnverified && (folder.encryption !== undefined || !folder.schedule?.spec.encryption);

/** A state to start with, and the states that this gives up. */
interface PossibleStart {
  readonly head: FoundHead;
  readonly consents: readonly Consent[];
}

/** The folder of the state that gives up no other, apart from those that the user has given up. */
function newestFolder(facts: Facts, heads: readonly FoundHead[]): Folder | Plan | undefined {
  // The guard asks about an object of unknown owner, wherever the data comes from.
  const owned = heads.filter((it) => it.lineage !== "");
  const candidates = owned
    .toSorted((a, b) => Number(isUsable(b)) - Number(isUsable(a)))
    .map((head): PossibleStart => {
      const losses = lossesOf(facts, owned, { mark: head });
      return { head, consents: losses.map((it) => it.consent) };
    });
  const chosen =
    candidates.find(({ consents }) => consents.length === 0) ??
    candidates.find(({ consents }) => consents.every((it) => isNamed(facts, it)));
  if (chosen !== undefined) return chosen.head.folder;
  // Of equal states, only the first stays.
  const rivals = candidates.filter(({ head }, at) =>
    candidates.every(
      (other, otherAt) => !covers(other.head, head) || (at <= otherAt && covers(head, other.head)),
    ),
  );
  const [folder, second] = new Set(rivals.map(({ head }) => head.folder));
  // Within one folder, the lookup tells the candidates apart.
  return second === undefined ? folder : askToChoose(facts, rivals);
}

function askToChoose(facts: Facts, rivals: readonly PossibleStart[]): Plan {
  const choices = rivals.slice(0, choicesMax).map(({ head, consents }) => {
    const command = consentCommand(facts, consents, "the other states");
    return advise`To take ${stateText(head)} from ${head.folder.uri}, ${command}`;
  });
  const advice = explain(
    "this cluster has not started, because its schedules' storages have data of unrelated clusters",
    ...headLines(
      facts,
      rivals.map((it) => it.head),
    ),
    unmatchedValue(
      facts,
      rivals.flatMap((it) => it.consents),
    ),
    ...choices,
  );
  return stopStart("EarlierDataFound", advice);
}

function awaitSchedule(facts: Facts): Plan {
  const advice = explain(
    "ScheduleNotFound: spec.bootstrap.restore takes its storage from the cluster's EtcdBackupSchedules, and there is none",
    "The schedule must not be in a later sync wave than the cluster, because the cluster does not get Ready without it",
    advise`To go on, create a schedule whose clusterRef names ${facts.cluster.metadata.name}`,
    advise`Or name a source in spec.bootstrap.restore`,
  );
  return Math.abs(msSince(facts, facts.cluster.metadata.creationTimestamp)) < scheduleGraceMs
    ? waitPlan("Restoring", advice.message)
    : stopPlan("RestoreSourceMissing", advice);
}

const emptyVolumes = ({ uri }: ScheduleFolder): Plan =>
  stopPlan(
    "RestoreSourceMissing",
    explainStop(
      withLines(
        "NoVerifiedBackup: the schedules' volumes have no backup of this cluster",
        `${uri} may have come back empty with its namespace, so it does not prove that the cluster is new`,
      ),
      "bring the volume's content back, or add a schedule with a bucket",
      "remove spec.bootstrap.restore, if the cluster is new",
    ),
  );
