/** `kubectl quoin switchover`: moves a cluster's work to its standby, and makes the cluster a standby. */

import { UsageError } from "../../cli/index.ts";
import { KubeError } from "../../operator/runtime/index.ts";
import {
  isClosed,
  isHandingOver,
  otherSideOf,
  progressSuffix,
} from "../../operator/types/index.ts";
import { pause } from "../../ports/index.ts";
import { clusterPath } from "../backups/storage.ts";
import { readCluster } from "../cluster-objects.ts";
import type { CommandLine } from "../commands/line.ts";
import { type CommandContext, nameOf, Refusal } from "../context.ts";
import { disownPair } from "../disown-pair.ts";
import { isPassing, Output } from "../follow.ts";
import { describeAbandoned } from "../status/handover.ts";
import {
  byHandover,
  changingStages,
  describeChange,
  type SideChange,
  type SwitchWay,
  sendIfKept,
} from "./changes.ts";
import { type CheckName, canBecomePair, checkNames, runChecks } from "./checks.ts";
import { adviceForGit, byPair, hasPair, keepClosed, namesPrimary } from "./pair.ts";
import { isBefore, openId, type SwitchStage, stageOf, supersededAt, waitsOf } from "./position.ts";
import { reopen } from "./reopen.ts";
import { checkNotReopened } from "./safeguards.ts";
import { commandFor, readSide, type Site, type SwitchSides } from "./sides.ts";

/** Short, because the clients wait for the word to move. */
const lookEveryMs = 500;

/** What stays the same during one run. */
interface SwitchCourse {
  /** Of the handover, unless the way is `byPair`. */
  readonly id: string;
  readonly way: SwitchWay;
  /** The stage at which the command ends. */
  readonly goal: SwitchStage;
  readonly line: CommandLine;
}

/** Changes nothing without --apply. */
export async function switchover(line: CommandLine, context: CommandContext): Promise<number> {
  const { flags } = line;
  const here: Site = { context, name: line.cluster, kubeContext: flags.context };
  if (flags.reopen) {
    const surplus = (["to", "to-context", "keep-closed", "ignore"] as const).find(
      (it) => flags[it],
    );
    if (surplus) throw new UsageError(`remove --${surplus}: --reopen changes only ${line.cluster}`);
    return reopen(await readSide(here), line);
  }
  const unknown = flags.ignore?.find((name) => !checkNames.some((it) => it === name));
  if (unknown !== undefined) {
    throw new UsageError(`set --ignore to one of ${checkNames.join(", ")}; it is "${unknown}"`);
  }
  const sides = await readSides(here, await otherSite(line, context));
  if (sides.from.cluster.metadata.uid === sides.to.cluster.metadata.uid) {
    throw new Refusal(`name the standby with --to: both sides are ${sides.from.title}`);
  }
  checkNotReopened(sides);
  const id = openId(sides) ?? nameOf(line.cluster, context.clock);
  const way = await chooseWay(sides, id, line);
  const course: SwitchCourse = {
    id,
    way,
    goal: flags["keep-closed"] ? "TURN_AROUND" : "done",
    line,
  };
  const stage = way.stageOf(sides);
  const changes = await changesLeft(sides, stage, course);
  context.stdout(heading(sides, stage));
  const failed = await runChecks(
    checksAt(sides, stage, course),
    flags.ignore ?? [],
    sides,
    changes,
  );
  if (!flags.apply && changes.length > 0) {
    context.stdout(`\n${changes.map(describeChange).join("")}\n`);
  }
  if (failed.length > 0) {
    const ignoring = failed.map((it) => `--ignore=${it}`).join(" ");
    throw new Refusal(`nothing was changed. Mend what has failed, or accept it with ${ignoring}`);
  }
  if (way === byPair && changes.length > 0) context.stdout(adviceForGit(sides));
  if (flags.apply) return run(sides, course);
  const rest = isBefore(stage, course.goal) ? "To go on, add --apply" : outcome(sides, stage);
  context.stdout(`Nothing was changed. ${rest}.\n`);
  return 0;
}

async function chooseWay(
  sides: SwitchSides,
  id: string,
  { flags }: CommandLine,
): Promise<SwitchWay> {
  if (hasPair(sides)) return byPair;
  const isAtRest = openId(sides) === undefined && stageOf(sides, id) === "ARM";
  return isAtRest && !flags["keep-closed"] && (await canBecomePair(sides))
    ? byPair
    : byHandover(id);
}

async function otherSite({ cluster, flags }: CommandLine, context: CommandContext): Promise<Site> {
  const kubeContext = flags["to-context"];
  const named = flags.to ?? otherSideOf(await readCluster(cluster, context));
  if (named === undefined && kubeContext === undefined) {
    throw new UsageError("name the standby with --to=NAMESPACE/NAME, --to-context=NAME or both");
  }
  const path = clusterPath("--to", named ?? cluster, context.namespace);
  const [namespace = "", name = ""] = path.split("/");
  const api = kubeContext === undefined ? context.api : context.apiOf?.(kubeContext);
  if (api === undefined) throw new Refusal("--to-context needs a kubeconfig");
  const there = { ...context, api, namespace };
  return { context: there, name, kubeContext: kubeContext ?? flags.context };
}

async function readSides(here: Site, there: Site): Promise<SwitchSides> {
  const [from, to] = await Promise.all([readSide(here), readSide(there)]);
  return { from, to };
}

