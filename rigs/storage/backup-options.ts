// Reads a command line of `quoin backup` as the program does, without running it.

import { type BackupCommandName, backupCommands } from "../../src/backup/flags/commands.ts";
import { optionsOf } from "../../src/backup/flags/parse.ts";
import { refusePrivateKeys } from "../../src/backup/flags/values.ts";
import { Flags, parseFlags } from "../../src/cli/index.ts";

/** `argv` begins with the command's name. Throws UsageError or BackupError InvalidConfig. */
export function parseOptions(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
): ReturnType<typeof optionsOf> {
  refusePrivateKeys(argv);
  const name = argv[0] as BackupCommandName;
  const flags = new Flags(backupCommands[name].flags);
  return optionsOf(name, { args: parseFlags(argv.slice(1), flags).args, flags, env });
}
