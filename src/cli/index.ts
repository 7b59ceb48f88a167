/** The command framework: flags, help, completion, output, signals and exit codes. */

export {
  type Command,
  type CommandEntry,
  type Example,
  exactArgs,
  type Invocation,
  type Program,
  type Subcommand,
} from "./command.ts";
export { completionCommand } from "./completion.ts";
export { attempt, badArgs, CommandError, exitCode, goMessageOf, UsageError } from "./exit.ts";
export {
  boolFlag,
  type FlagSpec,
  Flags,
  flag,
  type GivenFlags,
  HelpRequested,
  inSection,
  parseFlags,
  parseHexId,
  parseInteger,
  stringFlag,
  UnknownFlag,
} from "./flags.ts";
export {
  heedSignalsAsFirstProcess,
  interruptible,
  isHangupIgnored,
  stopSignal,
  untilSignal,
} from "./interrupt.ts";
export { listingOutput, type Output, processOutput, streamOutput } from "./output.ts";
export { Progress } from "./progress.ts";
export { optionsCommand, runProgram } from "./run.ts";
export { typedArguments } from "./typed.ts";
