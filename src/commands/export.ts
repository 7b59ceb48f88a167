// `quoin export`: one prefix as an etcd snapshot. See src/commands/look-back/DESIGN.md#exporting.

import { stat, writeFile } from "node:fs/promises";
import { badArgs, boolFlag, CommandError, exitCode, flag } from "../cli/index.ts";
import { isEtcdError } from "../client/index.ts";
import { assert } from "../lib/assert.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { previousRelease } from "../lib/version.ts";
import { type CommandRun, type LookBackCommand, prefixFlag } from "./look-back/command.ts";
import { NewFile } from "./look-back/new-file.ts";
import { parseSource, sourceForms } from "./look-back/past/source.ts";
import type { ExportHead, Snapshot } from "./look-back/past/types.ts";
import { originText } from "./print/records.ts";
import { plural } from "./print/text.ts";

export const exportPrefix: LookBackCommand = {
  use: "export FILE --prefix=PREFIX [--from=STATE]",
  short: "Write one prefix as an etcd snapshot, with its revisions and leases",
  examples: [
    ["Export a prefix as it is now", "quoin export config.db --prefix config/"],
    [
      "Export it as it was two days ago",
      "quoin export earlier.db --prefix config/ --from 2d --storage ./backups",
    ],
  ],
  flags: [
    prefixFlag,
    flag("--from=STATE", sourceForms, { default: "now" }),
    boolFlag("without-separator", "accept a prefix that ends in a letter or a digit"),
  ],
  takesFile: true,
  run: runExport,
};

async function runExport(run: CommandRun): Promise<number> {
  const { args, flags, past, screen, selection } = run;
  const [path] = args;
  if (!path || path === "-" || args.length > 1) throw badArgs("name one new file for the snapshot");
  if (path.endsWith("/") || (await stat(path).catch(() => undefined))?.isDirectory())
    throw badArgs(`${goQuote(path)} names a folder. Name a new file for the snapshot`);
  if (!flags.bool("without-separator")) requireSeparator(selection.text);
  const from = parseSource("from", flags.string("from"), (text) => screen.note(text));
  await using file = await NewFile.begin(path);
  let head: ExportHead | undefined;
  let bytes = 0;
  for await (const part of past.export(from.kind === "now" ? await download(run) : from)) {
    if (part.kind === "export") head = checked(part, from.kind === "now", run);
    if (part.kind !== "bytes") continue;
    await file.append(part.chunk);
    bytes += part.chunk.length;
    screen.progress({ what: "Writing", done: bytes, total: head?.bytes ?? 0 });
  }
  if (head === undefined) {
    const upgrade = `give Quoin ${previousRelease} or later as --image`;
    throw new CommandError(exitCode.error, `the Job's image is too old to export: ${upgrade}`);
  }
  assert(head.bytes === bytes, "an export has the size that it announces");
  await file.publish();
  const { origin, versions, leases } = head;
  screen.summary({ from: origin, file: path, versions, leases, bytes }, [
    `Wrote ${plural(versions, "version")} and ${plural(leases, "lease")} to ${path}, at ${originText(origin)}.`,
    "It is not encrypted and has no users, so a cluster starts from it without authentication.",
    "If its clients have seen a later revision, restore it with --bump-revision and --mark-compacted.",
  ]);
  return 0;
}

/** An export is made to be handed over, and `/team1` would hand over `/team10/` too. */
function requireSeparator(prefix: string): void {
  if (!/[\p{L}\p{N}]$/u.test(prefix)) return;
  throw badArgs(
    `the prefix also covers keys such as ${goQuote(`${prefix}2/`)}. End it with its separator, as in ${goQuote(`${prefix}/`)}. To export those keys too, add --without-separator`,
  );
}

function checked(head: ExportHead, isNow: boolean, { selection }: CommandRun): ExportHead {
  const origin = isNow ? { ...head.origin, name: "the cluster" } : head.origin;
  // The export's own sha256 would vouch for data that nobody has checked.
  if (origin.isUnchecked) {
    const text = `${origin.name} has no sha256 at its end. Use a file that etcdctl snapshot save wrote`;
    throw new CommandError(exitCode.error, text);
  }
  if (head.versions > 0) return { ...head, origin };
  throw new CommandError(
    exitCode.error,
    `no key begins with ${goQuote(selection.text)} in ${originText(origin)}. The command du shows the prefixes`,
  );
}

async function download({ cluster, scratch, screen, selection }: CommandRun): Promise<Snapshot> {
  const path = scratch.newPath();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    let done = 0;
    for await (const { blob, remainingBytes } of cluster().snapshot(selection)) {
      done += blob.length;
      screen.progress({ what: "Receiving", done, total: done + remainingBytes });
      yield blob;
    }
  }
  try {
    await writeFile(path, chunks(), { flag: "wx", mode: 0o600 });
  } catch (error) {
    if (!isEtcdError(error, "PermissionDenied")) throw scratch.ifFull(error) ?? error;
    const text =
      "permission denied: export reads a snapshot of the whole cluster. Use a user with the role root";
    throw new CommandError(exitCode.error, text);
  }
  return { kind: "file", path };
}
