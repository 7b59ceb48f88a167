/** The command framework: flags, help, completion, output, signals and exit codes. */

export {
  type Command,
  type CommandEntry,
  exactArgs,
  type Invocation,
  type Program,
  type Subcommand,
} from "./command.ts";
export { completionCommand } from "./completion.ts";
export { attempt, badArgs, CommandError, exitCode, goMessageOf } from "./exit.ts";
export {
  boolFlag,
  type FlagSpec,
  Flags,
  HelpRequested,
  parseFlags,
  parseHexId,
  parseInteger,
  stringFlag,
} from "./flags.ts";
export { heedSignalsAsFirstProcess, interruptible, untilSignal } from "./interrupt.ts";
export { type Output, processOutput } from "./output.ts";
export { Progress } from "./progress.ts";
export { optionsCommand, runProgram } from "./run.ts";
export { typedArguments } from "./typed.ts";
