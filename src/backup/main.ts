/** The entry point of `quoin backup`, for people and for backup and restore Jobs. */
import { existsSync, writeFileSync } from "node:fs";
import {
  type Command,
  CommandError,
  type Invocation,
  processOutput,
  runProgram,
  stopSignal,
} from "../cli/index.ts";
import { createLogger } from "../io/index.ts";
import { messageOf, stackOf } from "../lib/caught.ts";
import { oldLibraryText } from "../lib/old-library.ts";
import { quoinVersion } from "../lib/version.ts";
import type { Logger } from "../ports/index.ts";
import { Keyring } from "./encryption/keyring.ts";
import { BackupError, type BackupErrorCode, isOf } from "./errors.ts";
import { type BackupCommandName, backupCommands } from "./flags/commands.ts";
import { optionsOf } from "./flags/parse.ts";
import { siteOf } from "./flags/recurring.ts";
import { invalid, refusePrivateKeys } from "./flags/values.ts";
import { interruption } from "./interruption.ts";
import { type Job, Steps } from "./job.ts";
import { formatListing } from "./look-up/list-result.ts";
import {
  encodeReport,
  encodeWithFacts,
  failureReport,
  reportedWarning,
  warningField,
} from "./report.ts";
import { localMachine, runJob } from "./run.ts";
import { variablesOfCopy } from "./storage/copy-variables.ts";
import { openDestination, urlForms } from "./storage/destination.ts";
import { isInPod } from "./storage/place.ts";
import { Terminal } from "./terminal.ts";
import type { JobReport } from "./types.ts";

const kubernetesLog = "/dev/termination-log";
/** Time to clean up after a signal, before exiting anyway. Kubernetes kills the pod after 30 s. */
const unwindMs = 10_000;

/** Failures that an immediate retry would not fix. */
const permanentCodes: ReadonlySet<string> = new Set<BackupErrorCode>([
  "InvalidConfig",
  "AccessDenied",
  "BucketMissing",
  "DestinationFull",
  "AlreadyExists",
  "ArtifactMissing",
  "ArtifactArchived",
  "ObjectLocked",
  "KeyMissing",
  "NoVerifiedBackup",
  "AmbiguousSource",
  "TargetUnavailable",
  "InvalidSnapshot",
  "NotEnoughSpace",
  "DrillFailed",
  "HandoverUsed",
  "HandedOver",
  "SidesDiverged",
  "TurnTaken",
]);

function exitCodeOf({ outcome, reason = "Unexpected", checked, copied }: JobReport): number {
  if (outcome === "Succeeded") return 0;
  // A run that went through all backups would find the same damage again.
  const hasSeenAll = Boolean(checked || copied);
  return permanentCodes.has(reason) || hasSeenAll ? 3 : 1;
}

const about =
  `A storage is ${urlForms}. Without a URL, $QUOIN_STORAGE names it.\n` +
  "In a pipe or a Job, a command logs JSON and ends with a JSON report, on stdout and in the file $TERMINATION_LOG. " +
  "The exit code is 0 for success, 1 for a failure that may pass, and 3 for one that a retry would not mend.";

/** Resolves to the exit code: 0 done, 1 failed, 3 failed for good; the report says why. */
export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const refuse = ({ message }: Error, hint?: string): number => {
    const session = new Session(undefined, "", env);
    session.logger.error("failed", { error: message });
    return session.finish(failureReport(invalid(message), { total: 0 }), undefined, hint);
  };
  try {
    refusePrivateKeys(argv);
  } catch (error) {
    return refuse(error as Error);
  }
  const commands = (Object.keys(backupCommands) as BackupCommandName[]).map((name) => ({
    name,
    short: backupCommands[name].short,
    hidden: "hidden" in backupCommands[name],
    load: async (): Promise<Command> => ({
      ...backupCommands[name],
      run: (invocation) => runCommand(name, invocation),
    }),
  }));
  const short = "Save, archive and restore a cluster's data";
  const program = { name: "quoin backup", short, about, flags: [], commands, refuse };
  return await runProgram(program, argv, env, processOutput);
}

/** Where one run logs and reports. */
class Session {
  readonly logger: Logger;
  readonly steps: Steps;
  readonly isText: boolean;
  readonly #env: NodeJS.ProcessEnv;
  readonly #terminal: Terminal | undefined;
  #warnings: readonly string[] = [];

  /** `format` is the value of --output. */
  constructor(name: BackupCommandName | undefined, format: string, env: NodeJS.ProcessEnv) {
    const isWatched = process.stdout.isTTY && process.stderr.isTTY;
    const isText = format === "text" || (isWatched && format !== "json");
    const terminal = isText ? new Terminal(processOutput, name) : undefined;
    // These two run for days, so a person wants their log.
    const isConsole =
      name === "archive" ? isText || process.stderr.isTTY : name === "standby" && isText;
    const write = terminal && { write: (line: string) => terminal.log(line) };
    this.logger = createLogger(isConsole ? { format: "console" } : { ...write });
    this.steps = new Steps(this.logger, Date.now, isText && !isConsole ? 200 : undefined);
    this.isText = terminal !== undefined;
    this.#terminal = terminal;
    this.#env = env;
  }

