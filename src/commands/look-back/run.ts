// Runs one command with a connection and a storage that its program has chosen.

import { CommandError, exitCode, type Flags, goMessageOf, type Output } from "../../cli/index.ts";
import { type Client, isEtcdError, WatchCanceledError } from "../../client/index.ts";
import { asCommandError } from "../../ctl/program/index.ts";
import { diff } from "../diff.ts";
import { du } from "../du/du.ts";
import { exportPrefix } from "../export.ts";
import { history } from "../history.ts";
import { Screen } from "../print/screen.ts";
import { undo } from "../undo/undo.ts";
import { type LookBackCommand, selectionOf } from "./command.ts";
import { LiveCluster } from "./past/cluster.ts";
import { Past } from "./past/past.ts";
import type { AskStorage } from "./past/types.ts";
import { Scratch } from "./scratch.ts";
import type { LocalStorage } from "./stored/storage.ts";

export const lookBackCommands = { history, diff, undo, du, export: exportPrefix };

export interface Surroundings {
  /** The command's own flags and `storageFlags`. */
  readonly flags: Flags;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly out: Omit<Output, "bytes">;
  readonly isJson: boolean;
  readonly signal: AbortSignal;
  /** Called at most once. */
  readonly connect: () => Client;
  /** Answers for backups and the archive, in place of the storage that the flags name. */
  readonly ask?: AskStorage;
  /** What to do to get an archive. Undefined if there is one. */
  readonly noArchive: string | undefined;
  /** The words that start another undo with the same cluster and storage. */
  readonly undoWords: readonly string[];
}

export const scratchOf = (flags: Flags, env: NodeJS.ProcessEnv): Scratch =>
  new Scratch(flags.string("scratch-dir") || env["TMPDIR"] || "/tmp");

/** Resolves to the exit code. Throws CommandError, whose message may not be printable. */
export async function runLookBackCommand(
  command: LookBackCommand,
  around: Surroundings,
): Promise<number> {
  const { flags, env, signal, noArchive, undoWords } = around;
  const selection = selectionOf(command, around.args, flags);
  const screen = new Screen(around.out, around.isJson);
  using scratch = scratchOf(flags, env);
  using opened = new DisposableStack();
  const client = once(() => opened.use(around.connect()));
  const cluster = once(() => new LiveCluster(client(), signal));
  // RocksDB and the backups' code are loaded only for a stored state.
  const storage = once(async (): Promise<LocalStorage> => {
    const { LocalStorage } = await import("./stored/storage.ts");
    return opened.use(new LocalStorage({ flags, env, scratch, signal }));
  });
  const ask: AskStorage = async function* (question) {
    const isFile = "source" in question && question.source.kind === "file";
    yield* around.ask && !isFile ? around.ask(question) : (await storage()).ask(question);
  };
  await using past = new Past({ selection, cluster, ask, noArchive, screen });
  try {
    const run = { flags, selection, past, client, cluster, screen, scratch, signal, undoWords };
    return await command.run({ ...run, args: around.args });
  } catch (error) {
    throw explained(error, signal);
  } finally {
    screen.flush();
  }
}

function explained(error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return new CommandError(exitCode.interrupted, "interrupted");
  if (isEtcdError(error, "PermissionDenied")) {
    const need =
      "the user must be allowed to read all selected keys, and for --apply to write them";
    const text = `${goMessageOf(asCommandError(error))}: ${need}. Choose fewer keys by --prefix, or another user`;
    return new CommandError(exitCode.error, text);
  }
  if (isEtcdError(error, "NoSpace")) {
    const cause = "the cluster or a prefix is full. See etcdctl alarm list and quoin quota list";
    return new CommandError(exitCode.error, `${goMessageOf(asCommandError(error))}: ${cause}`);
  }
  const isExpected =
    error instanceof WatchCanceledError || (error instanceof Error && "syscall" in error);
  if (isExpected) return new CommandError(exitCode.error, goMessageOf(error));
  // Here every failure has the code 1, because the others have meanings of their own.
  const known = asCommandError(error);
  return known === error ? error : new CommandError(exitCode.error, goMessageOf(known));
}

function once<T>(make: () => T): () => T {
  let made: T | undefined;
  return () => {
    made ??= make();
    return made;
  };
}
