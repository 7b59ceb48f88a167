/**
 * The commands of `quoin backup`, with their flags and their help.
 *
 * Terms: src/backup/DESIGN.md#terms
 */

import { flag, type Subcommand } from "../../cli/index.ts";
import { destinationSpecs } from "../storage/flags.ts";
import { defaultCluster } from "./recurring.ts";
import {
  choiceFlag,
  choiceFlags,
  connectionFlags,
  dataDir,
  endpoints,
  keepingFlags,
  lineage,
  newMemberFlags,
  resultFormat,
  savingFlags,
  scratchDir,
  storageFlags,
  targetFlags,
} from "./specs.ts";

const aboutAccess =
  'To get back into data that has authentication on, $BACKUP_ACCESS may hold JSON such as {"rootUsers":["root"],"enable":true}. If authentication is on or "enable" turns it on, ' +
  "these users and $BACKUP_USER get the role root, and $BACKUP_USER gets $BACKUP_PASSWORD.";

const secondStorageFlags = destinationSpecs.map((spec) => ({
  ...spec,
  name: `to-${spec.name}`,
  usage: `--${spec.name} for the second storage`,
  section: "The second storage",
}));

const handoverFlags = [
  endpoints,
  flag("--cluster=NS/NAME", `the name under which it is archived (default ${defaultCluster})`),
  resultFormat,
  ...connectionFlags,
  ...storageFlags,
];

/** Only the operator runs a pair (src/backup/archive/DESIGN.md#pairs). */
const pairFlag = (syntax: string) => flag(syntax, "", { hidden: true });

