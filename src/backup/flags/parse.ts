/** Turns a parsed command line of `quoin backup` into options. */

import { isDeepStrictEqual } from "node:util";
import type { Invocation } from "../../cli/index.ts";
import { quoted } from "../../lib/text/quoted.ts";
import { BackupError } from "../errors.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { CommandOptions, JobOptions, PullOptions } from "../options.ts";
import { type DestinationOptions, destinationFrom } from "../storage/destination.ts";
import { storageUrlOf, withStorageUrl } from "../storage/flags.ts";
import type { Variables } from "../storage/kind.ts";
import { spansOf, Wording } from "../wording.ts";
import type { BackupCommandName } from "./commands.ts";
import { claimOptions, handOverOptions, pairQuestionOf, reopenOptions } from "./handover.ts";
import { choiceOf, keyOf, keysOf, named, optional, scratchDirOf, sourceOf } from "./recurring.ts";
import { archiveTargetOf, pullOptions, restoreOptions, standbyOptions } from "./restoring.ts";
import { archiveOptions, keepingOptions, saveOptions, surveyOf } from "./storing.ts";
import { checkEmpty, doubtfulAges, refuseGarbled, storingCommands } from "./typed.ts";
import { FlagValues, invalid } from "./values.ts";

/** `warnings` are about values that may not be what the user meant. Throws BackupError InvalidConfig, which names the flag. */
export function optionsOf(
  kind: BackupCommandName,
  { args, env, flags: { given } }: Pick<Invocation, "args" | "flags" | "env">,
): (JobOptions | PullOptions) & { readonly warnings?: readonly string[] } {
  const typed = new FlagValues(given);
  const urls = [typed.texts.get("storage") ?? [], args].flat();
  refuseGarbled(typed, kind);
  const options = readOptions(kind, typed, urls, env);
  const ages = storingCommands.includes(kind) ? doubtfulAges(typed, env) : [];
  const warnings = [...checkEmpty(typed, options), ...ages];
  return { ...options, ...(warnings.length > 0 && { warnings }) };
}

function readOptions(
  kind: BackupCommandName,
  typed: FlagValues,
  urls: readonly string[],
  env: Variables,
): JobOptions | PullOptions {
  const extra = urls[kind === "pull" ? 0 : kind === "copy" ? 2 : 1];
  if (extra !== undefined) {
    const takes = kind === "pull" ? "no storage" : kind === "copy" ? "two storages" : "one storage";
    throw invalid(`remove ${quoted(extra)}: ${kind} takes ${takes}, and flags begin with --`);
  }
  if (kind !== "list") typed.oneOf("output", ["text", "json"]);
  if (kind === "pull") return pullOptions(typed, env);
  // One URL could be either storage of a copy.
  const url = kind === "copy" ? urls[0] : storageUrlOf(urls[0], typed.texts, env);
  // `save` prints a backup's URL, so the commands that take a key take that too.
  const takesKey = ["restore", "verify", "delete"].includes(kind) && typed.lacks("key");
  const [, folder, last = ""] = /^(.+)\/([^/]+\/[^/]+\/[^/]+)$/.exec(url ?? "") ?? [];
  const key = takesKey && parseArtifactKey(last) ? last : undefined;
  const texts = withStorageUrl(typed.texts, key ? folder : url);
  const ofUrl = Object.fromEntries([...texts].filter(([name]) => typed.lacks(name)));
  const flags = typed.with({ ...ofUrl, key, storage: url, "to-storage": urls[1] });
  const destination = destinationFrom(texts);
  const findsCluster = ["restore", "standby", "newest", "verify"].includes(kind);
  const lacksCluster = findsCluster && flags.lacks("cluster") && !flags.get("key");
  return {
    ...commandOptions(kind, flags, destination, env),
    destination,
    ...optional("keys", keysOf(flags)),
    ...(lacksCluster && { lacksCluster }),
  };
}

function commandOptions(
  kind: CommandOptions["kind"],
  flags: FlagValues,
  destination: DestinationOptions,
  env: Variables,
): CommandOptions {
  switch (kind) {
    case "save":
      return saveOptions(flags, destination, env);
    case "archive":
      return archiveOptions(flags, destination, env);
    case "restore":
      return restoreOptions(flags, env);
    case "standby":
      return standbyOptions(flags, env);
    case "hand-over":
      return handOverOptions(flags, env);
    case "reopen":
      return reopenOptions(flags, env);
    case "claim":
      return claimOptions(flags, env);
    case "list": {
      const cluster = flags.get("cluster");
      const output = flags.oneOf("output", ["table", "json"]) ?? "table";
      return { kind, output, ...(cluster && { cluster: named("cluster", cluster) }) };
    }
    case "newest":
      return {
        kind,
        ...choiceOf(flags),
        ...optional("target", archiveTargetOf(flags, env)),
        ...optional("pair", pairQuestionOf(flags)),
        ...optional("survey", surveyOf(flags, destination, env)),
      };
    case "verify": {
      const verify = flags.oneOf("verify", ["Checksum", "Restore"]) ?? "Checksum";
      return { kind, source: sourceOf(flags), verify, scratchDir: scratchDirOf(flags, env) };
    }
    case "copy": {
      for (const name of ["cluster", "lineage", "schedule"]) requireListed(flags, name);
      const to = secondDestination(flags);
      if (isDeepStrictEqual(to, destination))
        throw invalid("both storages are the same; copy to another one");
      return {
        kind,
        to,
        onlyEncrypted: flags.has("only-encrypted"),
        ...keepingOptions(flags, to, env, flags.required("lineage")),
        schedule: flags.required("schedule"),
      };
    }
    case "delete":
      return { kind, key: keyOf(flags), lineage: requireListed(flags, "lineage") };
  }
}

function requireListed(flags: FlagValues, name: string): string {
  const value = flags.get(name);
  if (value !== undefined) return value;
  throw invalid(`set --${name}; \`quoin backup list URL -o json\` shows it for each backup`);
}

function secondDestination({ texts }: FlagValues): DestinationOptions {
  const own = [...texts].filter(([name]) => name.startsWith("to-"));
  try {
    const given = new Map(own.map(([name, value]) => [name.slice("to-".length), value]));
    return destinationFrom(withStorageUrl(given, given.get("storage")));
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    const spans = spansOf(error.text).map((it) =>
      typeof it === "object" && "option" in it ? { ...it, option: `to-${it.option}` } : it,
    );
    throw invalid(new Wording(["the second storage: ", ...spans]));
  }
}
