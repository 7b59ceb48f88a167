/** The commands of `kubectl quoin`, with their help. */
import type { Example, FlagSpec } from "../../cli/index.ts";
import {
  capCommands,
  capShort,
  firstQuotaWarning,
  type LimitsCommand,
  quotaCommands,
  quotaShort,
  top,
} from "../../commands/limits/index.ts";
import { lookBackCommands } from "../../commands/look-back/index.ts";
import { backup, backupOrList } from "../backups/backup.ts";
import { restore } from "../backups/restore.ts";
import { check } from "../check/check.ts";
import type { CommandContext } from "../context.ts";
import { exec } from "../exec.ts";
import { importCluster } from "../import/import.ts";
import { runLimitsCommand } from "../limits.ts";
import { logs } from "../logs.ts";
import { promote } from "../promote.ts";
import { recover } from "../recover.ts";
import { report } from "../report/report.ts";
import { approve, hibernate, moveLeader, restart } from "../spec-changes.ts";
import { plan } from "../status/plan.ts";
import { status } from "../status/status.ts";
import { users } from "../status/users.ts";
import { version } from "../status/version.ts";
import { switchover } from "../switchover/switchover.ts";
import { undo } from "../undo/undo.ts";
import { commandFlags } from "./flags.ts";
import type { CommandLine } from "./line.ts";

export interface PluginCommand {
  /** The name and the arguments. Parsing and completion read it too. */
  readonly use: string;
  readonly short: string;
  readonly about?: string;
  /** Without the words `kubectl quoin`. */
  readonly examples: readonly Example[];
  readonly flags: readonly FlagSpec[];
  readonly commands?: readonly PluginCommand[];
  /** It never changes anything. Every other command first prints its context and namespace. */
  readonly readsOnly?: boolean;
  /** Resolves to the exit code. Throws UsageError, Refusal or KubeError. Absent if one of `commands` must be named. */
  readonly run?: (line: CommandLine, context: CommandContext) => Promise<number>;
}

const inspecting: readonly PluginCommand[] = [
  {
    use: "status [CLUSTER]",
    short: "List the clusters of a namespace, or describe one",
    about:
      "With a name, it shows the problems of the cluster and its schedules, the worst first, and then the members and the backups. The exit code is then 1 if the cluster is not available.",
    examples: [
      ["List the clusters of all namespaces", "status -A"],
      ["Watch one cluster, with all details", "status orders -o wide --watch"],
      ["Print its state for a script", "status orders -o json"],
    ],
    flags: commandFlags.status,
    readsOnly: true,
    run: status,
  },
  {
    use: "check [CLUSTER]",
    short: "Say whether clusters are fit for production, and how to mend what is not",
    about:
      "It changes nothing. The exit code is 1 if a check fails, or if there is no cluster. A check that cannot be answered is unknown, and does not fail.",
    examples: [
      ["Check one cluster", "check orders"],
      ["Check all, on a Kubernetes with one zone", "check -A --skip=zones"],
    ],
    flags: commandFlags.check,
    readsOnly: true,
    run: check,
  },
  {
    use: "plan CLUSTER",
    short: "Show the operator's next step, what it waits for, and the work that is left",
    examples: [
      ["Follow an update", "plan orders --watch"],
      ["Print the plan for a script", "plan orders -o json"],
    ],
    flags: commandFlags.plan,
    readsOnly: true,
    run: plan,
  },
  {
    use: "logs CLUSTER",
    short: "Print the logs of all members, ordered by time",
    examples: [
      ["Read the last ten minutes", "logs orders --since=10m"],
      ["See why a member restarted", "logs orders --member=orders-b2c4d --previous"],
      ["Follow the operator's work on the cluster", "logs orders --operator --follow"],
    ],
    flags: commandFlags.logs,
    readsOnly: true,
    run: logs,
  },
  {
    use: "exec CLUSTER -- ARGUMENTS",
    short: "Run etcdctl on this machine, connected to the leader as the operator's user",
    examples: [
      ["List the members", "exec orders -- member list -w table"],
      ["Ask every member", "exec orders -- endpoint status --cluster"],
      ["Read keys as an application", "exec orders --secret=orders-client -- get --prefix /app/"],
    ],
    flags: commandFlags.exec,
    run: exec,
  },
  {
    use: "users CLUSTER",
    short: "Show authentication, users, roles and the certificate names that connect",
    examples: [
      ["See who would be locked out by authentication", "users orders"],
      ["Print the same for a script", "users orders -o json"],
    ],
    flags: commandFlags.users,
    readsOnly: true,
    run: users,
  },
  {
    use: "report CLUSTER",
    short: "Write a tarball for support, without Secrets",
    examples: [
      ["Collect the objects, events and logs", "report orders"],
      ["Leave out the logs, which can name keys", "report orders --no-logs --file=orders.tar.gz"],
    ],
    flags: commandFlags.report,
    readsOnly: true,
    run: report,
  },
  {
    use: "version [CLUSTER]",
    short: "Show the versions of the plugin, the operator and the members",
    about: "It shows what it can read, says what it cannot, and exits with 0.",
    examples: [
      ["Show the versions in this namespace", "version"],
      ["Print those of all namespaces for a script", "version -A -o json"],
    ],
    flags: commandFlags.version,
    readsOnly: true,
    run: version,
  },
];

