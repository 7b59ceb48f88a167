/** The steps and plans of backups and schedules. */
import type {
  Condition,
  EtcdBackupScheduleStatus,
  EtcdBackupStatus,
  KubeObject,
  Message,
  Notice,
} from "../../types/index.ts";

export type Step =
  /** Sets spec.suspend of a CronJob and nothing else. */
  | {
      readonly kind: "suspend";
      readonly name: string;
      readonly uid: string;
      readonly suspend: boolean;
    }
  /** Sets spec.replicas of a Deployment and nothing else. */
  | {
      readonly kind: "scale";
      readonly name: string;
      readonly uid: string;
      readonly replicas: number;
    }
  /** Creates an object. If it exists already, the reconcile ends with a conflict. */
  | { readonly kind: "create"; readonly object: KubeObject }
  /** Server-side apply; `uid` is that of the live object, absent when there is none. */
  | { readonly kind: "apply"; readonly object: KubeObject; readonly uid?: string | undefined }
  | {
      readonly kind: "delete";
      readonly target: "Job" | "CronJob" | "Deployment" | "EtcdBackup";
      readonly name: string;
      readonly uid: string;
      /** A Job goes at once, and does not wait for its pods. */
      readonly inBackground?: true;
    }
  /** Adds or removes the EtcdBackup's finalizer. `hasFinalizer` is the wanted state. */
  | { readonly kind: "hold"; readonly hasFinalizer: boolean }
  /** Makes the schedule the owner of an object that has not changed since it was read. */
  | { readonly kind: "own"; readonly object: KubeObject }
  /** Annotates a Job to say that its EtcdBackup was created. */
  | { readonly kind: "adopted"; readonly job: string; readonly uid: string };

export type BackupNotice = Notice<"backup" | "schedule">;

export interface StatusPlan<Status> {
  readonly status: Status;
  /** Absent: nothing to do now. Done after status was written. */
  readonly step?: Step;
  /** The fallback if the step is refused because the namespace is being deleted. */
  readonly ifNamespaceEnds?: { readonly step: Step; readonly notice: BackupNotice };
  /** Builds the status to write if the API server refuses the step with the message `why`. */
  readonly refused?: (why: string) => Status;
  /** Recorded as an Event. */
  readonly notice?: BackupNotice;
  /** Further Events, for new gaps and failed checks of the archived log. */
  readonly archiveNotices?: readonly BackupNotice[];
  /** Delay until the next reconcile. Absent: only a watch event starts one. */
  readonly requeueMs?: number;
}

/** What spec.reverify, spec.copy, spec.continuous or an extra backup adds to a schedule's plan. */
export interface PartPlan {
  readonly status: Pick<
    EtcdBackupScheduleStatus,
    "reverify" | "suspectBackups" | "copy" | "archive" | "extra"
  >;
  readonly condition?: Condition<"schedule">;
  /** The message of condition Archiving as a value, because BackupReady adds to it. */
  readonly message?: Message;
  readonly step: Step | undefined;
}

export type BackupPlan = StatusPlan<EtcdBackupStatus>;
