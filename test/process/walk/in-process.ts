// Runs a command line of `quoin backup` in this process. Starting Node would be most of a step's cost.

import assert from "node:assert/strict";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { type BackupCommandName, backupCommands } from "../../../src/backup/flags/commands.ts";
import { optionsOf } from "../../../src/backup/flags/parse.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { Steps } from "../../../src/backup/job.ts";
import { encodeReport, failureReport } from "../../../src/backup/report.ts";
import { runJob } from "../../../src/backup/run.ts";
import { openDestination } from "../../../src/backup/storage/destination.ts";
import { type Invocation, processOutput, runProgram } from "../../../src/cli/index.ts";
import { createLogger } from "../../../src/io/index.ts";
import { quoinVersion } from "../../../src/lib/version.ts";

/** Resolves to the report as the command prints it. Paths must be absolute. */
export async function runInProcess(
  argv: string[],
  env: NodeJS.ProcessEnv,
  nowMs: () => number,
): Promise<JobReport> {
  const name = argv[0] as BackupCommandName;
  let report: JobReport | undefined;
  const run = async (invocation: Invocation): Promise<number> => {
    report = await reportOf(name, invocation, nowMs);
    return 0;
  };
  const commands = [{ name, short: "", load: async () => ({ ...backupCommands[name], run }) }];
  const program = { name: "quoin backup", short: "", flags: [], commands };
  await runProgram(program, argv, env, processOutput);
  return JSON.parse(encodeReport(report ?? assert.fail(`${argv.join(" ")} was refused`)));
}

async function reportOf(
  name: BackupCommandName,
  invocation: Invocation,
  nowMs: () => number,
): Promise<JobReport> {
  const { env } = invocation;
  const options = optionsOf(name, invocation);
  assert.ok(options.kind !== "pull" && options.kind !== "list");
  assert.equal(options.warnings, undefined);
  const logger = createLogger({ write: () => {} });
  const steps = new Steps(logger, nowMs);
  const { signal } = new AbortController();
  const keys = await Keyring.load(options.keys, logger);
  const destination = await openDestination(options.destination, signal, env, logger);
  const job = { destination, keys, logger, signal, steps, nowMs, version: quoinVersion };
  try {
    return await runJob(options, job, env);
  } catch (error) {
    return failureReport(error, steps.seconds());
  } finally {
    destination.close();
  }
}
