/** What a rule of `kubectl quoin check` reads, and how it answers. Pure. */
import { shellWord } from "../../lib/text/printable.ts";
import {
  type Advice,
  advise,
  type Deployment,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdUser,
  type KubeObject,
  type Message,
  type MessageLine,
  manualRemedy,
  type NetworkPolicy,
  type Pod,
  withLines,
} from "../../operator/types/index.ts";

/** A list that the user may not read is empty, and `CheckFacts.gaps` says so. */
export interface Lists {
  readonly schedules: readonly EtcdBackupSchedule[];
  readonly users: readonly EtcdUser[];
  /** Those of the members. */
  readonly pods: readonly Pod[];
  readonly networkPolicies: readonly NetworkPolicy[];
  readonly nodes: readonly KubeObject[];
  readonly priorityClasses: readonly KubeObject[];
  readonly admissionPolicies: readonly KubeObject[];
  readonly admissionBindings: readonly KubeObject[];
  readonly operators: readonly Deployment[];
}

export type Source = keyof Lists | "status";

export interface CheckFacts extends Lists {
  readonly cluster: EtcdCluster;
  /** Why a list was not read, or why the status cannot be trusted. */
  readonly gaps: { readonly [S in Source]?: string | undefined };
  /** These begin a printed command. They have the user's context and the cluster's namespace. */
  readonly kubectl: string;
  readonly plugin: string;
}

export interface CheckAnswer {
  readonly result: "passed" | "failed" | "unknown";
  readonly message: Message;
}

export const passed = (message: string): CheckAnswer => ({ result: "passed", message });

export const unknown = (message: string): CheckAnswer => ({ result: "unknown", message });

export const failed = (summary: Message, ...lines: readonly MessageLine[]): CheckAnswer => ({
  result: "failed",
  message: withLines(summary, ...lines),
});

/** For an answer that depends on a source which the rule's other answers do not need. */
export const unlessGap = (gap: string | undefined, answer: CheckAnswer): CheckAnswer =>
  gap === undefined ? answer : unknown(gap);

export const toMend = (step: string): Advice => advise`To mend that, ${manualRemedy(step)}`;

/** For commands that lose no data and refuse no client. Each runs only if the one before has succeeded. */
export const run = (...commands: string[]): Advice => toMend(`run ${commands.join(" && ")}`);

/** A merge patch replaces a list, so `spec` must have all entries of one. */
export const patch = (
  { kubectl }: CheckFacts,
  { kind, metadata }: KubeObject,
  spec: object,
): string =>
  `${kubectl} patch ${kind.toLowerCase()} ${metadata.name} --type=merge -p ${shellWord(JSON.stringify({ spec }))}`;

/** An edit that deletes something or can refuse clients. It is no command, so that nobody pastes it unread. */
export const editText = ({ kind, metadata }: KubeObject, spec: object): string =>
  `add ${JSON.stringify(spec)} to the spec of ${kind} ${metadata.name}`;

export const restarts =
  "The mend restarts the members one at a time, which pauses a cluster of one or two";
