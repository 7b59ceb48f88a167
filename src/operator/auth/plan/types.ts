/** The input and the output of the plan for a cluster's users and roles. */
import type {
  AuthChange,
  AuthPage,
  LoginResult,
  MemberUser,
  StoredAuth,
} from "../../etcd/index.ts";
import type {
  AuthProblem,
  AuthStatus,
  Confinement,
  EtcdCluster,
  EtcdRole,
  EtcdUser,
  KubeObject,
  Message,
  Secret,
  UserSummary,
} from "../../types/index.ts";

export interface ObservedAuth {
  readonly cluster: EtcdCluster;
  /** Has the cert-manager issuers that users' certificates may come from. Undefined allows all. */
  readonly confinement?: Confinement | undefined;
  readonly nowMs: number;
  /** Random for each reconcile. The plan derives new passwords from it, and so stays pure. */
  readonly passwordSeed: string;
  readonly users: readonly EtcdUser[];
  readonly roles: readonly EtcdRole[];
  /**
   * Why the EtcdUsers and EtcdRoles cannot be listed. The lists are then empty, and the plan must
   * delete nothing.
   */
  readonly listProblem?: AuthProblem;
  /** The Secrets that exist, by name. */
  readonly secrets: ReadonlyMap<string, Secret>;
  readonly mayReadSecrets: boolean;
  /** cert-manager's Certificates of users, by name. */
  readonly certificates: ReadonlyMap<string, KubeObject>;
  /** The names of the Certificates that an apply would not change, because admission alters them. */
  readonly overridden?: readonly string[];
  /** The password and the certificate with which the operator logs in. */
  readonly operator: OperatorIdentity;
  /**
   * Each voter's answer to GET /quoin/auth, by member name. Undefined for a voter that gave none.
   */
  readonly authPages: ReadonlyMap<string, AuthPage | undefined>;
  /**
   * The users and roles that the members have. Absent if the operator manages none, or if no member
   * answered.
   */
  readonly stored?: StoredAuth;
  /** The members' error text, if they refuse every identity of the operator. */
  readonly denied?: string;
  /** Whether each user has the wanted password. A missing entry means that it was not tried yet. */
  readonly logins: ReadonlyMap<string, LoginResult>;
  /** Backup Jobs and CronJobs that would not log in. Read only before authentication is enabled. */
  readonly backupsWithoutLogin: readonly string[];
}

export interface OperatorIdentity {
  /** From spec.auth.secretRef. */
  readonly user?: MemberUser;
  /** Why the Secret of spec.auth.secretRef is unusable. */
  readonly userProblem?: Message;
  /** The common name of its client certificate. */
  readonly certificateName?: string;
}

export type AuthStep =
  | AuthChange
  | { readonly kind: "applyCertificate"; readonly object: KubeObject }
  | {
      readonly kind: "writeSecret";
      readonly object: Secret;
      /** Adds a new certificate and key. */
      readonly issue?: {
        readonly commonName: string;
        readonly durationMs: number;
        readonly authority: Secret;
      };
    };

/** The work for one resource. The steps run in order, and a failure skips the rest. */
export interface AuthTask {
  readonly subject: EtcdUser | EtcdRole | EtcdCluster;
  readonly steps: readonly AuthStep[];
  /**
   * The state to write to the subject's conditions once no step is left. If absent, its status
   * stays as it is.
   */
  readonly summary?: UserSummary | undefined;
  /** More work follows in the next reconcile. */
  readonly isUnfinished?: boolean;
}

export interface AuthPlan {
  /** Written before any step. Absent if there is nothing to report. */
  readonly status: AuthStatus | undefined;
  readonly tasks: readonly AuthTask[];
  readonly requeueMs: number;
}

export const stalled = (reason: UserSummary["reason"], message: Message): UserSummary => ({
  state: "Stalled",
  reason,
  message,
});

export const reconciling = (reason: UserSummary["reason"], message: Message): UserSummary => ({
  state: "Reconciling",
  reason,
  message,
});

export const deferred = (reason: UserSummary["reason"], message: Message): UserSummary => ({
  state: "Deferred",
  reason,
  message,
});

/** Whether the task has work left, in this reconcile or the next. */
export const hasWorkLeft = (task: AuthTask): boolean =>
  task.steps.length > 0 || task.isUnfinished === true;
