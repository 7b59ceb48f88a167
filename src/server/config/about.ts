/** Builds the texts of --version and --help. */
import { serverVersion } from "../../core/membership/index.ts";
import { quoinVersion } from "../../lib/version.ts";
import { flagSections } from "./flag-table.ts";

/** The build details that --version prints. */
export interface BuildInfo {
  readonly gitSha: string;
  /** Printed in place of etcd's Go version. */
  readonly runtime: string;
  /** As Go names them, e.g. `linux/amd64`. */
  readonly osArch: string;
}

export const unknownBuild: BuildInfo = {
  gitSha: "unknown",
  runtime: "none",
  osArch: "unknown/unknown",
};

/** The lines of `etcd --version`, followed by Quoin's version. */
export function versionText(build: BuildInfo): string {
  return [
    `etcd Version: ${serverVersion}`,
    `Git SHA: ${build.gitSha}`,
    `Go Version: ${build.runtime}`,
    `Go OS/Arch: ${build.osArch}`,
    `Quoin Version: ${quoinVersion}`,
    "",
  ].join("\n");
}

/** Printed for --help, and after an error in the command line. */
export const usageText = `Usage:

  etcd [flags]           run a member
  etcd --version         print the version
  etcd -h | --help       print all flags
  etcd gateway start     pass TCP connections on to members
  etcd grpc-proxy start  pass gRPC calls on to members

`;

/** The flags with their defaults, for -h. */
export function flagsText(): string {
  let text = "Flags can also be set in the environment: ETCD_DATA_DIR sets --data-dir.\n";
  for (const [title, rows] of Object.entries(flagSections)) {
    text += `\n${title}:\n\n`;
    for (const f of Object.values(rows)) {
      text += `  --${f.name} '${f.initial}'\n    ${f.help}\n`;
    }
  }
  return text;
}
