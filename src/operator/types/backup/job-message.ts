/**
 * Turns what a Job says into a message of the operator. See
 * src/operator/cluster/plan/DESIGN.md#messages.
 */
import {
  type BackupErrorCode,
  type JobText,
  type Span,
  type StandbyReason,
  spansOf,
  wordingOf,
} from "../../../backup/index.ts";
import { upgradeImage } from "../cluster/old-image.ts";
import {
  type Explained,
  type Explanation,
  explain,
  type Message,
  type MessageLine,
  withLines,
  withoutChoices,
} from "../conditions/message.ts";
import { hasReason } from "../conditions/reasons.ts";
import { advise, manualRemedy, repairRemedy } from "../conditions/remedy.ts";
import type { EtcdBackupStatus } from "../generated/status.ts";

const fields: ReadonlyMap<string, string> = new Map([
  ["history", "source.history"],
  ["target-time", "source.targetTime"],
  ["target-revision", "source.targetRevision"],
  ["target-index", "source.targetIndex"],
  ["cluster", "source.location.cluster"],
  ["key", "source.location.key"],
  ["lineage", "source.location.lineage"],
]);

/** An option without a field stays a flag. */
function asField(span: Span): string {
  if (typeof span === "string") return span;
  if ("cli" in span) return span.resource;
  const field = fields.get(span.option);
  if (span.value === undefined) return field ?? `--${span.option}`;
  return field ? `${field}: ${span.value}` : `--${span.option}=${span.value}`;
}

const inFields = (spans: readonly Span[]): string => spans.map(asField).join("");

/** The whole text as one fact, with fields in place of flags. */
export const jobFact = (text: JobText): string => inFields(spansOf(text));

/** The text's facts, and its choices. `first` is what the user must do before a field can be set. */
export function jobLines(text: JobText, first = ""): MessageLine[] {
  const { facts, choices } = wordingOf(text);
  const offered = choices.map(({ text, set, loses }) => {
    if (set === undefined) return advise`${inFields(text)}`;
    // YAML would read some IDs as numbers.
    const step = `${first}set ${asField({ option: set.option })} to "${set.value}"`;
    return advise`${inFields(text)}, ${loses === undefined ? step : manualRemedy(step, loses)}`;
  });
  return [inFields(facts), ...offered];
}

const summaries: Readonly<Record<BackupErrorCode, string>> = {
  InvalidConfig: "a setting of the Job is not valid",
  ClusterUnreachable: "the Job cannot reach the cluster",
  SnapshotFailed: "the cluster has sent no whole snapshot",
  AccessDenied: "the Job is denied access",
  BucketMissing: "the storage does not exist",
  DestinationFull: "the storage is full",
  DestinationUnreachable: "the Job cannot reach the storage",
  DestinationFailed: "the storage refuses a request",
  AlreadyExists: "the Job would overwrite something",
  ArtifactMissing: "the storage lacks an object",
  ArtifactArchived: "an object is in a cold storage tier",
  ObjectLocked: "an object in the storage is locked",
  KeyMissing: "no given private key opens the backup",
  NoVerifiedBackup: "the storage has no verified backup",
  AmbiguousSource: "the storage has the data of several clusters",
  TargetUnavailable: "the storage does not have the wanted state",
  HashMismatch: "the data does not match its checksum",
  InvalidSnapshot: "the data cannot be read as a backup",
  NotEnoughSpace: "the Job has too little disk space",
  DrillFailed: "the trial restore has failed",
  HandoverUsed: "the handover conflicts with an earlier one",
  HandedOver: "a standby has taken over",
  SidesDiverged: "each side may have writes that the other lacks",
  OtherSideSilent: "the other side has stored nothing",
  TurnTaken: "other members have a newer epoch",
  Interrupted: "the Job was stopped",
};

/** A Job's text may be long, and may quote a storage. So the first line comes from its reason. */
export function failureMessage(report: {
  readonly reason?: string | undefined;
  readonly text: JobText;
}): Explanation {
  const { reason = "", text } = report;
  if (reason === "ImageTooOld") {
    const upgrade = advise`To go on, ${upgradeImage}`;
    return withLines("the Job's image is too old", `It said: ${jobFact(text)}`, upgrade);
  }
  const summary = Object.hasOwn(summaries, reason)
    ? summaries[reason as BackupErrorCode]
    : "the Job has failed";
  return withLines(summary, ...jobLines(text));
}

const standbySummaries: Readonly<Record<StandbyReason, string>> = {
  InvalidRequest: "the standby cannot read what it is asked to do",
  DataDiffers: "the standby's data has differed from its source's",
  OtherHistory: "another cluster archives under the name of the standby's source",
  SourceReplaced: "another cluster has taken over from the standby's source",
  CannotTakeOver: "the standby could not take over from its source",
  TooSlow: "the standby replays too slowly for a handover",
  NoArchive: "the standby finds no archive of its source",
};

/** The first line for a standby's problem. Undefined for a reason that this operator does not know. */
export function standbySummary(reason = ""): string | undefined {
  if (Object.hasOwn(standbySummaries, reason)) return standbySummaries[reason as StandbyReason];
  if (!Object.hasOwn(summaries, reason)) return undefined;
  return `the standby cannot go on, because ${summaries[reason as BackupErrorCode]}`;
}

/** A Job's pod that was deleted, and that its node does not end. It may still run there. */
export interface StrandedPod {
  readonly name: string;
  readonly node: string;
}

/** `effect` says what waits for the pod. Kubernetes removes the pods of a node with that taint. */
export function strandedAdvice({ name, node }: StrandedPod, effect: string): Required<Explained> {
  const taint = `run kubectl taint node ${node} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`;
  return explain(
    `a Job's pod may still run on node ${node}, which does not answer`,
    `Pod ${name} was deleted, and has not ended`,
    effect,
    advise`To go on, ${repairRemedy("RestoreNode", "bring the node back")}`,
    advise`Or make sure that the machine is switched off, and then ${repairRemedy("FenceNode", taint)}`,
  );
}

/** An EtcdBackup's message, for one that waits for it. Only the cure for a node also helps there. */
export function backupCause(status: EtcdBackupStatus | undefined): Message | undefined {
  const message = status?.message;
  return message && (hasReason(status, "JobNodeUnreachable") ? message : withoutChoices(message));
}