  /** Logs them at once, because a command may run for days. The JSON report repeats them. */
  warn(warnings: readonly string[]): void {
    this.#warnings = warnings;
    for (const problem of warnings) this.logger.warn("check the command line", { problem });
  }

  /** Returns the exit code. `listing` is printed in place of the report. */
  finish(report: JobReport, listing?: string, hint?: string): number {
    const whole = { ...report, ...warningField([reportedWarning(report), ...this.#warnings]) };
    const withFacts = encodeWithFacts(whole);
    // Kubernetes may cut the termination log. The operator then reads the same text from stdout.
    const isOfJob = isInPod(this.#env) && this.#env["TERMINATION_LOG"] === undefined;
    let code = exitCodeOf(report);
    try {
      if (this.#terminal) this.#terminal.result(report, listing, hint);
      else processOutput.text(listing ?? `${isOfJob ? withFacts : encodeReport(whole)}\n`);
    } catch (error) {
      // Only the output is lost. The report stays true, and the operator reads the termination log.
      if (!(error instanceof CommandError)) throw error;
      processOutput.error(`Error: ${error.message}\n`);
      code ||= error.code;
    }
    writeTermination(withFacts, this.#env, this.logger);
    return code;
  }

  /** A second signal ends the process at once, with a report. */
  stopSignal(): AbortSignal {
    const end = (): never =>
      process.exit(this.finish(failureReport(interruption(signal), this.steps.seconds())));
    const signal = stopSignal({ again: end, onHangup: false });
    signal.addEventListener("abort", () => {
      this.logger.warn("received a signal; stopping", { signal: messageOf(signal.reason) });
      setTimeout(end, unwindMs).unref();
    });
    // A save that an archiver has started for a base must end with that archiver.
    process.once("disconnect", () => process.kill(process.pid, "SIGTERM"));
    return signal;
  }
}

async function runCommand(name: BackupCommandName, invocation: Invocation): Promise<number> {
  const { env, flags } = invocation;
  const session = new Session(name, flags.string("output"), env);
  const { logger, steps } = session;
  const signal = session.stopSignal();
  let job: Job | undefined;
  try {
    const options = optionsOf(name, invocation);
    session.warn(options.warnings ?? []);
    if (options.kind === "pull") {
      const { pull } = await import("./restore/pull.ts");
      const context = { logger, signal, steps };
      return session.finish(await pull(options, context, await localMachine(context)));
    }
    const keys = await Keyring.load(options.keys, logger);
    // The operator names a storage by flags, and a person by its URL.
    const isOperators = isInPod(env) && invocation.args.length === 0;
    const { from, to } =
      options.kind === "copy"
        ? await variablesOfCopy(env, options, isOperators)
        : { from: env, to: env };
    // The archiver stores its last segment after the signal.
    const until = options.kind === "archive" ? undefined : signal;
    const destination = await openDestination(options.destination, until, from, logger);
    const facts = { nowMs: Date.now, version: quoinVersion, site: siteOf(env) };
    job = { destination, keys, logger, signal, steps, ...facts };
    if (options.kind !== "list") return session.finish(await runJob(options, job, to));
    const { listStorage } = await import("./look-up/list.ts");
    const { backups, archives } = await listStorage(options, job);
    const message = `Backups in ${destination.uri}: ${backups.length}.`;
    const report = { outcome: "Succeeded", message, seconds: steps.seconds() } as const;
    return session.finish(report, formatListing(backups, options.output, archives));
  } catch (caught) {
    const oldLibrary = oldLibraryText(caught);
    const error = oldLibrary === undefined ? caught : new Error(oldLibrary);
    const isKnown = error instanceof BackupError || oldLibrary !== undefined;
    if (!session.isText)
      logger.error("failed", { error: isKnown ? messageOf(error) : stackOf(error) });
    const pruned = job?.pruned === undefined ? {} : { pruned: job.pruned };
    const isMistake = isOf(error, ["InvalidConfig"]);
    const hint = isMistake ? `Run "quoin backup ${name} --help" for usage.` : undefined;
    const report = { ...failureReport(error, steps.seconds()), ...job?.stored, ...pruned };
    return session.finish(report, undefined, isKnown ? hint : stackOf(error));
  } finally {
    job?.destination.close();
  }
}

/** Writes the termination log. Outside a pod the default file is missing and is not created. */
function writeTermination(text: string, env: NodeJS.ProcessEnv, logger: Logger): void {
  const path = env["TERMINATION_LOG"] ?? (existsSync(kubernetesLog) ? kubernetesLog : undefined);
  if (path === undefined) return;
  try {
    writeFileSync(path, text);
  } catch (error) {
    logger.warn("cannot write the report", { path, problem: messageOf(error) });
  }
}