export const backupCommands = {
  save: {
    use: "save URL",
    short: "Store a backup of a running cluster",
    about:
      "It takes the snapshot from a follower that is in sync. Retention keeps the bases that an archived log needs.",
    examples: [
      ["Back up the cluster that etcdctl would reach", "quoin backup save ./backups"],
      [
        "Prove the backup by booting it, and keep one of each of the last 7 days",
        "quoin backup save ./backups --verify Restore --keep-daily 7",
      ],
      ["Store it in a bucket", "quoin backup save s3://etcd-backups/production"],
    ],
    // --extra marks a base of the archiver, which retention does not count.
    flags: [...savingFlags, flag("--extra", "", { hidden: true }), ...storageFlags],
  },
  archive: {
    use: "archive URL",
    short: "Store a cluster's log as it grows, so that any second can be restored",
    about:
      "It runs until it gets SIGTERM, and retries every failure. It takes the backups that the log needs as bases.",
    examples: [
      ["Keep the last week restorable", "quoin backup archive ./backups"],
      [
        "Lose at most a second, and keep two weeks",
        "quoin backup archive ./backups --interval 1s --window 2w",
      ],
    ],
    flags: [
      flag(
        "--interval=DURATION",
        "store new writes at least this often, from 1s to 1h (default 10s)",
      ),
      flag("--window=DURATION", "keep every second of this period restorable (default 7d)"),
      ...savingFlags,
      ...storageFlags,
    ],
  },
  list: {
    use: "list URL",
    short: "Show the backups and the archives in a storage",
    examples: [
      ["Show all that the folder holds", "quoin backup list ./backups"],
      [
        "Show one cluster's backups for a script",
        "quoin backup list ./backups --cluster default/etcd -o json",
      ],
    ],
    flags: [
      flag("--cluster=NS/NAME", "only this cluster"),
      flag("-o, --output=table|json", "(default table)"),
      ...storageFlags,
    ],
  },
  restore: {
    use: "restore URL --data-dir DIR",
    short: "Create a member's data from a backup or the archive",
    about: `The member belongs to a new cluster. For several members, run it once for each, with the same absolute target. URL may also be one backup's, as \`save\` prints it.\nOnly Quoin opens the folder, even if the backup is of etcd. To restore for etcd, unpack the backup's file and give it to etcd's own \`etcdutl snapshot restore\`.\n${aboutAccess}`,
    examples: [
      [
        "Restore the newest state. Then start it with: quoin server --data-dir restored",
        "quoin backup restore ./backups --data-dir restored",
      ],
      [
        "See what the state of two days ago would be made from",
        "quoin backup restore ./backups --data-dir earlier --to 2d --dry-run",
      ],
      [
        "Restore revision 2 as the first of two members",
        "quoin backup restore ./backups --data-dir m1 --to 2 --name m1 --initial-cluster-token new-1 \\\n    --initial-cluster m1=https://10.0.0.11:2380,m2=https://10.0.0.12:2380",
      ],
    ],
    flags: [
      dataDir,
      ...targetFlags,
      flag("--dry-run", "show what would be restored, and change nothing"),
      ...choiceFlags,
      lineage,
      choiceFlag(
        "--key=KEY",
        "this backup, or a snapshot file of etcd in the storage. Without --to, no log is replayed",
      ),
      choiceFlag("--checksum=sha256:HEX", "refuse a backup with another checksum"),
      choiceFlag(
        "--skip-hash-check",
        "accept a file copied from etcd's data directory, which has no hash",
      ),
      ...newMemberFlags,
      ...storageFlags,
    ],
  },
  standby: {
    use: "standby URL --data-dir DIR --promote-file FILE",
    short: "Replay the archive as it grows, until a promotion makes it a member's data",
    about: aboutAccess,
    examples: [
      [
        "Follow the archive. Promote it with: echo IfSourceStopped > promote",
        "quoin backup standby ./backups --data-dir standby --promote-file promote",
      ],
      [
        "Look for new writes every second",
        "quoin backup standby ./backups --data-dir close --promote-file promote --interval 1s",
      ],
    ],
    flags: [
      dataDir,
      flag(
        "--promote-file=FILE",
        "write IfSourceStopped or Force into this file to promote. IfSourceStopped waits while the archive still grows, and lapses if it still does after five minutes. `TakeOver ID` waits for that handover. A promotion or a lapse deletes the file",
      ),
      flag("--interval=DURATION", "look for new segments this often, from 1s to 1h (default 10s)"),
      ...choiceFlags,
      lineage,
      choiceFlag("--history=ID", "follow this history, even if that drops the standby's data"),
      pairFlag("--other-side=NS/NAME"),
      ...newMemberFlags,
      ...storageFlags,
    ],
  },
  "hand-over": {
    use: "hand-over URL --id ID --standby NAME",
    short: "Close a cluster, so that its standby takes over without losing a write",
    about:
      "First write `TakeOver ID` into the standby's promote file. The cluster serves until that standby has caught up and answered. " +
      "The command ends when the standby has taken over. If it is interrupted, run it again.",
    examples: [
      [
        "Hand over to the standby whose --name is default",
        "quoin backup hand-over ./backups --id move-1 --standby default",
      ],
      [
        "Run it again from a script. It reports the same result",
        "quoin backup hand-over ./backups --id move-1 --standby default -o json",
      ],
    ],
    flags: [
      flag("--id=ID", "a name for this handover that was never used, such as move-1"),
      flag("--standby=NAME", "the standby's --name, or the name after the ID in its promote file"),
      ...handoverFlags,
    ],
  },
  reopen: {
    use: "reopen URL --id ID",
    short: "Void a handover, and let the closed cluster serve again",
    about:
      "The cluster stays closed if the standby has taken over, or if the storage cannot tell. " +
      "The revision of a closed cluster always jumps, so clients must list again. The handover is found under any name in the storage.",
    examples: [
      ["Serve again", "quoin backup reopen ./backups --id move-1"],
      [
        "Go back after a takeover, once the new cluster is stopped",
        "quoin backup reopen ./backups --id move-1 --force",
      ],
    ],
    flags: [
      flag("--id=ID", "the handover that has closed the cluster"),
      flag(
        "--force",
        "reopen whatever the storage shows. Stop the standby first; its writes are lost",
      ),
      pairFlag("--if-voided"),
      pairFlag("--only-void"),
      flag(
        "--bump-revision=N",
        "how far to jump beyond a forced standby (default or 0: 1000000000)",
      ),
      ...handoverFlags,
    ],
  },
  claim: {
    use: "claim URL --cluster NS/NAME --other-side NS/NAME --id ID --token TOKEN",
    short: "Claim the next epoch of a pair. Only the operator runs this",
    hidden: true,
    flags: [
      flag("--cluster=NS/NAME", "the side that claims"),
      flag("--other-side=NS/NAME", "the other side of the pair"),
      flag("--id=ID", "the same for every attempt of this claim"),
      flag("--token=TOKEN", "the members' initial-cluster token"),
      flag("--cluster-id=HEX", "the cluster that this side has run so far"),
      flag("--revision=N", "the members' present revision"),
      flag("--bump-revision=N", "begin this far beyond earlier epochs (default 0)"),
      flag("--after=N", "follow epoch N of either side, and no later one"),
      flag("--adopted", "do not follow a claim with another token"),
      flag("--forced-at=TIME", "follow any epoch but a user's later choice, and only once"),
      resultFormat,
      ...storageFlags,
    ],
  },
  newest: {
    use: "newest URL",
    short: "Find the backup and the point that a restore would use",
    examples: [
      ["Find the newest verified state", "quoin backup newest ./backups"],
      ["Find the base for revision 2", "quoin backup newest ./backups --to 2"],
    ],
    flags: [
      ...targetFlags,
      ...choiceFlags,
      lineage,
      ...["--other-side=NS/NAME", "--keep=own|other", "--may-begin"].map(pairFlag),
      flag("--survey=LINEAGE", "", { hidden: true }),
      ...storageFlags,
    ],
  },
  verify: {
    use: "verify URL",
    short: "Read stored backups again, and record the result",
    examples: [
      ["Compare all backups with their checksums", "quoin backup verify ./backups"],
      ["Boot a member from each", "quoin backup verify ./backups --verify Restore"],
    ],
    flags: [
      flag(
        "--verify=Checksum|Restore",
        "compare the checksum, or boot a member (default Checksum)",
      ),
      flag("--key=KEY", "only this backup"),
      scratchDir,
      ...choiceFlags,
      ...storageFlags,
    ],
  },
  copy: {
    use: "copy FROM-URL TO-URL --cluster NS/NAME --lineage ID --schedule NS/NAME",
    short: "Copy a schedule's backups that a second storage lacks",
    about:
      "Backups without a schedule are left out. `save` gives one to those that it takes with a rule of retention.\nIt follows the cluster through its restores, and warns if a restore from the second storage would not take the newest backup.\nRetention and locks apply to the second storage. A storage's variable with FROM_ or TO_ before its name applies to that storage only, such as $TO_AWS_ACCESS_KEY_ID or $TO_AWS_PROFILE.",
    examples: [
      [
        "Copy the backups to a bucket. `list -o json` shows their lineage and schedule",
        "quoin backup copy ./backups s3://etcd-backups/copies --cluster default/etcd \\\n    --schedule default/$LINEAGE --lineage $LINEAGE",
      ],
      [
        "Keep a year of them in another folder",
        "quoin backup copy ./backups ./yearly --cluster default/etcd \\\n    --schedule default/$LINEAGE --lineage $LINEAGE --keep-monthly 12",
      ],
    ],
    flags: [
      flag("--cluster=NS/NAME", "the cluster that was backed up"),
      flag("--lineage=ID", "its lineage"),
      flag("--schedule=NS/NAME", "the schedule that took the backups"),
      flag("--only-encrypted", "leave out backups that are not encrypted"),
      resultFormat,
      ...keepingFlags,
      ...storageFlags,
      ...secondStorageFlags,
    ],
  },
  delete: {
    use: "delete URL --key KEY --lineage ID",
    short: "Delete one backup",
    examples: [
      [
        "Delete a backup. `list` shows its key and its lineage",
        "quoin backup delete ./backups --key $KEY --lineage $LINEAGE",
      ],
      [
        "The same, with a report for a script",
        "quoin backup delete ./backups --key $KEY --lineage $LINEAGE -o json",
      ],
    ],
    flags: [
      flag("--key=KEY", "the backup"),
      flag("--lineage=ID", "refuse unless the backup is of this lineage"),
      resultFormat,
      ...storageFlags,
    ],
  },
  pull: {
    use: "pull --data-dir DIR",
    short: "Create a member's data straight from a running etcd or Quoin",
    about: `The source needs a quorum. Writes after its snapshot are not copied. Only Quoin opens the folder.\n${aboutAccess}`,
    examples: [
      ["Copy the cluster that etcdctl would reach", "quoin backup pull --data-dir copy"],
      ["Keep its revision", "quoin backup pull --data-dir exact --bump-revision 0"],
    ],
    flags: [dataDir, endpoints, resultFormat, ...connectionFlags, ...newMemberFlags],
  },
} satisfies Record<string, Subcommand & { readonly hidden?: true }>;

export type BackupCommandName = keyof typeof backupCommands;
