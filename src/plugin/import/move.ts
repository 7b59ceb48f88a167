/**
 * Follows the import of a running etcd, called the move, or its abort to the end. It makes the
 * changes to the old StatefulSet and Services that the operator requests in status. It also asks
 * the user for the take-over, in which the new members replace the old ones.
 */
import { KubeError, orUndefined } from "../../operator/runtime/index.ts";
import {
  conditionOf,
  type EtcdCluster,
  isTrueForCurrentSpec,
  resources,
  runbookOf,
} from "../../operator/types/index.ts";
import { pause } from "../../ports/index.ts";
import type { CommandLine } from "../commands/line.ts";
import { flagReminder, pluginFor, type Reach } from "../commands/printed.ts";
import type { CommandContext } from "../context.ts";
import { isTransient, Output } from "../follow.ts";
import { activityOf, isObserved, problemLinesOf } from "../spec-changes.ts";
import { perform } from "./actions.ts";
import { adviceAfter, adviceAfterAbort, describeImport, importCommand } from "./advice.ts";

const pollIntervalMs = 1000;
/**
 * The command ends if one of `refusals` lasts this long. A shorter refusal may pass, because the
 * operator repeats its check.
 */
const refusedMs = 45_000;
/** These reasons keep an import from beginning, and only the user can end them. */
const refusals = ["ImportRefused", "InvalidSpec", "NameConflict", "VolumesFound"];
/**
 * The command ends if the import is stalled this long. That is long, because a member that restarts stalls it
 * for a while, and the next action still needs this command.
 */
const blockedMs = 600_000;

interface FollowedMove {
  readonly initial: EtcdCluster;
  latest: EtcdCluster;
  readonly line: CommandLine;
  readonly context: CommandContext;
  readonly output: Output;
  /** The timeout begins again when the user has consented to the take-over. */
  deadlineMs: number;
  /** The last time that the cluster was not stalled. */
  progressedMs: number;
  /** Set once takeOver was seen true. Someone may set it back to false to hold the move, so this run must not set it again. */
  hasConsented?: boolean;
}

/** Resolves to the exit code. All state is in the cluster, so a second run continues the first. */
export async function followMove(
  initial: EtcdCluster,
  line: CommandLine,
  context: CommandContext,
): Promise<number> {
  const { clock, signal } = context;
  using output = new Output(context);
  const move: FollowedMove = {
    initial,
    latest: initial,
    line,
    context,
    output,
    deadlineMs: clock.nowMs() + line.timeoutMs,
    progressedMs: clock.nowMs(),
  };
  while (!signal.aborted && clock.nowMs() < move.deadlineMs) {
    try {
      const code = await poll(move);
      if (code !== undefined) return code;
    } catch (error) {
      if (!(error instanceof KubeError) || !isTransient(error)) throw error;
      output.line(`the API server failed, trying again: ${error.message}`);
    }
    await pause(clock, pollIntervalMs, signal);
  }
  output.line(
    `${signal.aborted ? "stopped" : "timed out"}; the import waits at the next step that needs you`,
  );
  context.stdout(nextCommands(move.latest, context));
  return 1;
}

const nextCommands = (cluster: EtcdCluster, reach: Reach, flags = "--apply"): string =>
  (cluster.metadata.deletionTimestamp
    ? ""
    : `To go on:   ${importCommand(cluster, flags, reach)}\n`) +
  `To go back: ${importCommand(cluster, "--abort", reach)}\n`;

/** Resolves to the exit code, or to undefined while the move continues. */
async function poll(move: FollowedMove): Promise<number | undefined> {
  const { initial, line, context, output } = move;
  const { name, namespace, uid, deletionTimestamp } = initial.metadata;
  const cluster = await orUndefined(
    context.api.get<EtcdCluster>(resources.etcdClusters, namespace, name),
  );
  if (cluster === undefined || cluster.metadata.uid !== uid) {
    output.line(`EtcdCluster ${name} was deleted`);
    context.stdout(adviceAfterAbort(initial, context));
    return line.flags.abort || deletionTimestamp ? 0 : 1;
  }
  move.latest = cluster;
  const { import: importStatus, progress } = cluster.status ?? {};
  output.status(
    [activityOf(cluster), ...problemLinesOf(cluster), ...flagReminder(context)],
    progress,
  );
  output.bar(progress);
  if (!isObserved(cluster)) return undefined;
  const done =
    importStatus?.action &&
    !cluster.spec.paused &&
    (await perform(importStatus.action, cluster, context));
  if (done) output.line(done);
  if (cluster.metadata.deletionTimestamp !== undefined) return endIfStalled(move, cluster);
  if (importStatus?.phase === "Completed" && isTrueForCurrentSpec(cluster, "Ready")) {
    output.line(`Completed: ${name} is ready`);
    context.stdout(
      (importStatus.movedRevision ? describeImport(cluster, context) : "") +
        adviceAfter(cluster, context),
    );
    return 0;
  }
  const isGiven = cluster.spec.bootstrap?.import?.takeOver === true;
  move.hasConsented ||= isGiven;
  const isAsked = !isGiven && conditionOf(cluster, "Progressing")?.reason === "AwaitingTakeOver";
  return isAsked ? takeOver(move, cluster) : endIfStalled(move, cluster);
}

async function takeOver(move: FollowedMove, cluster: EtcdCluster): Promise<number | undefined> {
  const { line, context, output } = move;
  const { name, namespace, uid } = cluster.metadata;
  const question =
    "Replace the old members? Their pods' names stop working, and after the last one there is no way back.";
  if (move.hasConsented || !(line.flags.yes || (await context.confirm?.(question)))) {
    output.line("the import waits for your consent");
    context.stdout(nextCommands(cluster, context, "--apply --yes"));
    return 0;
  }
  const spec = { bootstrap: { import: { takeOver: true } } };
  await context.api.patch(resources.etcdClusters, namespace, name, { metadata: { uid }, spec });
  move.progressedMs = context.clock.nowMs();
  move.deadlineMs = move.progressedMs + line.timeoutMs;
  output.line("take-over requested");
  return undefined;
}

function endIfStalled(move: FollowedMove, cluster: EtcdCluster): number | undefined {
  const { clock, stdout } = move.context;
  const problem = conditionOf(cluster, "Degraded");
  const isRefused = refusals.includes(problem?.reason ?? "");
  if (problem?.status !== "True" || !(isRefused || isTrueForCurrentSpec(cluster, "Stalled"))) {
    move.progressedMs = clock.nowMs();
    return undefined;
  }
  if (clock.nowMs() - move.progressedMs < (isRefused ? refusedMs : blockedMs)) return undefined;
  move.output.line(
    `${problem.reason} lasts, and the operator keeps trying: see ${runbookOf("cluster", problem.reason) ?? `${pluginFor(move.context)} status ${cluster.metadata.name}`}`,
  );
  stdout(nextCommands(cluster, move.context));
  return 1;
}