const backingUp: readonly PluginCommand[] = [
  {
    use: "backup CLUSTER",
    short: "Take a backup now, or list the backups in a storage",
    about: "If the cluster has no schedule, --storage defaults to $QUOIN_STORAGE.",
    examples: [
      ["Back up to the storage of the cluster's schedule", "backup orders --wait"],
      [
        "Back up to a bucket",
        "backup orders --storage=s3://backups/prod --s3-credentials=s3-keys --wait",
      ],
    ],
    flags: commandFlags.backup,
    run: backup,
    commands: [
      {
        use: "list [CLUSTER]",
        short: "Show the backups in a storage, which a Job reads",
        about:
          "CLUSTER may be NAMESPACE/NAME. If there is no schedule, --storage defaults to $QUOIN_STORAGE.",
        examples: [
          ["List the backups of a cluster", "backup list orders"],
          [
            "List all backups in a bucket",
            "backup list --storage=s3://backups/prod --s3-credentials=s3-keys",
          ],
        ],
        flags: commandFlags.list,
        run: backupOrList,
      },
    ],
  },
  {
    use: "restore CLUSTER",
    short: "Create CLUSTER from a backup, or replace its data with --in-place",
    about:
      "Give one of --schedule, --backup and --storage. If you give none and no --in-place, --storage defaults to $QUOIN_STORAGE.\nA --storage that ends in /KEY names one file, which may be a snapshot of etcd.\nThe operator's messages name the fields of an EtcdRestore. --identity sets encryption.identitySecretRef, --history sets source.history, --skip-safety-backup sets safetyBackup.skip, and --source-cluster sets source.location.cluster and sourceCluster.",
    examples: [
      [
        "Create a copy of orders as it was two days ago",
        "restore copy --schedule=nightly --to=2d --wait",
      ],
      [
        "Replace the data of orders, without a question",
        "restore orders --schedule=nightly --in-place --wait",
      ],
      [
        "Create a lost cluster again from its bucket",
        "restore billing --storage=s3://backups/prod --s3-credentials=s3-keys --size=8Gi",
      ],
    ],
    flags: commandFlags.restore,
    run: restore,
  },
  {
    use: "import [CLUSTER]",
    short: "Take over a running etcd; without --apply, only print the objects",
    examples: [
      ["Print the objects that would replace StatefulSet etcd", "import --from-statefulset=etcd"],
      ["Run the move", "import --from-statefulset=etcd --apply"],
      ["Return to the old members", "import etcd-quoin --abort"],
    ],
    flags: commandFlags.import,
    run: importCluster,
  },
];

const statesHelp =
  "A state is a revision, a time (\"2026-12-26 14:05\" in this machine's zone, or 2026-12-26T13:05:00Z), a duration ago (10m, 2d), now, a snapshot file, backup:newest, or backup:NAME with an EtcdBackup's name or a backup's key.";

/** A command that reads earlier states of the keys. Its own flags are defined in src/commands. */
const pastCommand = (
  name: keyof typeof lookBackCommands,
  help: Pick<PluginCommand, "short" | "about" | "examples">,
): PluginCommand => ({
  use: `${name} CLUSTER ${lookBackCommands[name].takesFile ? "FILE" : "[KEY]"}`,
  about: statesHelp,
  ...help,
  flags: [
    // With a placeholder, the parser refuses `--prefix --apply`.
    ...lookBackCommands[name].flags.map((it) => ({ placeholder: "VALUE", ...it })),
    ...commandFlags.past,
  ],
  readsOnly: name !== "undo",
  run: undo,
});

const undoing: readonly PluginCommand[] = [
  pastCommand("history", {
    short: "Show the versions and deletions of keys",
    examples: [
      ["Show each value that a key has had", "history orders /app/config --values"],
      ["Show the changes of the last hour", "history orders --prefix=/app/ --from=1h"],
    ],
  }),
  pastCommand("diff", {
    short: "Show the keys that differ between two states",
    examples: [
      ["Compare ten minutes ago with now", "diff orders --prefix=/app/ --from=10m"],
      [
        "Count the changes since the last backup",
        "diff orders --all --from=backup:newest --summary",
      ],
    ],
  }),
  pastCommand("undo", {
    short: "Put keys back as they were; without --apply, only show how",
    about: `By default it puts back only missing keys. With --apply, the exit code is 3 if keys were left alone.\n${statesHelp}`,
    examples: [
      ["Show which deleted keys would return", "undo orders --prefix=/app/ --to=10m"],
      [
        "Put back deleted and changed keys",
        "undo orders --prefix=/app/ --to=4711 --overwrite --apply",
      ],
    ],
  }),
  pastCommand("du", {
    short: "Show keys, live bytes and history bytes by prefix",
    about: "--from also takes backup:NAME with an EtcdBackup's name.",
    examples: [
      ["See what fills the quota", "du orders"],
      [
        "Look into a prefix of the last backup",
        "du orders --prefix=/app/ --depth=3 --from=backup:newest",
      ],
    ],
  }),
  pastCommand("export", {
    short: "Write one prefix as an etcd snapshot",
    examples: [
      ["Export a tenant as it is now", "export orders app.db --prefix=/app/"],
      ["Export it as it was an hour ago", "export orders app.db --prefix=/app/ --from=1h"],
    ],
  }),
];

