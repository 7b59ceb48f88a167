/** Builds an EtcdRestore's status: phases, times and conditions. Pure. */
import {
  type EtcdRestore,
  type EtcdRestoreStatus,
  enterPhase,
  isFinal,
  type Message,
  nextCondition,
  type PhaseTime,
  type RestorePhase,
  render,
  summaryConditions,
} from "../../types/index.ts";

export const isOver = (status: EtcdRestoreStatus | undefined): boolean =>
  status?.phase !== undefined && isFinal(status.phase);

/**
 * The warning of the Job that searched the storage for the backup. It is stored as the message of
 * phase PreFlight.
 */
export const lookUpWarning = (status: EtcdRestoreStatus | undefined): string | undefined =>
  status?.phases?.find((it) => it.phase === "PreFlight")?.message;

/** The status for this phase. If the phase is new, the previous one ends at `now`. */
export function inPhase(
  restore: EtcdRestore,
  phase: RestorePhase,
  message: Message,
  now: string,
  more: Partial<EtcdRestoreStatus> = {},
): EtcdRestoreStatus {
  const old = restore.status?.phases ?? [];
  const last = old.at(-1);
  const phases = last?.phase === phase ? old : enterPhase(old, phase, now);
  return withOutcome(
    restore,
    { ...carriedOver(restore), ...more, phase, message: render(message), phases },
    now,
  );
}

/** The fields that carry over to the next reconcile. */
function carriedOver({ status = {} }: EtcdRestore): EtcdRestoreStatus {
  const { progress: _, ...kept } = status;
  return kept;
}

/**
 * The status once the cluster's controller has taken the request: the EtcdRestore's own early
 * phases, followed by those in the cluster's status.transition.
 */
export function statusFromTransition(
  restore: EtcdRestore,
  transition: { readonly phase: RestorePhase; readonly phases: readonly PhaseTime[] },
  message: Message,
  now: string,
  more: Partial<EtcdRestoreStatus>,
): EtcdRestoreStatus {
  const [first] = transition.phases;
  const before = (restore.status?.phases ?? [])
    .filter(
      (it) => it.phase === "PreFlight" || it.phase === "SafetyBackup" || it.phase === "Pending",
    )
    .map((it) => (it.completionTime || !first ? it : { ...it, completionTime: first.startTime }));
  const { phase } = transition;
  const phases = [...before, ...transition.phases];
  return withOutcome(
    restore,
    { ...carriedOver(restore), ...more, phase, message: render(message), phases },
    now,
  );
}

/** The status with the times and conditions that follow from its phase. */
export function withOutcome(
  restore: EtcdRestore,
  status: EtcdRestoreStatus & { readonly phase: RestorePhase },
  now: string,
): EtcdRestoreStatus {
  const { phase, message = "" } = status;
  const value = phase === "Completed" ? "True" : "False";
  const state = phase === "Completed" ? "Ready" : isFinal(phase) ? "Stalled" : "Reconciling";
  const observedGeneration = restore.metadata.generation ?? 0;
  return {
    ...status,
    observedGeneration,
    startTime: status.startTime ?? now,
    ...(isFinal(phase) ? { completionTime: status.completionTime ?? now } : {}),
    conditions: [
      nextCondition(restore, { type: "Complete", status: value, reason: phase, message }, now),
      ...summaryConditions(restore, { state, reason: phase, message }, now),
    ],
  };
}
