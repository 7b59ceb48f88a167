// `etcdctl snapshot save`: downloads a snapshot and verifies its checksum.

import type { FileHandle } from "node:fs/promises";
import { open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import {
  badArgs,
  type Command,
  CommandError,
  exitCode,
  goMessageOf,
  type Invocation,
  interruptible,
  Progress,
  type Subcommand,
} from "../../../cli/index.ts";
import { type Client, HashedTail, RpcError } from "../../../client/index.ts";
import { bytesOfText } from "../../../lib/bytes/byte-text.ts";
import { isDiskFull } from "../../../lib/caught.ts";
import { GatheringWriter } from "../../gathering-writer.ts";
import { endpointsOf, openClient } from "../../globals.ts";
import { type LoadWork, snapshotFileCommands } from "../offline/snapshot-file.ts";

const sha256Bytes = 32;
/** The valid values of --write-out. This command prints the same text for all of them. */
const formats = new Set(["simple", "fields", "json", "protobuf", "table"]);

const interrupted = (message: string): CommandError =>
  new CommandError(exitCode.interrupted, message);

const save: Subcommand = {
  use: "save <filename>",
  short: "Stores an etcd node backend snapshot to a given file",
  takesBytes: true,
  run: async (invocation) => {
    const { args, flags, out } = invocation;
    if (args.length !== 1) throw badArgs("snapshot save expects one argument <filename>");
    const path = args[0] as string;
    if (!formats.has(flags.string("write-out"))) {
      throw new CommandError(exitCode.badFeature, "unsupported output format");
    }
    const endpoints = endpointsOf(flags);
    if (endpoints.length !== 1) {
      const list = `[${endpoints.join(" ")}]`;
      throw interrupted(`snapshot must be requested to one selected node, not multiple ${list}`);
    }
    const isStream = await isWrittenDirectly(path);
    const work = isStream ? writeSnapshot : saveSnapshot;
    const version = await interruptible(
      (signal) => work(invocation, path, signal),
      isStream ? `The snapshot written to ${path} is incomplete` : undefined,
    );
    const said = `Snapshot saved at ${path}\n${version === "" ? "" : `Server version ${version}\n`}`;
    // The snapshot itself may go to stdout.
    if (isStream) out.error(said);
    else out.text(said);
  },
};

/** Paths of open file descriptors. They may refer to regular files. */
const openFiles = /^\/dev\/(stdout|stderr|fd\/\d+)$|^\/proc\/(self|\d+)\/fd\/\d+$/;

/** Devices, pipes and open descriptors are written directly, because a rename would replace them. */
async function isWrittenDirectly(path: string): Promise<boolean> {
  if (openFiles.test(path)) return true;
  try {
    const found = await stat(bytesOfText(path));
    if (found.isDirectory()) throw interrupted(`${path} is a folder: name a file in it`);
    return !found.isFile();
  } catch (error) {
    if (error instanceof CommandError) throw error;
    return false;
  }
}

/** Writes directly to `path`. Returns the server's version, or "" before etcd 3.6. */
async function writeSnapshot(
  invocation: Invocation,
  path: string,
  signal: AbortSignal,
): Promise<string> {
  try {
    await using file = await open(bytesOfText(path), "w");
    using client = openClient(invocation);
    return await download(client, file, invocation, signal);
  } catch (error) {
    throw error instanceof CommandError ? error : interrupted(goMessageOf(error));
  }
}

/** Downloads to `<path>.part`, syncs, renames; returns the server's version, "" before 3.6. */
async function saveSnapshot(
  invocation: Invocation,
  path: string,
  signal: AbortSignal,
): Promise<string> {
  const part = `${path}.part`;
  let file: FileHandle;
  try {
    file = await open(bytesOfText(part), "w", 0o600);
  } catch (error) {
    throw interrupted(`could not open ${part} (${goMessageOf(error)})`);
  }
  try {
    using client = openClient(invocation);
    const version = await download(client, file, invocation, signal);
    await file.sync();
    await file.close();
    await putInPlace(part, path);
    return version;
  } catch (error) {
    throw asInterrupted(error, part);
  } finally {
    await file.close().catch(() => undefined);
    await rm(bytesOfText(part), { force: true });
  }
}

async function putInPlace(part: string, path: string): Promise<void> {
  try {
    await rename(bytesOfText(part), bytesOfText(path));
  } catch (error) {
    throw interrupted(`could not rename ${part} to ${path} (${goMessageOf(error)})`);
  }
  const folder = await open(bytesOfText(dirname(path)), "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

function asInterrupted(error: unknown, part: string): CommandError {
  if (error instanceof CommandError) return error;
  if (!(error instanceof RpcError) && isDiskFull(error)) {
    return interrupted(
      `could not write snapshot (write ${part}: no space left on device). Nothing was left behind. ` +
        "Free space, or save to a larger volume",
    );
  }
  return interrupted(error instanceof RpcError ? error.message : goMessageOf(error));
}

/**
 * Writes the stream to the file and verifies the SHA-256 at its end. Returns the server's version.
 */
async function download(
  client: Client,
  file: FileHandle,
  { flags, out }: Invocation,
  signal: AbortSignal,
): Promise<string> {
  // Only an explicit --command-timeout applies, because a large snapshot takes long.
  const timeout = flags.changed("command-timeout")
    ? { timeoutMs: flags.duration("command-timeout") }
    : {};
  const progress = new Progress(out);
  const hash = new HashedTail();
  const writer = new GatheringWriter((bytes) => file.appendFile(bytes));
  let size = 0;
  let version = "";
  try {
    for await (const piece of client.maintenance.snapshot({ ...timeout, signal })) {
      await writer.add(piece.blob);
      hash.update(piece.blob);
      size += piece.blob.length;
      version = piece.version;
      progress.show("receiving", size, size + piece.remainingBytes);
    }
    await writer.end();
  } finally {
    await writer.idle();
    progress.end();
  }
  // The file is a multiple of 512 bytes, followed by the checksum.
  if (size % 512 !== sha256Bytes) throw interrupted(`sha256 checksum not found [bytes: ${size}]`);
  if (!hash.matches()) {
    throw interrupted(
      "the snapshot does not match the sha256 that came with it, so it was not saved. " +
        "Save again; if it happens again, the network or this machine damages data",
    );
  }
  return version;
}

/** Includes `status` and `restore` for scripts written for etcd 3.5 and earlier. */
export const snapshot = (load: LoadWork): Command => ({
  use: "snapshot <subcommand>",
  commands: [save, ...snapshotFileCommands(load, true)],
});
