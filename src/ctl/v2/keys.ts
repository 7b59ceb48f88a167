/** The commands that read and write keys and directories. */
import { type KeyResult, Keys, type V2NodeJson } from "../../client/v2/index.ts";
import { textOfBytes } from "../../lib/bytes/byte-text.ts";
import { readAll } from "../stdin.ts";
import {
  errorWithCode,
  failure,
  flag,
  type V2Command,
  type V2Invocation,
  v2ExitCode,
} from "./command.ts";
import { connect, withExitCode } from "./connect.ts";
import { isSimple, printResult } from "./print.ts";

/** Makes a command's `run`. A failed request ends it with exit code 4. */
export const withKeys =
  (body: (invocation: V2Invocation, keys: Keys) => Promise<void>) =>
  async (invocation: V2Invocation): Promise<void> => {
    using client = await connect(invocation);
    try {
      await body(invocation, new Keys(client));
    } catch (error) {
      throw withExitCode(error, v2ExitCode.serverError);
    }
  };

export function keyArg({ args: [key] }: V2Invocation): string {
  if (key === undefined) throw errorWithCode(v2ExitCode.badArgs, "key required");
  return key;
}

/** The second argument, or else all of stdin. */
function valueArg({ args: [, value] }: V2Invocation): string {
  if (value !== undefined) return value;
  const input = readAll();
  if (input.length === 0) throw errorWithCode(v2ExitCode.badArgs, "value required");
  return textOfBytes(input);
}

const ttlFlag = flag("int64", "ttl", "seconds until it expires");
const sortFlag = flag("bool", "sort", "sort by key");
const quorumFlag = flag("bool", "quorum q", "read linearizably");

const ttlOf = ({ flags }: V2Invocation): bigint | undefined =>
  flags.int64("ttl") > 0n ? flags.int64("ttl") : undefined;

const comparisonFlags = (prefix: string) => [
  flag("string", `${prefix}-value`, "only if the key has this value"),
  flag("int64", `${prefix}-index`, "only if the key has this modified index"),
];

const comparisonOf = ({ flags }: V2Invocation, prefix: string) => ({
  prevValue: flags.string(`${prefix}-value`) || undefined,
  prevIndex: BigInt.asUintN(64, flags.int64(`${prefix}-index`)) || undefined,
});

const readOptionsOf = ({ flags }: V2Invocation) => ({
  sorted: flags.bool("sort"),
  quorum: flags.bool("quorum"),
});

const set: V2Command = {
  name: "set",
  short: "Writes a key; without a value, reads it from stdin",
  args: "<key> [value]",
  flags: [ttlFlag, ...comparisonFlags("swap-with")],
  run: withKeys(async (it, keys) => {
    const options = { ttl: ttlOf(it), ...comparisonOf(it, "swap-with") };
    printResult(it, await keys.set(keyArg(it), valueArg(it), options));
  }),
};

const mk: V2Command = {
  name: "mk",
  short: "Writes a key that does not exist yet",
  args: "<key> [value]",
  flags: [flag("bool", "in-order", "append a numbered key to the directory <key>"), ttlFlag],
  run: withKeys(async (it, keys) => {
    const result = it.flags.bool("in-order")
      ? await keys.createInOrder(keyArg(it), valueArg(it), ttlOf(it))
      : await keys.set(keyArg(it), valueArg(it), { ttl: ttlOf(it), prevExist: false });
    printResult(it, result);
  }),
};

const update: V2Command = {
  name: "update",
  short: "Writes a key that exists",
  args: "<key> [value]",
  flags: [ttlFlag],
  run: withKeys(async (it, keys) => {
    printResult(it, await keys.set(keyArg(it), valueArg(it), { ttl: ttlOf(it), prevExist: true }));
  }),
};

const directoryWrite = (name: string, short: string, prevExist?: boolean): V2Command => ({
  name,
  short,
  args: "<key>",
  flags: [ttlFlag],
  run: withKeys(async (it, keys) => {
    const result = await keys.set(keyArg(it), undefined, { ttl: ttlOf(it), prevExist });
    if (!isSimple(it)) printResult(it, result);
  }),
});

function printRemoval(invocation: V2Invocation, result: KeyResult): void {
  if (!result.node.dir || !isSimple(invocation)) printResult(invocation, result);
}

const rm: V2Command = {
  name: "rm",
  short: "Deletes a key or a directory",
  args: "<key>",
  flags: [
    flag("bool", "dir", "allow an empty directory"),
    flag("bool", "recursive r", "allow a directory, and delete all that is in it"),
    ...comparisonFlags("with"),
  ],
  run: withKeys(async (it, keys) => {
    const dir = it.flags.bool("dir") || undefined;
    const recursive = it.flags.bool("recursive") || undefined;
    printRemoval(
      it,
      await keys.delete(keyArg(it), { dir, recursive, ...comparisonOf(it, "with") }),
    );
  }),
};

const rmdir: V2Command = {
  name: "rmdir",
  short: "Deletes an empty directory or a key",
  args: "<key>",
  run: withKeys(async (it, keys) => printRemoval(it, await keys.delete(keyArg(it), { dir: true }))),
};

const get: V2Command = {
  name: "get",
  short: "Shows a key's value",
  args: "<key>",
  flags: [sortFlag, quorumFlag],
  run: withKeys(async (it, keys) => {
    const result = await keys.get(keyArg(it), readOptionsOf(it));
    if (result.node.dir) throw failure(`${result.node.key ?? ""}: is a directory`);
    printResult(it, result);
  }),
};

const listing = (nodes: readonly V2NodeJson[] = [], dirSuffix = ""): string =>
  nodes
    .map((node) => `${node.key}${node.dir ? dirSuffix : ""}\n${listing(node.nodes, dirSuffix)}`)
    .join("");

const ls: V2Command = {
  name: "ls",
  short: "Lists a directory",
  args: "[key]",
  flags: [
    sortFlag,
    flag("bool", "recursive r", "list subdirectories too"),
    flag("bool", "p", "end the names of directories with a slash"),
    quorumFlag,
  ],
  run: withKeys(async (it, keys) => {
    const recursive = it.flags.bool("recursive");
    const result = await keys.get(it.args[0] ?? "/", { ...readOptionsOf(it), recursive });
    if (!isSimple(it)) return printResult(it, result);
    const { node } = result;
    it.out.text(listing(node.dir ? node.nodes : [node], it.flags.bool("p") ? "/" : ""));
  }),
};

export const keyCommands: readonly V2Command[] = [
  mk,
  directoryWrite("mkdir", "Makes a directory where nothing exists yet", false),
  rm,
  rmdir,
  get,
  ls,
  set,
  directoryWrite("setdir", "Makes a directory, and replaces a key of that name"),
  update,
  directoryWrite("updatedir", "Changes a directory's TTL", true),
];
