/** Command lines of `quoin backup`. */

import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../lib/caught.ts";
import type { CommandOptions, JobOptions, PullOptions } from "../options.ts";
import {
  type DestinationOptions,
  destinationFlags,
  destinationFrom,
} from "../storage/destination.ts";
import type { Variables } from "../storage/kind.ts";
import { choiceOf, keyOf, keysOf, named, optional, scratchDirOf, sourceOf } from "./recurring.ts";
import {
  archiveTargetOf,
  pullOptions,
  restoreOptions,
  standbyOptions,
  targetFlags,
} from "./restoring.ts";
import { archiveOptions, keepingOptions, saveOptions } from "./storing.ts";
import { FlagValues, invalid } from "./values.ts";

const keepingFlags = [
  ...["cluster", "lineage", "schedule", "sweep-after", "lock-period", "lock-mode"],
  ...["keep-last", "max-age", "keep-daily", "keep-weekly", "keep-monthly"],
];
const choiceFlags = ["cluster", "schedule", "identity-file"];
const sourceFlags = ["endpoints", "cluster-id", "cacert", "cert", "key"];
const saveFlags = [
  ...[...keepingFlags, ...sourceFlags, "backup", "compression", "verify", "scratch-dir"],
  ...["encrypt-to", "encrypt-to-file", "identity-file"],
];
const newMemberFlags = [
  ...["data-dir", "name", "initial-cluster", "initial-cluster-token"],
  ...["initial-advertise-peer-urls", "revision-bump", "mark-compacted"],
];
const restoringFlags = [...choiceFlags, "lineage", ...newMemberFlags];
const flagsOf = {
  save: [...saveFlags, "extra"],
  archive: [...saveFlags, "interval", "window"],
  restore: [...restoringFlags, ...targetFlags, "history", "key", "checksum", "skip-hash-check"],
  standby: [...restoringFlags, "interval", "promote-file", "history"],
  list: ["cluster", "output"],
  newest: [...choiceFlags, ...targetFlags, "history", "lineage"],
  verify: [...choiceFlags, "key", "verify", "scratch-dir"],
  copy: [...keepingFlags, "only-encrypted", ...destinationFlags.map((name) => `to-${name}`)],
  delete: ["key", "lineage"],
  pull: [...sourceFlags, ...newMemberFlags],
} as const;

/** "help" when help is asked for. Throws BackupError InvalidConfig, which names the flag. */
export function parseOptions(
  argv: readonly string[],
  env: Variables,
): JobOptions | PullOptions | "help" {
  const [kind, ...args] = argv;
  if (kind === undefined || args.includes("--help") || /^(-h|(--)?help)$/.test(kind)) return "help";
  if (!isKind(kind)) {
    throw invalid(
      `unknown command ${JSON.stringify(kind)}; use ${Object.keys(flagsOf).join(", ")}`,
    );
  }
  if (kind === "pull") return pullOptions(new FlagValues(args, flagsOf.pull), env);
  const flags = new FlagValues(args, [...destinationFlags, ...flagsOf[kind]]);
  const destination = destinationFrom(flags.texts);
  return {
    ...commandOptions(kind, flags, destination, env),
    destination,
    ...optional("keys", keysOf(flags)),
  };
}

const isKind = (word: string): word is keyof typeof flagsOf => Object.hasOwn(flagsOf, word);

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
    case "list": {
      const cluster = flags.get("cluster");
      const output = flags.oneOf("output", ["table", "json"]) ?? "table";
      return { kind, output, ...(cluster && { cluster: named("cluster", cluster) }) };
    }
    case "newest":
      return { kind, ...choiceOf(flags), ...optional("target", archiveTargetOf(flags)) };
    case "verify": {
      const verify = flags.oneOf("verify", ["Checksum", "Restore"]) ?? "Checksum";
      return { kind, source: sourceOf(flags), verify, scratchDir: scratchDirOf(flags, env) };
    }
    case "copy": {
      const to = secondDestination(flags);
      if (isDeepStrictEqual(to, destination))
        throw invalid("both storages are the same; copy to another one");
      return {
        kind,
        to,
        onlyEncrypted: flags.has("only-encrypted"),
        ...keepingOptions(flags, to, env),
        schedule: flags.required("schedule"),
      };
    }
    case "delete":
      return { kind, key: keyOf(flags), lineage: flags.required("lineage") };
  }
}

function secondDestination({ texts }: FlagValues): DestinationOptions {
  const own = [...texts].filter(([name]) => name.startsWith("to-"));
  try {
    return destinationFrom(new Map(own.map(([name, value]) => [name.slice("to-".length), value])));
  } catch (error) {
    throw invalid(`the second storage: ${messageOf(error).replace(/(?<=^| )--/g, "--to-")}`);
  }
}
