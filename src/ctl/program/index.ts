/** What another program needs to take etcdctl's flags, and to report as etcdctl does. */

export type { Invocation } from "../command.ts";
export { badArgs, CommandError, exitCode, goMessageOf } from "../exit.ts";
export { boolFlag, type FlagSpec, Flags, parseFlags, stringFlag } from "../flags.ts";
export { globalFlags, prepareConnection } from "../global-flags.ts";
export { asCommandError, openClient } from "../globals.ts";
export { type Output, processOutput } from "../output.ts";
export { goQuote } from "../print/go-quote.ts";
export { Progress } from "../progress.ts";
export { runProgram } from "../run.ts";
export { typedArguments } from "../typed.ts";
