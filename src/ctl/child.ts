// Runs the user's command for `lock` and `watch`.

import { spawn } from "node:child_process";
import { constants } from "node:os";
import { isHangupIgnored } from "../cli/index.ts";

// An import would also load the lazy parts of node:fs.
const fs = process.getBuiltinModule("node:fs");

/** How a child process ended. `text` is Go's message, or "" on success. */
interface ChildEnd {
  readonly code: number;
  readonly text: string;
  /** Set if the command could not be started. */
  readonly notStarted?: true;
}

/**
 * Runs a command with this process's stdout and stderr, and without stdin. Never rejects. If the
 * command cannot be started, the code is 1.
 */
export function runChild(
  [file, ...args]: readonly [string, ...string[]],
  env: NodeJS.ProcessEnv,
): Promise<ChildEnd> {
  // Node can pass arguments only as UTF-8.
  if (![file, ...args].every((word) => word.isWellFormed())) {
    return Promise.resolve({
      code: 1,
      text: "the command has bytes that are not UTF-8",
      notStarted: true,
    });
  }
  return new Promise((resolve) => {
    // The child must not write to Quoin's compile cache, and has no use for the launcher's variable.
    const { NODE_COMPILE_CACHE: _cache, QUOIN_HANGUP_IGNORED: _hangup, ...rest } = env;
    // Node resets all signals in a child, so under nohup a shell ignores SIGHUP again. A command that
    // cannot be started gets no shell, which would report it in other words and with another code.
    const [program, ...words] =
      isHangupIgnored() && isExecutable(file, env["PATH"])
        ? (["/bin/sh", "-c", 'trap "" HUP; exec "$@"', "sh", file, ...args] as const)
        : ([file, ...args] as const);
    const child = spawn(program, words, { env: rest, stdio: ["ignore", "inherit", "inherit"] });
    child.once("error", (error: NodeJS.ErrnoException) => {
      const missing = file.includes("/")
        ? `fork/exec ${file}: no such file or directory`
        : `exec: ${JSON.stringify(file)}: executable file not found in $PATH`;
      resolve({
        code: 1,
        text: error.code === "ENOENT" ? missing : error.message,
        notStarted: true,
      });
    });
    child.once("exit", (code, signal) => {
      if (code === 0) resolve({ code: 0, text: "" });
      else if (code !== null) resolve({ code, text: `exit status ${code}` });
      else resolve({ code: 255, text: `signal: ${signalText(signal)}` });
    });
  });
}

/** Looks for the file as execvp(3) does. */
function isExecutable(file: string, searchPath = "/usr/bin:/bin"): boolean {
  const paths = file.includes("/")
    ? [file]
    : searchPath.split(":").map((folder) => `${folder || "."}/${file}`);
  return paths.some((path) => {
    try {
      fs.accessSync(path, fs.constants.X_OK);
      return fs.statSync(path).isFile();
    } catch {
      return false;
    }
  });
}

/** Go's names for signals on Linux. */
function signalText(signal: NodeJS.Signals | null): string {
  const words: Partial<Record<NodeJS.Signals, string>> = {
    SIGABRT: "aborted",
    SIGHUP: "hangup",
    SIGINT: "interrupt",
    SIGKILL: "killed",
    SIGPIPE: "broken pipe",
    SIGQUIT: "quit",
    SIGSEGV: "segmentation fault",
    SIGTERM: "terminated",
  };
  return (signal && words[signal]) ?? `signal ${constants.signals[signal ?? "SIGKILL"]}`;
}