const isAhead = (step: SwitchStage, stage: SwitchStage, { goal }: SwitchCourse): boolean =>
  !isBefore(step, stage) && isBefore(step, goal);

const firstChanges = (sides: SwitchSides, { line }: SwitchCourse): SideChange[] =>
  line.flags["keep-closed"] ? keepClosed(sides) : [];

/** It leaves out a change that cannot be built. A check, or the step itself, says why. */
async function changesLeft(
  sides: SwitchSides,
  stage: SwitchStage,
  course: SwitchCourse,
): Promise<SideChange[]> {
  const changes = firstChanges(sides, course);
  for (const step of changingStages) {
    try {
      if (isAhead(step, stage, course)) changes.push(...(await course.way[step](sides)));
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof KubeError)) throw error;
    }
  }
  return changes;
}

/** No check holds up a source that is closed, or is about to close. */
function checksAt(sides: SwitchSides, stage: SwitchStage, course: SwitchCourse): CheckName[] {
  const turns = isAhead("TURN_AROUND", stage, course);
  if (isBefore(stage, "handingOver") && !isClosed(sides.from.cluster)) {
    return checkNames.filter((name) => turns || name !== "way-back");
  }
  return turns && !isBefore(stage, "settling") ? ["way-back", "versions"] : [];
}

function heading(sides: SwitchSides, stage: SwitchStage): string {
  const { from, to } = sides;
  const revision = isBefore(stage, "turning") ? supersededAt(sides) : undefined;
  if (revision === undefined) return `Switchover from ${from.title} to ${to.title}\n`;
  const lack =
    revision > 0
      ? `lacks the writes of ${from.title} after revision ${revision}`
      : `may lack all writes of ${from.title}`;
  return `${to.title} was promoted without a handover. It ${lack}, which only a restore can bring back.\n`;
}

const outcome = ({ from, to }: SwitchSides, stage: SwitchStage): string =>
  `${to.title} serves, and ${from.title} ${isBefore(stage, "turning") ? "is left as it is" : "is its standby"}`;

/** Resolves to the exit code. Each look starts from the two clusters alone, as a second run does. */
async function run(first: SwitchSides, course: SwitchCourse): Promise<number> {
  const { context } = first.from;
  const { clock, signal, stdout } = context;
  const deadlineMs = clock.nowMs() + course.line.timeoutMs;
  using output = new Output(context);
  let sides = first;
  const agreed = new Set<string>();
  while (!signal.aborted && clock.nowMs() < deadlineMs) {
    try {
      sides = await readSides(first.from, first.to);
      if (course.way === byPair) checkNotReverted(sides, agreed);
      if (await advance(sides, course, output, agreed)) return 0;
    } catch (error) {
      if (!(error instanceof KubeError) || !isPassing(error)) throw error;
      output.line(`an API server failed, trying again: ${error.message}`);
    }
    await pause(clock, lookEveryMs, signal);
  }
  const { from } = sides;
  output.line(`${signal.aborted ? "stopped" : "timed out"}; the operators finish the present step`);
  stdout("To go on, run the same command again.\n");
  if (from.cluster.spec.handover?.id === course.id || isHandingOver(from.cluster)) {
    stdout(`To go back: ${commandFor(from)} switchover ${from.name} --reopen\n`);
  }
  return 1;
}

/**
 * A run names the primary once on each side, so that it never fights with Git or with --reopen.
 * `agreed` has the paths of the sides that have named it during this run.
 */
function checkNotReverted({ from, to }: SwitchSides, agreed: Set<string>): void {
  for (const side of [from, to]) {
    if (namesPrimary(side, to)) agreed.add(side.path);
    else if (agreed.has(side.path)) {
      throw new Refusal(
        `something has set pair.primary of ${side.title} back. If that was a sync, switch over by changing the field in Git. Otherwise give both sides the same value. To see which side serves: ${commandFor(from)} status ${from.name}`,
      );
    }
  }
}

/** Takes the step that is due, and resolves to whether the goal is reached. */
async function advance(
  sides: SwitchSides,
  course: SwitchCourse,
  output: Output,
  agreed: Set<string>,
): Promise<boolean> {
  const { from, to } = sides;
  const stage = course.way.stageOf(sides);
  const isPair = course.way === byPair;
  for (const change of firstChanges(sides, course)) {
    await sendIfKept(change);
    output.line(change.done);
  }
  // A pair turns around by itself, so it can pass those stages between two looks.
  if (!isBefore(stage, "settling") && (isPair || isBefore(stage, "turning"))) {
    output.line(`MOVE THE CLIENTS NOW: ${to.title} serves`);
  }
  if (!isBefore(stage, course.goal)) {
    // An earlier run may have ended between its patch and this.
    if (isPair) await Promise.all([from, to].map((it) => disownPair(it.name, it.context)));
    output.line(`Done: ${outcome(sides, stage)}`);
    if (stage === "done") from.context.stdout(describeAbandoned(from.cluster));
    return true;
  }
  if (stage === "ARM" || stage === "HAND_OVER" || stage === "TURN_AROUND") {
    for (const change of await course.way[stage](sides)) {
      await sendIfKept(change);
      agreed.add(change.side.path);
      output.line(change.done);
    }
    return false;
  }
  const { progress } = (stage === "turning" ? from : to).cluster.status ?? {};
  for (const text of waitsOf(sides, stage))
    output.line(text.replaceAll(progressSuffix(progress), ""));
  output.progress(progress);
  return false;
}
