// Exit codes, and the error that ends a command.

/** Exit codes of etcd's tools (etcd pkg/cobrautl/error.go). */
export const exitCode = {
  success: 0,
  error: 1,
  badConnection: 2,
  /** Malformed input of txn and watch. */
  invalidInput: 3,
  /** A known option with a value that is not supported. */
  badFeature: 4,
  interrupted: 5,
  io: 6,
  badArgs: 128,
  /** What a shell reports for a process that SIGPIPE has ended. */
  brokenPipe: 141,
} as const;

/** Ends the command: `Error: <message>` on stderr and this exit code. */
export class CommandError extends Error {
  override readonly name: string = "CommandError";
  readonly code: number;
  /** False if the command has already printed its error. */
  readonly printsMessage: boolean;

  constructor(code: number, message: string, { printsMessage = true } = {}) {
    super(message);
    this.code = code;
    this.printsMessage = printsMessage;
  }
}

/** The user's mistake in a command line. Its message names the value and says what to write. */
export class UsageError extends CommandError {
  override readonly name = "UsageError";

  constructor(message: string, code: number = exitCode.error) {
    super(code, message);
  }
}

/** An error for invalid arguments. */
export const badArgs = (message: string): CommandError =>
  new CommandError(exitCode.badArgs, message);

/** Awaits `work` and converts any failure to CommandError. */
export async function attempt<T>(work: Promise<T>, code: number = exitCode.error): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof CommandError ? error : new CommandError(code, goMessageOf(error));
  }
}

/** Formats system errors as Go does: `open x: no such file or directory`. */
export function goMessageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { syscall, path } = error as NodeJS.ErrnoException;
  const text = /^E[A-Z0-9]+: ([^,]+), /.exec(error.message)?.[1];
  if (syscall === undefined || text === undefined) return error.message;
  return path === undefined ? `${syscall}: ${text}` : `${syscall} ${path}: ${text}`;
}
