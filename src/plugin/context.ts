/** The context and error type that all commands share. */
import type { LocalZone } from "../lib/text/moment.ts";
import type { KubeApi } from "../operator/runtime/index.ts";
import { type Clock, pause } from "../ports/index.ts";
import type { Flags } from "./commands/flags.ts";
import type { Dial } from "./tunnel.ts";

/** Runs etcdctl on the terminal with these ETCDCTL_ variables and no others. Resolves to its exit code. */
export type Etcdctl = (args: readonly string[], env: Record<string, string>) => Promise<number>;

export interface CommandContext {
  readonly api: KubeApi;
  readonly namespace: string;
  /** The flags that have chosen the Kubernetes of `api`. Printed commands repeat them. */
  readonly flags?: Flags;
  /** The client for work in a second namespace. `context` names another context of the kubeconfig. */
  readonly apiOf?: (context: string | undefined, namespace: string) => KubeApi;
  readonly clock: Clock;
  readonly env?: NodeJS.ProcessEnv;
  /** The zone of a time that names none. The default is UTC. */
  readonly zone?: () => LocalZone;
  /** Throws CommandError if the text cannot be written. */
  readonly stdout: (text: string) => void;
  /** For what a command prints while it watches or waits. It never throws. The default is `stdout`. */
  readonly stream?: (text: string) => void;
  readonly stderr: (text: string) => void;
  readonly isTerminal?: boolean;
  readonly errorIsTerminal?: boolean;
  /** Opens a port-forward to a pod. Absent without a kubeconfig. */
  readonly dial?: Dial | undefined;
  readonly etcdctl?: Etcdctl;
  /** Asks the user for a yes. Without a terminal the answer is no. */
  readonly confirm?: (question: string) => Promise<boolean>;
  /** Aborted by SIGINT, SIGTERM and SIGHUP. */
  readonly signal: AbortSignal;
}

/** An expected failure. Its message says what to do, and is printed without a stack. The exit code is 1. */
export class Refusal extends Error {
  override readonly name = "Refusal";
}

/** Rejects with a Refusal after `ms`, even if the work ignores its signal, as a login program does. */
export async function withTimeout<T>(
  ms: number,
  { clock, signal }: CommandContext,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const eitherSignal = AbortSignal.any([signal, ended.signal]);
  const timeout = pause(clock, ms, eitherSignal).then(() => {
    throw new Refusal(signal.aborted ? "interrupted" : `no answer within ${ms / 1000} s`);
  });
  try {
    return await Promise.race([timeout, work(eitherSignal)]);
  } finally {
    ended.abort();
  }
}

/** A default name such as CLUSTER-20261122-140503. Such names sort by time, and have at most 45 characters. */
export function timestampedName(cluster: string, clock: Clock): string {
  const time = new Date(clock.wallMs()).toISOString().replace(/[-:]|\.\d+Z$/g, "");
  return `${cluster.slice(0, 29)}-${time.replace("T", "-")}`;
}
