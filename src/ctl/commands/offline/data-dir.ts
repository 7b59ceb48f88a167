/**
 * `etcdutl inspect` describes a data directory. `etcdutl force-new` makes it a new one-member
 * cluster. `etcdutl check-conversion` tells whether one of etcd would convert.
 */
import { writeFile } from "node:fs/promises";
import {
  badArgs,
  type Command,
  CommandError,
  exitCode,
  type Invocation,
  stringFlag,
} from "../../../cli/index.ts";
import { messageOf } from "../../../lib/caught.ts";
import { revisionBumpFlags, revisionBumpOf } from "./revision-bump.ts";

interface ForceNew {
  readonly dataDir: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly initialClusterToken: string;
  readonly revisionBump: number;
}

/** Results are printed as JSON. Errors have a machine-readable `code`. */
export interface DataDirWork {
  inspect(dataDir: string): Promise<object>;
  defrag(dataDir: string): Promise<void>;
  forceNew(options: ForceNew): Promise<object>;
  checkConversion(
    paths: { dataDir: string; walDir: string | undefined },
    serverFlags: readonly string[] | undefined,
  ): Promise<object>;
}

/** Loaded on demand, because it imports the storage engine. */
export type LoadDataDirWork = () => Promise<DataDirWork>;

const dataDirFlag = stringFlag("data-dir", "the member's data directory");
const reportFlag = stringFlag(
  "report",
  "write the result or the error to this file, and exit with 0 in both cases (for Jobs)",
);

export function inspectCommand(load: LoadDataDirWork): Command {
  return {
    use: "inspect --data-dir {dir} [options]",
    flags: [dataDirFlag, reportFlag],
    run: (invocation) => answer(invocation, async (dataDir) => (await load()).inspect(dataDir)),
  };
}

export function checkConversionCommand(load: LoadDataDirWork): Command {
  return {
    use: "check-conversion --data-dir {dir} [options] [-- {etcd's flags}]",
    about:
      "With --, it also tries the member's certificates. It finds them as a member does: in the flags that follow, in ETCD_* variables, or in a --config-file.",
    flags: [dataDirFlag, stringFlag("wal-dir", "etcd's --wal-dir, if it has one"), reportFlag],
    run: (invocation) => {
      const walDir = invocation.flags.string("wal-dir") || undefined;
      const { args, dashAt } = invocation;
      const serverFlags = dashAt === undefined ? undefined : args.slice(dashAt);
      return answer({ ...invocation, args: args.slice(0, dashAt) }, async (dataDir) =>
        (await load()).checkConversion({ dataDir, walDir }, serverFlags),
      );
    },
  };
}

export function forceNewCommand(load: LoadDataDirWork): Command {
  return {
    use: "force-new --data-dir {dir} --name {new name} [options]",
    flags: [
      dataDirFlag,
      stringFlag("name", "new name of the member"),
      stringFlag("initial-advertise-peer-urls", "new peer URLs of the member, separated by commas"),
      stringFlag("initial-cluster-token", "token of the new cluster"),
      ...revisionBumpFlags,
      stringFlag("initial-cluster", "optional; may list only the new member, as name=peer-url"),
      reportFlag,
    ],
    run: (invocation) => {
      const { flags } = invocation;
      const required = ["name", "initial-advertise-peer-urls", "initial-cluster-token"];
      const missing = required.filter((name) => flags.string(name) === "");
      if (missing.length > 0) {
        throw badArgs(missing.map((name) => `--${name} is required`).join("; "));
      }
      refuseOthers(flags.string("initial-cluster"), flags.string("name"));
      const revisionBump = revisionBumpOf(flags);
      return answer(invocation, async (dataDir) =>
        (await load()).forceNew({
          dataDir,
          name: flags.string("name"),
          peerUrls: flags.string("initial-advertise-peer-urls").split(","),
          initialClusterToken: flags.string("initial-cluster-token"),
          revisionBump,
        }),
      );
    },
  };
}

function refuseOthers(initialCluster: string, name: string): void {
  const others = initialCluster.split(",").filter((m) => m !== "" && !m.startsWith(`${name}=`));
  if (others.length === 0) return;
  throw badArgs(
    `--initial-cluster names ${others.join(",")}: force-new creates a cluster with only one member`,
  );
}

async function answer(
  { args, flags, out }: Invocation,
  ask: (dataDir: string) => Promise<object>,
): Promise<void> {
  const dataDir = flags.string("data-dir");
  if (args.length > 0) throw badArgs("takes no arguments");
  if (dataDir === "") throw badArgs("--data-dir is required");
  const report = flags.string("report");
  try {
    const text = JSON.stringify(await ask(dataDir));
    if (report !== "") await writeFile(report, text);
    out.text(`${text}\n`);
  } catch (error) {
    const message = messageOf(error);
    const { code, exitCode: own } = error as { code?: unknown; exitCode?: unknown };
    const failure = { error: { code: typeof code === "string" ? code : "failed", message } };
    if (report === "") {
      throw new CommandError(typeof own === "number" ? own : exitCode.error, message);
    }
    await writeFile(report, JSON.stringify(failure));
    out.text(`${JSON.stringify(failure)}\n`);
  }
}
