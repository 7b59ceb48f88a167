/**
 * Reports earlier data in a folder that a cluster gets after its start, with the command that
 * restores it. See src/operator/cluster/plan/first-start/DESIGN.md#after-the-start.
 */

import { covers, type StoredHead, storageOf } from "../../../../backup/index.ts";
import {
  advise,
  type BackupDestination,
  commandRemedy,
  type EtcdCluster,
  editRemedy,
  explain,
  type FoundProblem,
  isClosed,
  pastRestore,
  type Remedy,
  restoreObstacle,
  sideOf,
} from "../../../types/index.ts";
import { type Folder, storageUri } from "../../objects/index.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import { isInProgress } from "../facts/phases.ts";
import { competingEpoch } from "../pair/lost.ts";
import type { Plan } from "../types.ts";
import { consentCommand, isGiven, unmatchedValue } from "./consents.ts";
import {
  type GivenUpState,
  headLines,
  headsOf,
  lossesOf,
  ownPrefixAdvice,
  stateText,
  unreadable,
} from "./objections.ts";
import { firstStartOf, isOtherSite, withSettled } from "./record.ts";
import { type FolderFinding, findingsOf, runSurveys } from "./surveys.ts";

type RestoreFlags = Readonly<Record<string, string | boolean | undefined>>;

const laterFindings = (facts: Facts): FolderFinding[] =>
  facts.life.kind === "Formed" ? findingsOf(facts) : [];

/** A restore in place proves only what it covers, because it may be a leftover with an old key. */
function lossesIn(facts: Facts, findings: readonly FolderFinding[]): GivenUpState[] {
  const { data = {}, restoredSince = [] } = firstStartOf(facts) ?? {};
  const losses = lossesOf(facts, headsOf(findings), data);
  return losses.filter(({ head }) => !restoredSince.some((it) => covers(it, head)));
}

/** What a user must know of the data that the cluster has, and what a restore would lose of it. */
function presentData(facts: Facts): { summary: string; loses: string } {
  const { restores = [], transition } = facts.status;
  const finding = "a storage has newer or unrelated data of its name";
  const isLatest = pastRestore(transition) !== undefined;
  if (isLatest || restores.length > 0) {
    // A file without a manifest has no mark, and neither has a restore whose report was lost.
    const mark = isLatest ? transition?.mark : undefined;
    return {
      summary: mark
        ? `this cluster was restored in place to ${stateText(mark)}, but ${finding}`
        : "this cluster was restored in place, and the operator cannot tell whether it has all stored data of its name",
      loses: "all writes since that restore",
    };
  }
  if (firstStartOf(facts)?.data)
    return {
      summary: `this cluster started from a backup, but ${finding}`,
      loses: "all writes since the start",
    };
  return {
    summary: "this cluster started empty, but a storage has earlier data of its name",
    loses: "all writes since the empty start",
  };
}

/** Surveys the folders of a cluster that serves, and settles each that has nothing to report. */
export function surveyLater(facts: Facts): Plan | undefined {
  const { transition } = facts.status;
  if (transition && isInProgress(transition)) return undefined;
  const start = firstStartOf(facts);
  const done = laterFindings(facts).find(
    (it) => it.state === "Read" && lossesIn(facts, [it]).every((l) => isGiven(facts, l.consent)),
  );
  if (start === undefined || done === undefined) return runSurveys(facts);
  const set = { firstStart: withSettled(start, [done.folder.uri]) };
  const message = `${done.folder.uri} has no earlier data that is still wanted`;
  return stepPlan({ kind: "latch", set }, "SearchingStorage", message);
}

export function stuckSearch(facts: Facts): FoundProblem | undefined {
  const summary = "this cluster has started, and cannot look for earlier data in a storage";
  const found = unreadable(facts, laterFindings(facts), summary, "To end this warning");
  return found && { reason: "SearchStuck", ...found };
}