/** Adapts a command for noisy clients from src/commands: the plugin's form takes CLUSTER first. */
function limitsCommand(command: LimitsCommand, parent = ""): PluginCommand {
  const [name, ...wanted] = command.use.split(" ");
  return {
    ...command,
    use: [name, "CLUSTER", ...wanted].join(" "),
    examples: command.examples.map(([purpose, words]) => [
      purpose,
      `${parent}${name} orders ${words}`.trim(),
    ]),
    flags: [...command.flags, ...commandFlags.top],
    readsOnly: name === "top" || name === "list",
    run: (line, context) => runLimitsCommand(command, line, context),
  };
}

const limiting: readonly PluginCommand[] = [
  limitsCommand(top),
  {
    use: "cap COMMAND",
    short: capShort,
    examples: [
      ["Limit the user shop", "cap set orders shop --requests=500"],
      ["Show the caps", "cap list orders"],
    ],
    flags: [],
    commands: capCommands.map((it) => limitsCommand(it, "cap ")),
  },
  {
    use: "quota COMMAND",
    short: quotaShort,
    about: firstQuotaWarning,
    examples: [
      ["Limit the prefix /shop/", "quota set orders /shop/ --bytes=100MiB"],
      ["Show the quotas and their usage", "quota list orders"],
    ],
    flags: [],
    commands: quotaCommands.map((it) => limitsCommand(it, "quota ")),
  },
];

const operating: readonly PluginCommand[] = [
  {
    use: "restart CLUSTER [MEMBER]",
    short: "Restart one member, or all members one at a time",
    examples: [
      ["Restart all members", "restart orders --wait"],
      ["Restart one member", "restart orders orders-b2c4d"],
    ],
    flags: commandFlags.change,
    run: restart,
  },
  {
    use: "move-leader CLUSTER [MEMBER]",
    short: "Make this member, or a healthy follower, the leader",
    examples: [
      ["Let the operator choose a follower", "move-leader orders --wait"],
      ["Choose the new leader", "move-leader orders orders-b2c4d"],
    ],
    flags: commandFlags.change,
    run: moveLeader,
  },
  {
    use: "approve CLUSTER",
    short: "Let a supervised change continue after its first member",
    examples: [
      ["Approve the change", "approve orders"],
      ["Also wait until all members run with it", "approve orders --wait --timeout=30m"],
    ],
    flags: commandFlags.change,
    run: approve,
  },
  {
    use: "hibernate on|off CLUSTER",
    short: "Stop all members and keep their volumes, or start them again",
    examples: [
      ["Stop after a last backup", "hibernate on orders --schedule=nightly --wait"],
      ["Start again", "hibernate off orders --wait"],
    ],
    flags: commandFlags.hibernate,
    run: hibernate,
  },
  {
    use: "recover CLUSTER",
    short: "Show a lost quorum and what a recovery would keep, or consent to the recovery",
    examples: [
      ["Show the incident, and change nothing", "recover orders"],
      ["Recover from one disk", "recover orders --incident=7f3a --wait"],
    ],
    flags: commandFlags.recover,
    run: recover,
  },
  {
    use: "promote CLUSTER",
    short: "Start a standby's members, once its source's archive has stopped growing",
    about: "To change the leader of a cluster that has members, use move-leader.",
    examples: [
      ["Promote a standby after its source has stopped", "promote spare --wait"],
      ["Promote it although its source may still run", "promote spare --force --wait"],
    ],
    flags: commandFlags.promote,
    run: promote,
  },
  {
    use: "switchover CLUSTER",
    short: "Let a standby take over without losing a write; without --apply, only check",
    about:
      "CLUSTER closes, the standby starts, and CLUSTER becomes its standby. You move the clients when the command says so. If it is interrupted, run it again.\nIn a pair, it sets spec.pair.primary on both sides.\nAfter a forced promotion, it makes the old source CLUSTER a standby of the promoted cluster.",
    examples: [
      ["Check, and print the fields that would be set", "switchover orders --to=dr/spare"],
      [
        "Switch over to a standby in another Kubernetes",
        "switchover orders --to-context=west --to=spare --apply",
      ],
      ["See what it would mean to open the closed cluster again", "switchover orders --reopen"],
    ],
    flags: commandFlags.switchover,
    run: switchover,
  },
];

/** The keys are the headings of the help. */
export const commandGroups: Readonly<Record<string, readonly PluginCommand[]>> = {
  "Look at a cluster": inspecting,
  "Back up, restore and import": backingUp,
  "Find and undo changes of keys": undoing,
  "Find and limit noisy clients": limiting,
  "Operate a cluster": operating,
};