export function earlierDataProblem(facts: Facts): FoundProblem | undefined {
  const losses = lossesIn(facts, laterFindings(facts));
  const heads = losses.filter((it) => !isGiven(facts, it.consent)).map((it) => it.head);
  const [head] = heads;
  // If the other side has taken over, the remedy is to follow it, not to restore here.
  if (head === undefined || isClosed(facts.cluster) || competingEpoch(facts) !== undefined)
    return undefined;
  const { summary, loses } = presentData(facts);
  const command = ["restore", ...restoreFlags(facts.cluster, head.folder, head), "--wait"];
  const restore = commandRemedy(sideOf(facts.cluster), command, loses);
  const first = restorePrerequisite(facts);
  const consents = losses.map((it) => it.consent);
  const accept = consentCommand(facts, consents, "the earlier data");
  return {
    reason: "EarlierDataFound",
    severity: firstStartOf(facts)?.time === undefined ? "Warning" : "Critical",
    ...explain(
      summary,
      ...headLines(facts, heads),
      unmatchedValue(facts, consents),
      heads.some((it) => isOtherSite(facts, it.site)) && ownPrefixAdvice,
      advise`To bring it back, ${first ? advise`first ${first}` : restore}`,
      advise`Only if you need none of it, ${accept}\nThe schedule then needs a prefix of its own`,
    ),
  };
}

/** What has to happen before a restore in place is carried out. */
function restorePrerequisite({ cluster, intent, status }: Facts): Remedy | string | undefined {
  if (cluster.spec.paused === true) return editRemedy({ "spec.paused": null });
  const obstacle = restoreObstacle(cluster);
  if (obstacle === "Hibernated") return editRemedy({ "spec.hibernation.enabled": false });
  if (obstacle === "Handover") return intent.advice.toReopen;
  return obstacle && `wait for ${status.transition?.request ?? "the present work"}`;
}

/**
 * The flags of the restore command. They name a history (one unbroken line of archived log) or a
 * backup's key. Once this cluster has stored a backup too, a restore without either is refused
 * as ambiguous.
 */
export function restoreFlags(
  cluster: EtcdCluster,
  folder: Folder,
  { history, key }: Pick<StoredHead, "history" | "key">,
): string[] {
  const { storage, job, cluster: name = sideOf(cluster) } = folder;
  const schedule = folder.schedule?.metadata.name;
  const ownKeys = folder.schedule?.spec.encryption?.identitySecretRef;
  // A schedule may have only public keys.
  const keys = ownKeys ?? folder.encryption?.identitySecretRef;
  const identity = keys && [keys.name, keys.key].filter(Boolean).join("/");
  const source: RestoreFlags =
    schedule !== undefined && history !== undefined
      ? { schedule, identity: ownKeys ? undefined : identity }
      : {
          storage: storageUri(storage, key ?? name),
          "source-cluster": name !== sideOf(cluster) && name,
          ...accessFlags(storage),
          identity,
          "service-account": (folder.schedule?.spec.job ?? job)?.serviceAccountName,
        };
  return Object.entries<RestoreFlags[string]>({ ...source, history, "in-place": true })
    .filter(([, value]) => value)
    .map(([name, value]) => (value === true ? `--${name}` : `--${name}=${value}`));
}

function accessFlags(storage: BackupDestination): RestoreFlags {
  const { s3, gcs, azure } = storage;
  const kind = (["s3", "gcs", "azure"] as const).find((it) => storage[it] !== undefined);
  if (kind === undefined) return {};
  const { credentialsSecret, caSecret } = storageOf(storage);
  return {
    [`${kind}-endpoint`]: storage[kind]?.endpoint,
    [`${kind}-credentials`]: credentialsSecret,
    [`${kind}-ca`]: caSecret,
    "s3-region": s3?.region,
    "s3-force-path-style": s3?.forcePathStyle,
    "gcs-gke-environment": gcs?.gkeEnvironment,
    "azure-inherit-from-azure-ad": azure?.inheritFromAzureAD,
  };
}
